//! The options of a request that publishes: its headers, its parameters, and the fields of its JSON.

use std::collections::BTreeMap;

use mles_connection::http::Head;

use super::error::{self, Error};
use crate::web::channels::content::Warning;
use crate::web::channels::fields::{self, decode_text};
use crate::web::channels::publishing::is_encoded;
use crate::web::channels::raw_json::Json;
use crate::web::channels::webhook::Preset;

const JSON_FIELDS: [&str; 18] = [
    "topic",
    "title",
    "message",
    "priority",
    "tags",
    "click",
    "attach",
    "filename",
    "actions",
    "icon",
    "markdown",
    "email",
    "call",
    "delay",
    "template",
    "unifiedpush",
    "cache",
    "sequence_id",
];

/// A longer list is not taken apart, because the key is not checked yet. In bytes.
const LIST_MAX: usize = 16 << 10;

/// An option that this server cannot carry out.
struct Unsupported {
    names: &'static [&'static str],
    /// Whether a value asks for the feature.
    is_used: fn(&[u8]) -> bool,
    /// Without a refusal, the message is published with a warning.
    refusal: Option<Error>,
}

#[rustfmt::skip]
const UNSUPPORTED: [Unsupported; 8] = [
    refused(&["Delay", "at", "in"], is_on, 40000, "This server does not delay messages: remove Delay."),
    refused(TEMPLATE, |value| is_on(value) && Preset::named(value).is_none(), 40000,
        "This server has only the templates alertmanager, github and grafana: use the JSON pointers of \
         /mles/CHANNEL/webhook."),
    refused(&["UnifiedPush", "up"], is_on, 40000, NO_UNIFIED_PUSH),
    refused(&["Cache"], |value| !is_on(value), 40000, "This server keeps every message in its history: remove Cache."),
    Unsupported { names: &["Email", "e-mail", "mail", "e"], is_used: is_on, refusal: None },
    Unsupported { names: &["Call"], is_used: is_on, refusal: None },
    Unsupported { names: &["Icon"], is_used: is_on, refusal: None },
    Unsupported { names: &["Markdown", "md"], is_used: is_on, refusal: None },
];

const TEMPLATE: &[&str] = &["Template", "tpl"];

const NO_UNIFIED_PUSH: &str = "This server does not support UnifiedPush.";

const fn refused(
    names: &'static [&'static str],
    is_used: fn(&[u8]) -> bool,
    code: u32,
    sentence: &'static str,
) -> Unsupported {
    Unsupported {
        names,
        is_used,
        refusal: Some(error::fixed(code, sentence)),
    }
}

fn is_on(value: &[u8]) -> bool {
    !matches!(&*value.to_ascii_lowercase(), b"0" | b"no" | b"false")
}

/// The fields of the JSON override the headers.
pub(super) struct Options<'a> {
    head: &'a Head<'a>,
    json: BTreeMap<&'static str, Json<'a>>,
}

impl<'a> Options<'a> {
    /// As in ntfy, the names of fields can have any case. A name in lower case takes precedence.
    pub(super) fn new(head: &'a Head<'a>, object: Option<Json<'a>>) -> Self {
        let mut json = BTreeMap::new();
        if let Some(object) = object {
            object.for_each_child(|given, value| {
                let name = JSON_FIELDS
                    .into_iter()
                    .find(|name| name.eq_ignore_ascii_case(given));
                if let Some(name) = name.filter(|name| *name == given || !json.contains_key(name)) {
                    json.insert(name, value);
                }
            });
        }
        Self { head, json }
    }

    /// The first name is also that of the field in JSON.
    pub(super) fn get(&self, names: &[&str]) -> Option<Vec<u8>> {
        self.in_json(names[0])
            .or_else(|| fields::option(self.head, names))
    }

