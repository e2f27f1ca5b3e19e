//! Says how far back a new key can read.

use mles_sansio::access::{Channels, Rule};
use mles_sansio::history::{Retention, Retentions};
use mles_server::keys::hidden_before;
use mles_server::keys::write_from;
use mles_server::operate::control::{ChannelRow, Client};
use mles_server::settings::Settings;

/// `None` for a write-only key. `settings` are those of the server, if they are known. `unix` is the time in
/// microseconds since 1970. `advice` says how to hide older messages.
pub(crate) fn describe(
    rule: &Rule,
    settings: Option<&Settings>,
    unix: u64,
    advice: &str,
) -> Option<String> {
    let kept = settings.map_or(
        Some("all earlier messages that the server keeps".to_owned()),
        |it| kept(rule, it),
    );
    let text = match (kept, rule.from) {
        (_, Some(from)) if from > unix => {
            format!(
                "The key receives no messages until {} (UTC).",
                write_from(from)
            )
        }
        (Some(kept), None) if rule.after.is_none() => {
            format!("The key can read {kept}. {advice}")
        }
        (Some(kept), Some(from)) if from < unix => {
            format!(
                "The key can read {kept}, but none from before {} (UTC).",
                write_from(from)
            )
        }
        _ => "The key can read only new messages.".to_owned(),
    };
    rule.rights.may_read().then_some(text)
}

/// Whether the operator needs the description: the key has `from=`, or its channels may contain messages. `server` is
/// the running server, if it was found.
pub(crate) fn matters(rule: &Rule, settings: &Settings, server: Option<&Client>) -> bool {
    if hidden_before(rule).is_some() || settings.archive.server.is_some() {
        return true;
    }
    if let Some(server) = server {
        let has_messages = |row: &ChannelRow| {
            rule.covers(&row.channel) && (row.messages > 0 || row.archived > Some(0))
        };
        return (server.channels()).map_or(true, |rows| rows.iter().any(has_messages));
    }

    // An implied file is in the directory of the server's user, who may not be the caller.
    let is_known = settings.file.is_some() && settings.archive.data_directory.is_none();
    let file = settings.history.file.as_ref().filter(|_| is_known);
    file.is_none_or(|file| file.try_exists().unwrap_or(true))
}

/// Without a configuration file or an archive, the server probably has options that a command can't see.
pub(crate) fn known(settings: &Settings) -> Option<&Settings> {
    (settings.file.is_some() || !settings.archive.retentions.keeps_nothing()).then_some(settings)
}

/// What the server keeps of the rule's channels. `None` if it keeps nothing.
fn kept(rule: &Rule, settings: &Settings) -> Option<String> {
    let retentions = &settings.archive.retentions;
    let found = rule
        .channels
        .iter()
        .flat_map(|it| retentions_of(it, retentions));
    let age = |retention: &Retention| {
        if let Retention::For(age) = retention {
            Some(*age)
        } else {
            None
        }
    };
    let longest = found
        .filter(|it| it.keeps_older())
        .max_by_key(|it| (*it == Retention::Forever, age(it)));
    match (longest, settings.history.limit) {
        (Some(Retention::Forever), _) => Some("archived messages of any age".to_owned()),
        (Some(retention), _) => Some(format!("archived messages that are up to {retention} old")),
        (None, 0) => None,
        (None, limit) => Some(format!(
            "the recent messages of a channel (at most {limit})"
        )),
    }
}

/// The retentions of the channels that match a pattern.
fn retentions_of(pattern: &Channels, retentions: &Retentions) -> Vec<Retention> {
    let prefix = match pattern {
        Channels::One(name) => return Vec::from_iter(retentions.of(name)),
        Channels::Prefix(prefix) => prefix,
    };
    let narrower = retentions.iter().filter(|(other, _)| {
        let (Channels::One(text) | Channels::Prefix(text)) = other;
        text.starts_with(&**prefix)
    });
    // No channel contains NUL, so this name stands for the channels that no narrower rule matches.
    let others = retentions.of(&format!("{prefix}\0"));
    narrower
        .map(|(_, retention)| *retention)
        .chain(others)
        .collect()
}

#[cfg(test)]
mod tests {
    use mles_server::keys::Line;

    use super::*;

    /// 2027-02-01T00:00:00Z, by `date -ud 2027-02-01 +%s`.
    const NOW: u64 = 1_801_440_000_000_000;

    #[test]
    fn the_longest_retention_of_the_channels_counts() {
        let args = "mles --history-file h --keep a*=1y --keep a.cam*=7d --keep a.cam.log=forever --keep a.tmp=off";
        let settings = Settings::load(args.split(' ').map(Into::into), &|_| None).unwrap();
        let rule = |rest| Line::parse(&format!("bob key {rest}")).unwrap().unwrap().0;
        for (rest, expected) in [
            ("read a.family", "up to 1y old. Hide them."),
            ("read a.cam.door*", "up to 7d old"),
            ("read a.cam.door,a.family", "up to 1y old"),
            ("read a.cam*", "of any age"),
            ("read *", "of any age"),
            ("read a.tmp,b*", "(at most 200)"),
            (
                "read a from=2027-01-01",
                "1y old, but none from before 2027-01-01",
            ),
            ("read a from=2027-02-01", "only new messages"),
            ("read a from=2027-03-01", "no messages until 2027-03-01"),
        ] {
            let text = describe(&rule(rest), Some(&settings), NOW, "Hide them.").unwrap();
            assert!(text.contains(expected), "{rest}: {text}");
        }
        assert_eq!(
            describe(&rule("write a"), Some(&settings), NOW, "Hide them."),
            None
        );
        let unknown = describe(&rule("read a"), None, NOW, "Hide them.").unwrap();
        assert!(unknown.contains("all earlier messages that the server keeps"));
    }
}
