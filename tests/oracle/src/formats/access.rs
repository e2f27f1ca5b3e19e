//! Access rules, callers without a session, and the answers that they get.

use mles_sansio::access::{Channels, Denial, Refusal, Rights, Rule, Rules};
use mles_sansio::publish::{Caller, Identity, Published, Rejection};
use serde_json::{Value, json};

use crate::Result;
use crate::actions::unsupported;
use crate::fields::{Field, Object};

const RIGHTS: &[(&str, Rights)] = &[("read", Rights::Read), ("write", Rights::Write)];

/// Reads rules in the form of `spec/vectors/access.json`.
pub(crate) fn read_rules(rules: &Field) -> Result<Rules> {
    Ok(Rules::new(rules.list(|rule| rule.object(read_rule))?))
}

fn read_rule(it: &mut Object) -> Result<Rule> {
    let who = it.get("who", Field::name)?.unwrap_or_else(|| "rule".into());
    let (key, rights) = (
        it.get("key", Field::key)?,
        read_rights(&it.required("rights")?)?,
    );
    let mut rule = Rule::new(who, key, rights, read_channels(it)?);
    rule.end = it.get("end", Field::number)?;
    rule.name = it.get("name", Field::name)?;
    rule.from = it.get("from", Field::number)?;
    rule.is_shared = it.flag("shared")?;
    rule.may_moderate = it.flag("moderate")?;
    Ok(rule)
}

pub(crate) fn read_channels(it: &mut Object) -> Result<Vec<Channels>> {
    let names = it.list("channels", |name| name.name().map(Channels::One))?;
    let prefixes = it.list("prefixes", |start| {
        Ok(Channels::Prefix(start.text()?.into()))
    })?;
    Ok([names, prefixes].concat())
}

pub(crate) fn read_rights(field: &Field) -> Result<Rights> {
    let rights = field.list(|right| right.choice(RIGHTS))?.into_iter();
    let sum = rights.reduce(|a, b| if a == b { a } else { Rights::ReadWrite });
    sum.ok_or_else(|| field.error("expected \"read\", \"write\" or both"))
}

pub(crate) fn read_caller(caller: &Field) -> Result<Caller> {
    caller.object(|it| {
        let mut caller = Caller::new(it.required("channel")?.name()?);
        caller.key = it.get("key", Field::key)?;
        caller.name = it.get("name", Field::name)?;
        caller.user = it.get("user", Field::name)?;
        Ok(caller)
    })
}

pub(crate) fn write_refusal(refusal: &Refusal) -> Result<Value> {
    Ok(json!({
        "who": refusal.who.as_deref(),
        "refused": denial(refusal.denial)?,
        "member": refusal.was_member,
    }))
}

pub(crate) fn write_identity(identity: &Identity) -> Value {
    json!({
        "uid": *identity.uid,
        "key": identity.key.as_ref().map(|key| String::from_utf8_lossy(key.as_bytes())),
        "who": identity.who.as_deref(),
        "moderate": identity.may_moderate,
        "from": identity.from,
    })
}

pub(crate) fn write_published(published: &Published) -> Value {
    let mut it = write_identity(&published.sender);
    it["id"] = json!(published.id.to_string());
    it["ts"] = json!(published.ts);
    it["kept"] = json!(published.is_kept);
    it
}

pub(crate) fn write_rejection(rejection: &Rejection) -> Result<Value> {
    Ok(match rejection {
        Rejection::Denied(it) => json!({"refused": denial(it.denial)?, "who": it.who.as_deref()}),
        Rejection::ShuttingDown => json!({"refused": "shutting_down"}),
    })
}

fn denial(denial: Denial) -> Result<&'static str> {
    Ok(match denial {
        Denial::NoKey => "no_key",
        Denial::UnknownKey => "unknown_key",
        Denial::NameTaken => "name_taken",
        Denial::Expired => "expired",
        Denial::OtherName => "other_name",
        Denial::OtherChannel => "other_channel",
        Denial::ReadOnly => "read_only",
        Denial::WriteOnly => "write_only",
        Denial::Withdrawn => "revoked",
        Denial::NoList => "no_list",
        Denial::TooManyFeeds => "too_many_feeds",
        Denial::TooManyChannels => "too_many_channels",
        other @ (Denial::Blocked | Denial::RateExceeded | _) => return Err(unsupported(&other)),
    })
}
