//! The sentences for the `warning` field of an answer (spec: Q3.8, Q3.9).

use std::fmt;

use mles_connection::http::Head;

use crate::web::channels::target::parameter;

/// Why members may not see what the sender intended. A warning contains nothing that the client sent (X1.2), and no
/// character that JSON would have to escape.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::web::channels) enum Warning {
    NotUtf8,
    Utf16WithoutMark,
    UnknownCharset,
    InvalidInCharset,
    TooLargeToConvert,
    InvalidFileName,
    NoRoomForFileName,
    Multipart,
    UrlEncodedForm,
    /// One of [`IGNORED_FIELDS`].
    IgnoredField(&'static str),
    LinkAsChannel,
}

impl Warning {
    /// A warning for each header or query parameter that a notification service such as ntfy would have used.
    pub(super) fn for_ignored_fields(head: &Head<'_>) -> impl Iterator<Item = Self> {
        let is_sent = |field: &&str| {
            let name = field.to_ascii_lowercase();
            let prefixed = format!("x-{name}");
            // Browsers send the `Priority` header of RFC 9218.
            let is_standard =
                |value: &[u8]| name == "priority" && (value == b"i" || value.contains(&b'='));
            let headers = head.values(&name).filter(|value| !is_standard(value));
            let mut values = headers
                .chain(head.values(&prefixed))
                .chain(parameter(head, &name).map(str::as_bytes));
            values.any(|value| !value.is_empty())
        };
        IGNORED_FIELDS
            .into_iter()
            .filter(is_sent)
            .map(Self::IgnoredField)
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotUtf8 => {
                "The body is not valid UTF-8, so it was published as binary data: send text as UTF-8, name its \
                 charset in Content-Type, or add ?filename= for a file."
            }
            Self::Utf16WithoutMark => {
                "The body looks like UTF-16 and was not converted: send it as UTF-8, or with Content-Type: \
                 text/plain; charset=UTF-16."
            }
            Self::UnknownCharset => {
                "The charset is not supported, so the body was published as binary data: send the text as UTF-8."
            }
            Self::InvalidInCharset => {
                "The body is not valid text in the encoding that its charset or byte order mark names, so it was \
                 not converted: send text as UTF-8, or add ?filename= for a file."
            }
            Self::TooLargeToConvert => {
                "The body is too large to be converted to UTF-8: send the text as UTF-8, or add ?filename= for a file."
            }
            Self::InvalidFileName => {
                "Filename was ignored: use 1 to 255 characters in UTF-8, without a zero byte."
            }
            Self::NoRoomForFileName => "Filename was ignored: it would make the message too large.",
            Self::Multipart => {
                "The multipart form was published with its boundaries and headers: send text with curl -d, or a \
                 file with curl -T and ?filename=."
            }
            Self::UrlEncodedForm => {
                "The form was published with its field names and its encoding: send only the text as the body."
            }
            Self::IgnoredField(field) => {
                return write!(f, "{field} was ignored: the server publishes only the body.");
            }
            Self::LinkAsChannel => {
                "The name of the channel looks like a link: publish to /mles/CHANNEL, and send the key as ?key=."
            }
        })
    }
}

/// Each is recognized as a header, as a header with the prefix `X-`, and as a query parameter in lower case.
const IGNORED_FIELDS: [&str; 13] = [
    "Title", "Message", "Priority", "Tags", "Click", "Attach", "Actions", "Icon", "Markdown",
    "Template", "Delay", "Email", "Call",
];
