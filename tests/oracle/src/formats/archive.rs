//! Retentions, deletions, losses and requests to the archive.

use mles_sansio::NodeId;
use mles_sansio::history::{
    Archived, DeleteRefusal, Deletion, Fetch, Fetched, Loss, Progress, Retention, Retentions, Stub,
};
use serde_json::{Value, json};

use super::{access, message};
use crate::Result;
use crate::actions::unsupported;
use crate::fields::{Field, Object};

const PROGRESS: &[(&str, Progress)] = &[
    ("more", Progress::More),
    ("end", Progress::End),
    ("behind", Progress::Behind),
    ("failed", Progress::Failed),
];

pub(crate) fn read_retentions(rules: &Field) -> Result<Retentions> {
    let read_rule = |it: &mut Object| {
        let keep = it.required("keep")?;
        let expected = || keep.error("expected off, latest, forever, or a time such as 7d");
        let keep = Retention::parse(keep.text()?).ok_or_else(expected)?;
        let channels = access::read_channels(it)?.into_iter();
        Ok(Vec::from_iter(channels.map(|channels| (channels, keep))))
    };
    Ok(Retentions::new(
        rules.list(|rule| rule.object(read_rule))?.concat(),
    ))
}

/// Reads the form that a link carries (V5.2).
pub(crate) fn read_deletion(field: &Field) -> Result<Deletion> {
    let expected = "expected an object with valid \"channel\", \"deleted\", \"ts\" and \"newest\"";
    Deletion::parse(&field.value.to_string()).ok_or_else(|| field.error(expected))
}

pub(crate) fn write_deletion(deletion: &Deletion) -> Result<Value> {
    serde_json::from_str(&deletion.to_string()).map_err(|_| unsupported(deletion))
}

pub(crate) fn read_loss(loss: &Field) -> Result<Loss> {
    loss.object(|it| {
        let (channel, node) = (it.required("channel")?.name()?, it.required("node")?.id()?);
        let (seq, ts) = (it.required("seq")?.number()?, it.required("ts")?.number()?);
        Ok(Loss::new(channel, NodeId(node), seq, ts))
    })
}

pub(crate) fn write_loss(it: &Loss) -> Value {
    json!({"channel": *it.channel, "node": it.origin.to_string(), "seq": it.seq, "ts": it.ts})
}

pub(crate) fn write_fetch(fetch: &Fetch) -> Value {
    json!({
        "channel": *fetch.channel,
        "start": fetch.start,
        "expired_before": fetch.expired_before,
        "since": Vec::from_iter(fetch.since.iter().map(ToString::to_string)),
        "last": fetch.last,
        "stubs": fetch.stubs,
        "first": fetch.is_first,
        "unknown_id": fetch.unknown_id.map(|id| id.to_string()),
        "refill": fetch.is_refill(),
    })
}

pub(crate) fn read_fetched(fetch: &Fetch, it: &mut Object) -> Result<Fetched> {
    let mut fetched = Fetched::new(fetch, it.required("progress")?.choice(PROGRESS)?);
    fetched.start = it.get("start", Field::number)?.unwrap_or(fetch.start);
    fetched.messages = it.list("messages", |message| message.object(read_archived))?;
    fetched.has_hole = it.flag("hole")?;
    Ok(fetched)
}

fn read_archived(it: &mut Object) -> Result<Archived> {
    let mut archived = Archived::from(message::read_record(it)?);
    let is_expired = it.flag("expired")?;
    archived.stub = it
        .get("size", Field::number)?
        .map(|size| Stub::new(size, is_expired));
    archived.follows_hole = it.flag("follows_hole")?;
    Ok(archived)
}

pub(crate) fn write_refusal(refusal: &DeleteRefusal) -> Result<Value> {
    let word = match refusal {
        DeleteRefusal::Rejected(rejection) => return access::write_rejection(rejection),
        DeleteRefusal::Hidden => "hidden",
        DeleteRefusal::NotAuthor => "not_author",
        DeleteRefusal::TooMany => "too_many",
        other => return Err(unsupported(other)),
    };
    Ok(json!({"refused": word}))
}
