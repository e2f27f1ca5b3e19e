//! Shows the inputs and outputs of the core as words and JSON.
//!
//! The core has no serialiser, and its enums grow. Their `Debug` form is regular enough to be translated.

use std::fmt::Debug;

use serde_json::{Map, Value, json};

/// For example, `Ping { conn: ConnId(3) }` becomes `ping {"connection":3}`.
pub(crate) fn describe(value: impl Debug) -> String {
    let mut value = Parser(&format!("{value:?}")).value();
    if let Some(event) = value.get_mut("event") {
        value = event.take();
    }
    match (
        value.as_str(),
        value.as_object().and_then(|variant| variant.iter().next()),
    ) {
        (Some(name), _) => name.to_owned(),
        (_, Some((name, fields))) => format!("{name} {fields}"),
        _ => value.to_string(),
    }
}

/// `DialFailed` and `dial_failed` become `dial failed`.
fn words(name: &str) -> String {
    let mut text = String::new();
    for letter in name.replace('_', " ").chars() {
        text.extend((letter.is_uppercase() && !text.is_empty()).then_some(' '));
        text.extend(letter.to_lowercase());
    }
    if text == "conn" {
        "connection".to_owned()
    } else {
        text
    }
}

/// The text that is still unread.
struct Parser<'a>(&'a str);

impl Parser<'_> {
    fn take(&mut self, prefix: &str) -> bool {
        self.0
            .trim_start()
            .strip_prefix(prefix)
            .map(|rest| self.0 = rest)
            .is_some()
    }

    fn value(&mut self) -> Value {
        if self.take("\"") {
            return self.string().into();
        }
        if self.take("b\"") {
            let payload = self.string();
            return serde_json::from_str(&payload).map_or(payload.into(), Value::Object);
        }
        let (name, rest) = self.0.split_at(
            self.0
                .find(|letter| "()[]{},:\"".contains(letter))
                .unwrap_or(self.0.len()),
        );
        let name = name.trim();
        self.0 = rest;
        let is_tuple = self.take("(");
        if !is_tuple && !self.take("[") && !self.take("{") {
            return if name == "None" {
                Value::Null
            } else {
                serde_json::from_str(name)
                    .ok()
                    .filter(|value: &Value| !value.is_f64())
                    .unwrap_or_else(|| words(name).into())
            };
        }
        let mut content = self.items();
        if is_tuple && let Some([only]) = content.as_array_mut().map(Vec::as_mut_slice) {
            content = only.take();
        }
        if name == "NodeId"
            && let Some(id) = content.as_str().and_then(|id| id.parse::<u128>().ok())
        {
            return format!("{id:032x}").into();
        }
        // These names only wrap a value.
        if matches!(name, "" | "Some" | "Frames" | "One" | "Many" | "Instant")
            || name.ends_with("Id")
            || content.get("payload").is_some()
        {
            return content;
        }
        let name = words(name);
        if content
            .as_object()
            .is_some_and(|fields| fields.keys().eq([&name]) && fields[&name].is_object())
        {
            return content;
        }
        json!({ name: content })
    }

    /// Reads up to a closing bracket.
    fn items(&mut self) -> Value {
        let mut list = Vec::new();
        let mut fields = Map::new();
        while !self.0.is_empty() && ![")", "]", "}"].iter().any(|end| self.take(end)) {
            let item = self.value();
            if self.take(":") {
                let key = item.as_str().map_or(item.to_string(), str::to_owned);
                let mut value = self.value();
                let value = value.get_mut(&key).map(Value::take).unwrap_or(value);
                fields.extend((!value.is_null()).then_some((key, value)));
            } else {
                list.push(item);
            }
            self.take(",");
        }
        if fields.is_empty() {
            list.into()
        } else {
            fields.into()
        }
    }

    /// Reads up to a closing quote.
    fn string(&mut self) -> String {
        let mut bytes = Vec::new();
        let mut rest = self.0.bytes();
        while let Some(byte) = rest.next().filter(|byte| *byte != b'"') {
            match (byte == b'\\').then(|| rest.next()).flatten() {
                None => bytes.push(byte),
                Some(b'n') => bytes.push(b'\n'),
                Some(b'x') => bytes.extend(u8::from_str_radix(
                    &String::from_iter(rest.by_ref().take(2).map(char::from)),
                    16,
                )),
                Some(quoted @ (b'"' | b'\'' | b'\\')) => bytes.push(quoted),
                Some(other) => bytes.extend([byte, other]),
            }
        }
        self.0 = &self.0[self.0.len() - rest.len()..];
        String::from_utf8_lossy(&bytes).into_owned()
    }
}
