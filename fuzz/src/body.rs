//! Requests with large and deeply nested bodies: JSON, forms and multipart forms.
//!
//! The checks are those of the target `request`, which passes each body to every route that publishes.

use std::sync::mpsc::channel;

use arbitrary::{Arbitrary, Unstructured};
use mles_common::io::panics::spawn_for_connection;

use crate::node::{List, one_of};
use json::Value;
use text::{Count, Name, Text, join};

mod json;
mod text;
mod vocabulary;

/// Limits on the options, with which they fit into the head of a request. The size is in bytes.
const OPTIONS_MAX: usize = 8;
const OPTION_SIZE: usize = 600;

const BOUNDARY: &str = "boundary";

/// One request.
#[derive(Arbitrary, Clone, Debug)]
pub struct Run {
    /// The body stops growing at about this many bytes. Some parsers skip what exceeds 16 KiB.
    #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &[15 << 10, 15 << 10, 1 << 10, 64 << 10]))]
    room: usize,
    damage: Option<Damage>,
    options: List<RequestOption>,
    body: Body,
}

/// A header or a parameter.
#[derive(Arbitrary, Clone, Debug)]
struct RequestOption {
    is_header: bool,
    setting: Setting,
}

#[derive(Arbitrary, Clone, Debug)]
enum Setting {
    Preset(#[arbitrary(with = vocabulary::preset)] &'static str),
    Other(#[arbitrary(with = vocabulary::option)] &'static str, Text),
}

#[derive(Arbitrary, Clone, Debug)]
enum Body {
    Json(Value),
    /// An object that starts with a valid topic.
    Ntfy(Vec<(Name, Value)>),
    Form(Vec<(Name, Text)>, Count),
    Multipart(Vec<Part>, Count),
    Text(Text),
}

#[derive(Arbitrary, Clone, Debug)]
struct Part {
    name: Name,
    file_name: Option<FileName>,
    content: Text,
}

#[derive(Arbitrary, Clone, Debug)]
enum FileName {
    Quoted(Text),
    /// RFC 8187.
    Extended(Text),
}

/// What a careless sender does to a body.
#[derive(Arbitrary, Clone, Copy, Debug)]
enum Damage {
    ContentType(#[arbitrary(with = vocabulary::content_type)] &'static str),
    ByteOrderMark,
    Utf16,
    Cut { length: u16 },
    Replace { position: u16, byte: u8 },
}

impl Run {
    /// Checks the request on a thread that is started like a web thread, and so has the same stack.
    pub fn check(self) {
        let request = self.request();
        let (done, result) = channel();
        let check = move || {
            mles_server::web::channels::fuzz(&request);
            done.send(()).expect("the caller waits");
        };
        spawn_for_connection("web", check).expect("a thread");
        result.recv().expect("the checks pass");
    }

    fn request(&self) -> Vec<u8> {
        let mut content_type = self.body.content_type();
        let mut body = self.body.render(self.room).into_bytes();
        if let Some(damage) = self.damage {
            damage.apply(&mut content_type, &mut body);
        }

        let mut parameters = Vec::new();
        let mut headers = format!("Host: mles.example\r\nContent-Type: {content_type}\r\n");
        for option in self.options.0.iter().take(OPTIONS_MAX) {
            let (name, value) = match &option.setting {
                Setting::Preset(preset) => ("template", (*preset).to_owned()),
                Setting::Other(name, text) => (*name, text.render(OPTION_SIZE)),
            };
            match option.is_header {
                true => headers += &format!("{name}: {}\r\n", in_one_line(&value)),
                false => parameters.push(format!("{name}={}", percent_encode(&value))),
            }
        }

        let head = format!(
            "POST /mles/alerts/webhook?{} HTTP/1.1\r\n{headers}Content-Length: {}\r\n\r\n",
            parameters.join("&"),
            body.len()
        );
        [head.into_bytes(), body].concat()
    }
}

impl Body {
    fn content_type(&self) -> String {
        match self {
            Self::Json(_) | Self::Ntfy(_) => "application/json".to_owned(),
            Self::Form(..) => "application/x-www-form-urlencoded".to_owned(),
            Self::Multipart(..) => format!("multipart/form-data; boundary={BOUNDARY}"),
            Self::Text(_) => "text/plain".to_owned(),
        }
    }

    fn render(&self, room: usize) -> String {
        match self {
            Self::Json(value) => value.render(room),
            Self::Ntfy(fields) => {
                let comma = if fields.is_empty() { "" } else { "," };
                let fields = json::fields(fields, Count::ONE, room);
                format!(r#"{{"topic":"alerts"{comma}{fields}}}"#)
            }
            Self::Form(fields, count) => join(fields, *count, "&", room, |(name, text), room| {
                let name = percent_encode(name.as_str());
                format!("{name}={}", percent_encode(&text.render(room)))
            }),
            Self::Multipart(parts, count) => {
                join(parts, *count, "", room, Part::render) + &format!("--{BOUNDARY}--\r\n")
            }
            Self::Text(text) => text.render(room),
        }
    }
}

impl Part {
    fn render(&self, room: usize) -> String {
        let file_name = match &self.file_name {
            None => String::new(),
            Some(FileName::Quoted(text)) => {
                format!("; filename=\"{}\"", in_one_line(&text.render(room)))
            }
            Some(FileName::Extended(text)) => {
                format!("; filename*=UTF-8''{}", percent_encode(&text.render(room)))
            }
        };
        format!(
            "--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"{}\"{file_name}\r\n\r\n{}\r\n",
            self.name.as_str(),
            self.content.render(room)
        )
    }
}

impl Damage {
    fn apply(self, content_type: &mut String, body: &mut Vec<u8>) {
        match self {
            Self::ContentType(other) => *content_type = other.to_owned(),
            Self::ByteOrderMark => *body = ["\u{feff}".as_bytes(), body].concat(),
            Self::Utf16 => {
                let text = format!("\u{feff}{}", String::from_utf8_lossy(body));
                *body = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            }
            Self::Cut { length } => body.truncate(length.into()),
            Self::Replace { position, byte } => {
                let position = usize::from(position) % body.len().max(1);
                if let Some(old) = body.get_mut(position) {
                    *old = byte;
                }
            }
        }
    }
}

fn in_one_line(text: &str) -> String {
    text.replace(|c: char| c.is_ascii_control(), " ")
}

fn percent_encode(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        match byte {
            b' ' => encoded.push('+'),
            b'/' | b'*' | b'_' => encoded.push(byte.into()),
            _ if byte.is_ascii_alphanumeric() => encoded.push(byte.into()),
            _ => encoded += &format!("%{byte:02X}"),
        }
    }
    encoded
}
