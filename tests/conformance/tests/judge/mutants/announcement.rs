//! How a join is told (section 5.3).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("announces with white space", || {
            reformed(|uid, channel| {
                let (uid, channel) = (json!(uid), json!(channel));
                format!(r#"{{ "uid": {uid}, "channel": {channel} }}"#)
            })
        })
        .noticed_by("J3.1"),
        mutant("escapes more than it has to", || {
            reformed(|uid, channel| {
                let [uid, channel] = [uid, channel].map(escaped);
                format!(r#"{{"uid":"{uid}","channel":"{channel}"}}"#)
            })
        })
        .noticed_by("J3.2"),
        mutant("announces behind the first message", || {
            let mut held = None;
            to("alice", move |frame, wires| {
                if announces(&frame, "carol") {
                    held = Some(frame);
                } else {
                    wires.send(Down, frame);
                    wires.send_all(Down, held.take());
                }
            })
        })
        .noticed_by("J3.3"),
        mutant("announces each uid once", || {
            let mut seen = HashSet::new();
            hides("alice", move |frame| {
                names(frame).is_some() && !seen.insert(frame.payload.clone())
            })
        })
        .noticed_by("J3.3/again"),
        mutant("stores no announcements", || {
            hides("late", |frame| names(frame).is_some())
        })
        .noticed_by("J3.5"),
        mutant("stores every announcement", || {
            to("late", |frame, wires| {
                let times = 1 + usize::from(announces(&frame, "carol"));
                wires.send_all(Down, vec![frame; times]);
            })
        })
        .noticed_by("J3.6"),
        mutant("has announcements push out messages", || {
            hides("late", |frame| is_text(frame, "message 0"))
        })
        .noticed_by("J3.7/joins-push-out-no-messages"),
        mutant("keeps an announcement less than the limit", || {
            let mut is_first = true;
            hides("late", move |frame| {
                names(frame).is_some() && take(&mut is_first)
            })
        })
        .noticed_by("J3.7"),
        mutant("withholds what looks like an announcement", || {
            hides("bob", |frame| announces(frame, "alice"))
        })
        .noticed_by("J3.8/distributed"),
        mutant("does not store what looks like an announcement", || {
            hides("late", |frame| announces(frame, "alice"))
        })
        .noticed_by("J3.8/stored-as-the-announcement"),
        mutant("stores what is said again once", || {
            let mut seen = HashSet::new();
            hides("late", move |frame| !seen.insert(frame.encode()))
        })
        .noticed_by("J3.9"),
        mutant("announces nobody a second time", || {
            hides("carol", |frame| announces(frame, "zoe"))
        })
        .noticed_by("J3.10"),
    ]
}

/// All but letters and digits as `\uXXXX`.
fn escaped(name: &str) -> String {
    let units = name.encode_utf16();
    let escape = |unit| match u8::try_from(unit) {
        Ok(byte) if byte.is_ascii_alphanumeric() => char::from(byte).to_string(),
        _ => format!("\\u{unit:04X}"),
    };
    units.map(escape).collect()
}

/// The watcher hears announcements in another form.
fn reformed(form: fn(&str, &str) -> String) -> Hooks {
    to("watcher", move |mut frame, wires| {
        if let Some((uid, channel)) = names(&frame) {
            frame.payload = form(&uid, &channel).into();
        }
        wires.send(Down, frame);
    })
}