    pub(super) fn preset(&self) -> Option<&'static Preset> {
        Preset::named(&self.get(TEMPLATE)?)
    }

    pub(super) fn sequence_id(&self) -> Option<String> {
        let given = self
            .in_json("sequence_id")
            .or_else(|| fields::sequence_id(self.head));
        given.map(decode_text)
    }

    pub(super) fn topic(&self) -> Option<String> {
        self.json.get("topic")?.string()
    }

    /// The elements of an array are separated by commas.
    pub(super) fn in_json(&self, name: &str) -> Option<Vec<u8>> {
        let value = *self.json.get(&*name.to_ascii_lowercase())?;
        let mut text = String::new();
        if value.is_array() && value.source().len() <= LIST_MAX && name != "actions" {
            value.for_each_child(|_, element| text.extend([&element.to_text(), ","]));
            text.pop();
        } else if value.source() != "0" || name == "message" {
            // ntfy's own clients send 0 for a missing priority.
            text = value.to_text();
        }
        (!text.is_empty()).then(|| text.into_bytes())
    }

    /// Refuses the options that the server cannot carry out, or returns a warning for each.
    pub(super) fn check(&self) -> Result<Vec<Warning>, Error> {
        if self.head.lists("content-encoding", "aes128gcm") {
            return Err(error::fixed(40000, NO_UNIFIED_PUSH));
        }
        let mut warnings = Vec::from_iter(
            is_encoded(self.head).then_some(Warning::Unsupported("Content-Encoding")),
        );
        for Unsupported {
            names,
            is_used,
            refusal,
        } in UNSUPPORTED
        {
            if !self.get(names).is_some_and(|value| is_used(&value)) {
                continue;
            }
            match refusal {
                Some(refusal) => return Err(refusal),
                None => warnings.push(Warning::Unsupported(names[0])),
            }
        }
        Ok(warnings)
    }

    /// The buttons of the notification, as JSON or in the form `view, Open, https://example.org; …`.
    pub(super) fn actions(&self) -> Actions {
        let text = decode_text(self.get(&["actions", "action"]).unwrap_or_default());
        let mut actions = Actions::default();
        let mut add = |link: Option<String>| {
            actions.count += 1;
            actions.link = actions.link.take().or(link);
        };
        match Json::parse(&text) {
            _ if text.len() > LIST_MAX => add(None),
            Some(list) => list.for_each_child(|_, action| add(link_in_object(action))),
            None => split_unquoted(&text, ';').map(link_in_list).for_each(add),
        }
        actions
    }
}

#[derive(Default)]
pub(super) struct Actions {
    pub(super) count: usize,
    /// The address of the first action `view`.
    pub(super) link: Option<String>,
}

fn link_in_object(action: Json<'_>) -> Option<String> {
    let (mut is_view, mut link) = (false, None);
    action.for_each_child(|name, value| match &*name.to_ascii_lowercase() {
        "action" => is_view = value.to_text().eq_ignore_ascii_case("view"),
        "url" => link = value.string(),
        _ => {}
    });
    link.filter(|_| is_view)
}

fn link_in_list(action: &str) -> Option<String> {
    let value = |name: &str, position| {
        let named = split_unquoted(action, ',').find_map(|part| part.strip_prefix(name));
        let value = named.or_else(|| split_unquoted(action, ',').nth(position))?;
        Some(value.trim_matches(['"', '\'', ' ']))
    };
    let is_view = value("action=", 0)?.eq_ignore_ascii_case("view");
    value("url=", 2).filter(|_| is_view).map(str::to_owned)
}

/// Splits at separators outside quotation marks. An apostrophe inside a word starts no quotation.
fn split_unquoted(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let (mut quote, mut previous) = (None, ' ');
    let parts = text.split(move |c: char| {
        if quote == Some(c) {
            quote = None;
        } else if quote.is_none() && matches!(c, '"' | '\'') && !previous.is_alphanumeric() {
            quote = Some(c);
        }
        previous = c;
        c == separator && quote.is_none()
    });
    parts.map(str::trim).filter(|part| !part.is_empty())
}
