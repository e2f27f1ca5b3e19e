//! The pointers for well-known senders, under the names of ntfy's templates (spec: Q3.15).

use std::collections::HashSet;

use mles_connection::http::Head;
use mles_sansio::unstable::sequence::State;

use super::template::{Filler, append};
use crate::web::channels::fields::{self, Field};

/// The defaults for the templates of a request.
pub(in crate::web::channels) struct Preset {
    name: &'static str,
    title: &'static str,
    message: &'static str,
    /// The first pointer that selects a value applies.
    links: &'static str,
    /// Selects `firing` or `resolved`.
    status: &'static str,
    pub(super) sequence: &'static str,
}

static PRESETS: [Preset; 3] = [
    Preset {
        name: "alertmanager",
        title: "/status /commonLabels/alertname",
        message: "/alerts/*/status /alerts/*/labels/alertname /alerts/*/labels/instance \
            /alerts/*/annotations/summary /alerts/*/annotations/description",
        links: "/alerts/0/generatorURL",
        status: "/status",
        sequence: "/groupKey",
    },
    Preset {
        name: "github",
        title: "/repository/full_name /issue/title /pull_request/title /discussion/title \
            /release/tag_name /workflow_run/name",
        message: "/sender/login /action /ref /review/state /workflow_run/conclusion /zen \
            /comment/body /review/body /commits/*/message",
        links: "/comment/html_url /review/html_url /pull_request/html_url /issue/html_url \
            /discussion/html_url /release/html_url /workflow_run/html_url /compare /repository/html_url",
        status: "",
        sequence: "",
    },
    Preset {
        name: "grafana",
        title: "/title",
        message: "/message",
        links: "/alerts/0/generatorURL",
        status: "/status",
        sequence: "/groupKey",
    },
];

/// GitHub's body contains an action such as `created`, and a header says what was created.
fn github_event(head: &Head<'_>, filler: &Filler<'_>) -> Option<String> {
    let named = fields::header(head, &["github-event"]).map(fields::decode_text);
    named.or_else(|| (!filler.value("/starred_at", "").is_empty()).then(|| "star".to_owned()))
}

/// Starts a text with all hosts of the alerts, because a notification shows only its beginning.
fn with_hosts(text: String, filler: &Filler<'_>) -> String {
    let labels = ["instance", "host", "hostname"]
        .map(|label| filler.value(&format!("/alerts/*/labels/{label}"), "\n"));
    let mut seen = HashSet::new();
    let hosts = labels.iter().flat_map(|values| values.lines());
    let hosts = Vec::from_iter(hosts.filter(|host| seen.insert(*host)));

    let first_line = text.lines().next().unwrap_or_default();
    match hosts[..] {
        [] => text,
        [host] if first_line.contains(host) => text,
        _ => format!("{}\n{text}", hosts.join(", ")),
    }
}

impl Preset {
    pub(in crate::web::channels) fn named(name: &[u8]) -> Option<&'static Self> {
        PRESETS
            .iter()
            .find(|preset| name.eq_ignore_ascii_case(preset.name.as_bytes()))
    }

    pub(super) fn value(&self, field: Field, head: &Head<'_>, filler: &mut Filler<'_>) -> String {
        match field {
            Field::Title => filler.text(self.title, false),
            Field::Message => {
                let mut text = github_event(head, filler).unwrap_or_default();
                append(&mut text, ": ", &filler.text(self.message, false));
                with_hosts(text, filler)
            }
            Field::Click => {
                let mut links = self.links.split(' ').map(|link| filler.value(link, ""));
                links.find(|link| !link.is_empty()).unwrap_or_default()
            }
            Field::Tags => match &*filler.value(self.status, "") {
                "firing" => "rotating_light".to_owned(),
                "resolved" => "white_check_mark".to_owned(),
                _ => String::new(),
            },
            Field::Priority => String::new(),
        }
    }

    /// Whether the document is an event that this preset knows.
    pub(super) fn fits(&self, filler: &Filler<'_>) -> bool {
        self.message
            .split(' ')
            .any(|pointer| !filler.value(pointer, "").is_empty())
    }

    pub(super) fn state(&self, filler: &Filler<'_>) -> State {
        if filler.value(self.status, "") == "resolved" {
            State::Resolved
        } else {
            State::Open
        }
    }
}
