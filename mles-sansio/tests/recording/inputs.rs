//! Builds headers, rules and callers from a few keys and devices, so that they often match.

use mles_sansio::access::{Channels, Rights, Rule};
use mles_sansio::header::compose;
use mles_sansio::publish::Caller;
use mles_sansio::push::Subscription;
use mles_sansio::{Frame, Key, Node};

/// The empty text stands for no key.
pub(crate) const KEYS: [&str; 3] = ["", "red", "blue"];

pub(crate) const RIGHTS: [Rights; 3] = [Rights::ReadWrite, Rights::Read, Rights::Write];

/// The server may not call the last host.
pub(crate) const ENDPOINTS: [&str; 4] = [
    "https://push.example/phone",
    "https://push.example/tablet",
    "https://push.example/laptop",
    "https://other.example/phone",
];

/// The token of each session with entries.
pub(crate) const TOKEN: &str = "a";

pub(crate) fn key(secret: &str) -> Option<Key> {
    Key::new(secret.as_bytes())
}

/// A header with further fields, each of which begins with a comma.
pub(crate) fn header(uid: &str, channel: &str, secret: &str, fields: &str) -> Frame {
    let mut text = compose(uid, channel, key(secret).as_ref()).payload.to_vec();
    text.splice(text.len() - 1..text.len() - 1, fields.bytes());
    Frame::text(text)
}

/// The fields that ask for entries. A client that `resumes` has seen and sent that many messages.
pub(crate) fn entries_fields(node: &Node, resumes: Option<u64>) -> String {
    let server = node.uid().0 >> 80;
    let more = resumes.map(|it| format!(r#","since":"{server:012x}.{it}","sent":{it}"#));
    format!(r#","entries":"{TOKEN}"{}"#, more.unwrap_or_default())
}

/// The field that turns notifications on or off. The device's secret is the padded key of the
/// header, so that a check can tell which key a subscription was made with.
pub(crate) fn push_field(endpoint: &str, secret: &str, is_on: bool) -> String {
    let (p256dh, scope) = ("B".repeat(87), if is_on { "all" } else { "none" });
    let keys = format!(r#""p256dh":"{p256dh}","auth":"{secret:_<22}""#);
    format!(r#","push":{{"endpoint":"{endpoint}",{keys},"for":"{scope}"}}"#)
}

/// The key that [`push_field`] was called with.
pub(super) fn key_of_device(subscription: &Subscription) -> Option<Key> {
    key(subscription.auth.trim_end_matches('_'))
}

/// A rule for one channel or for all. Only a rule with a key can be bound to a name.
pub(crate) fn rule(
    secret: &str,
    rights: Rights,
    channel: Option<&str>,
    end: Option<u64>,
    name: Option<&str>,
) -> Rule {
    let channels = channel.map_or(Channels::Prefix("".into()), |it| Channels::One(it.into()));
    let who = format!("key {secret}").into();
    let mut rule = Rule::new(who, key(secret), rights, vec![channels]);
    (rule.end, rule.name) = (end, name.map(Into::into));
    rule
}

pub(crate) fn caller(channel: &str, secret: &str, name: Option<&str>) -> Caller {
    let mut caller = Caller::new(channel.into());
    (caller.key, caller.name) = (key(secret), name.map(Into::into));
    caller
}
