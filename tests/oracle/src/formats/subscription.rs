//! Push subscriptions and notifications.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use mles_sansio::push::{Cause, Input, Notification, Services, Stored, Subscription};
use serde_json::{Value, json};

use crate::Result;
use crate::actions::unsupported;
use crate::fields::{Field, Object};

pub(crate) fn read_enable(it: &mut Object) -> Result<Input> {
    Ok(Input::Enable {
        services: Services::new(it.list("services", |host| host.text().map(str::to_owned))?),
        server_id: it.get("server_id", Field::number)?.unwrap_or(0),
        stored: it.list("stored", |device| device.object(read))?,
    })
}

/// Reads a subscription. Its dates other than `renewed` are optional.
pub(crate) fn read(it: &mut Object) -> Result<Stored> {
    let mut stored = Stored::from(Arc::new(Subscription {
        channel: it.required("channel")?.name()?,
        uid: it.required("uid")?.name()?,
        endpoint: it.required("endpoint")?.name()?,
        p256dh: it.required("p256dh")?.name()?,
        auth: it.required("auth")?.name()?,
        key_hash: it.get("key_hash", Field::byte_array)?,
        renewed: it.required("renewed")?.number()?,
    }));
    stored.joined = it.get("joined", Field::number)?.unwrap_or(stored.joined);
    stored.delivered = it.get("delivered", Field::number)?;
    stored.warned = it.get("warned", Field::number)?;
    stored.dormant = it.get("dormant", Field::number)?;
    Ok(stored)
}

pub(crate) fn write(it: &Subscription) -> Value {
    json!({
        "channel": *it.channel,
        "uid": *it.uid,
        "endpoint": *it.endpoint,
        "p256dh": *it.p256dh,
        "auth": *it.auth,
        "key_hash": it.key_hash.map(|hash| HEXLOWER.encode(&hash)),
        "renewed": it.renewed,
    })
}

pub(crate) fn write_stored(stored: &Stored) -> Value {
    let mut it = write(&stored.subscription);
    it["joined"] = json!(stored.joined);
    it["delivered"] = json!(stored.delivered);
    it["warned"] = json!(stored.warned);
    it["dormant"] = json!(stored.dormant);
    it
}

pub(crate) fn write_notification(it: &Notification) -> Value {
    json!({
        "uid": *it.latest.uid,
        "text": it.latest.text,
        "count": it.count,
        "follow_up": it.is_follow_up,
    })
}

pub(crate) fn write_cause(cause: Cause) -> Result<Value> {
    let word = match cause {
        Cause::TurnedOff => "turned_off",
        Cause::NoAccess => "no_access",
        Cause::UnknownService => "unknown_service",
        Cause::Gone => "gone",
        Cause::Expired => "expired",
        Cause::Limit => "limit",
        Cause::Moved => "moved",
        Cause::Invalid => "invalid",
        other => return Err(unsupported(&other)),
    };
    Ok(json!({"cause": word}))
}
