//! The messages that `pub` sends, from its arguments or from stdin.

use std::io::{self, IsTerminal, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::string::FromUtf8Error;

use mles_client::Options;
use mles_common::chat;
use mles_sansio::alert::Fields;
use mles_sansio::{Frame, Name};
use mles_server::base::alert_text::TEXT_MAX;
use mles_server::base::terminal::say;

use crate::client::input::unreadable;
use crate::client::options::CommandConfig;
use crate::client::task::{Publication, PublishInput};

/// Prepares the options, and returns the content of the message unless each line of stdin is one.
///
/// # Errors
/// One line: the message can't be read.
pub(crate) fn prepare(
    options: &mut Options,
    source: &PublishInput,
) -> Result<Option<Vec<u8>>, String> {
    // Confirms messages quickly: a pipe may have any number of lines.
    options.config.checkpoint = true;
    let payload = match source {
        PublishInput::Message(text) => text.as_bytes().to_vec(),
        PublishInput::File(file) => file.read(u64::MAX)?,
        PublishInput::Stdin => {
            if io::stdin().is_terminal() {
                say("mles: type the message, and end it with Ctrl-D at the beginning of a line");
            }
            let mut content = Vec::new();
            io::stdin().read_to_end(&mut content).map_err(unreadable)?;
            if content.is_empty() {
                return Err("stdin is empty: give -m '' to send an empty message".to_owned());
            }
            content
        }
        PublishInput::Lines => return Ok(None),
    };
    Ok(Some(payload))
}

/// Makes the message from the content that [`prepare`] has read.
///
/// # Errors
/// One line: the text is not UTF-8, or the file's name is invalid.
pub(crate) fn compose(
    config: &CommandConfig,
    task: &Publication,
    sender: &Name,
    payload: Vec<u8>,
) -> Result<Frame, String> {
    let form = MessageFormat::new(sender, task, config);
    let (filename, caption) = (config.filename.as_deref(), config.caption.as_deref());
    let sender = Some(&**sender).filter(|name| chat::is_usable(name));
    let has_caption = caption.is_some() || !form.fields.is_empty();
    let caption_text = form.after_long_title(caption.unwrap_or_default());
    let file = |name: &str, content| {
        let file = match has_caption {
            true if caption_text.len() > TEXT_MAX => return Err(LONG_CAPTION.to_owned()),
            true => {
                let caption = form.fields.compose_caption(&caption_text);
                chat::compose_captioned_file(sender, name, &caption, content)
            }
            false => chat::compose_file(sender, name, content),
        };
        file.map_err(|error| error.to_string())
    };
    // An image, or a file with its name (spec/chat.md).
    let attachment = |path: &Path, content: Vec<u8>| match chat::image(&content) {
        Some(_) if !has_caption => Ok(chat::message(sender, content)),
        Some(_) | None => {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            file(&name, content).map_err(|error| format!("--file: {error}"))
        }
    };
    let message = match (filename, &task.source) {
        (Some(name), _) => file(name, payload).map_err(|error| format!("--filename: {error}"))?,
        (None, PublishInput::File(file)) if caption.is_some() => attachment(&file.path, payload)?,
        // With `--binary`, a file gets no trailer: its receiver may be a program that expects the exact bytes.
        (None, PublishInput::File(file)) => form
            .frame(payload)
            .or_else(|error| attachment(&file.path, error.into_bytes()))?,
        (None, _) => form.frame(payload).map_err(
            |_| "text that is not UTF-8: give --binary to send the bytes, or --filename to send a file",
        )?,
    };
    Ok(message)
}

const LONG_CAPTION: &str =
    "the title and the caption have more than 4,096 bytes: send the text as a message of its own";

/// The format of messages.
#[derive(Debug, Default)]
pub(crate) struct MessageFormat {
    pub(crate) is_binary: bool,
    /// The name in front of each text.
    name: Option<Name>,
    fields: Fields,
    long_title: Option<String>,
}

impl MessageFormat {
    /// From the command line.
    pub(crate) fn new(sender: &Name, task: &Publication, config: &CommandConfig) -> Self {
        Self {
            is_binary: task.binary,
            name: task.names.then(|| sender.clone()),
            fields: config.fields.clone(),
            long_title: config.long_title.clone(),
        }
    }

    /// If the title was cut, the text starts with the whole title, as it does over HTTP (Q3.11).
    fn after_long_title(&self, text: &str) -> String {
        match &self.long_title {
            Some(title) if text.is_empty() => title.clone(),
            Some(title) => format!("{title}\n{text}"),
            None => text.to_owned(),
        }
    }

    /// Creates a message.
    ///
    /// # Errors
    /// The message is text, and the bytes are not UTF-8.
    fn frame(&self, payload: Vec<u8>) -> Result<Frame, FromUtf8Error> {
        match self.is_binary {
            true => Ok(Frame::binary(payload)),
            false => Ok(self.text(String::from_utf8(payload)?)),
        }
    }

    fn text(&self, mut text: String) -> Frame {
        // JSON parsers reject a text that starts with a byte order mark.
        if text.starts_with('\u{feff}') {
            text.remove(0);
        }
        if !self.fields.is_empty() {
            text = self.fields.compose(&self.after_long_title(&text));
        }
        match &self.name {
            Some(name) => chat::compose(name, &text),
            None => Frame::text(text),
        }
    }
}

/// Creates messages from lines and counts them. Problems are reported at once and again at the end, but do not stop the
/// program.
#[derive(Debug, Default)]
pub(crate) struct MessageSource {
    pub(crate) form: MessageFormat,
    /// Messages passed to the client. It may not have accepted the last one yet.
    pub(crate) given: u64,
    /// Lines read.
    read: u64,
    /// Line numbers without a message, in order.
    skipped: Vec<u64>,
    /// Lines with replaced characters.
    changed: u64,
    /// Lines that were not sent.
    left_out: u64,
}

impl MessageSource {
    /// Creates messages of this format. `given` counts those that are no lines.
    pub(crate) fn new(form: MessageFormat, given: u64) -> Self {
        Self {
            form,
            given,
            ..Self::default()
        }
    }

    /// The line number of a message.
    fn of_message(&self, message: u64) -> u64 {
        let later = |line, skipped: &u64| line + u64::from(*skipped <= line);
        self.skipped.iter().fold(message + 1, later)
    }

    /// Reports a problem with a line, up to [`TOLD`] times.
    fn tell(&self, line: u64, what: &str) {
        match self.changed + self.left_out {
            ..TOLD => say(&format!("mles: line {line} {what}")),
            TOLD => say(&format!(
                "mles: line {line} {what}; further such lines are only counted"
            )),
            _ => {}
        }
    }

    /// Creates the message for the next line, unless it can't be sent: `None` is one that is too long.
    pub(crate) fn line(&mut self, line: Option<Vec<u8>>) -> Option<Frame> {
        self.read += 1;
        let number = self.read;
        let checked = match line {
            None => Err("it is too long for a message"),
            Some(bytes) if !self.form.is_binary && bytes.contains(&0) => Err(HAS_NUL),
            Some(bytes) => Ok(bytes),
        };
        let bytes = checked
            .inspect_err(|why| {
                self.skipped.push(number);
                self.left_out += 1;
                self.tell(number, &format!("is omitted: {why}"));
            })
            .ok()?;

        let frame = self.form.frame(bytes).unwrap_or_else(|error| {
            self.changed += 1;
            self.tell(
                number,
                "is not UTF-8, and is sent with \u{fffd} for invalid bytes: --binary sends it unchanged",
            );
            self.form.text(String::from_utf8_lossy(error.as_bytes()).into())
        });
        self.given += 1;
        Some(frame)
    }

    /// Counts messages that the client has omitted because they are too big.
    pub(crate) fn left_out(&mut self, messages: &[u64]) {
        for message in messages {
            self.left_out += 1;
            let number = self.of_message(*message);
            self.tell(number, "is omitted: it is too big for the server");
        }
    }

    /// Reports a line whose message the server has refused. The client's end reports a message that is no line.
    pub(crate) fn rejected(&mut self, message: u64, reason: &str) {
        if self.read > 0 {
            self.left_out += 1;
            let what = format!("is refused by the server: {reason}");
            self.tell(self.of_message(message), &what);
        }
    }

    /// Whether all lines were sent unchanged.
    pub(crate) fn outcome(&self) -> Result<(), String> {
        let (read, changed, left_out) = (self.read, self.changed, self.left_out);
        match changed + left_out {
            0 => Ok(()),
            _ => Err(format!(
                "not every line was sent as it is: of {read}, {left_out} omitted and {changed} sent with replaced characters"
            )),
        }
    }
}

const HAS_NUL: &str = "it contains a NUL character, as UTF-16 without a byte order mark does; convert the text to UTF-8, \
    or give --binary";

/// Problems that are reported one by one.
const TOLD: u64 = 10;

#[cfg(test)]
mod tests {
    use super::*;

    fn whole(bytes: &[u8]) -> Option<Vec<u8>> {
        Some(bytes.to_vec())
    }

    fn binary() -> MessageFormat {
        MessageFormat {
            is_binary: true,
            ..MessageFormat::default()
        }
    }

    #[test]
    fn forms() {
        let mut feed = MessageSource::new(binary(), 0);
        let odd = Frame::binary(&b"\xff"[..]);
        assert_eq!(feed.line(whole(b"\xff")), Some(odd));
        let named = MessageFormat {
            name: Some("backup".into()),
            ..MessageFormat::default()
        };
        let mut feed = MessageSource::new(named, 0);
        let expected = Frame::text("backup: done");
        assert_eq!(feed.line(whole(b"done")), Some(expected.clone()));
        let marked = feed.line(whole(b"\xef\xbb\xbfdone"));
        assert_eq!(marked, Some(expected));
        let file = MessageFormat::default().frame(b"\xef\xbb\xbf{}\r\n".to_vec());
        assert_eq!(file, Ok(Frame::text("{}\r\n")));
        let expected = Frame::text("backup: J\u{fffd}rg");
        assert_eq!(feed.line(whole(b"J\xf6rg")), Some(expected));
    }

    /// Windows adds a byte-order mark, or saves text as UTF-16.
    #[test]
    fn byte_order_marks() {
        let mark = b"\xef\xbb\xbfa";
        let marked = MessageSource::new(MessageFormat::default(), 0).line(whole(mark));
        assert_eq!(marked, Some(Frame::text("a")));
        let binary = MessageSource::new(binary(), 0).line(whole(mark));
        assert_eq!(binary, Some(Frame::binary(&mark[..])));
        let mut source = MessageSource::new(MessageFormat::default(), 0);
        assert_eq!(source.line(whole(b"a\0b\0")), None);
        assert!(source.outcome().unwrap_err().contains("1 omitted"));
    }

    #[test]
    fn counts_omitted_and_changed_lines() {
        let mut feed = MessageSource::new(MessageFormat::default(), 0);
        assert_eq!(feed.line(whole(b"a")), Some(Frame::text("a")));
        assert_eq!(feed.outcome(), Ok(()));
        assert_eq!(feed.line(None), None);
        assert_eq!(feed.line(whole(b"\xff")), Some(Frame::text("\u{fffd}")));
        assert_eq!(feed.line(None), None);
        assert_eq!(feed.line(whole(b"b")), Some(Frame::text("b")));
        assert_eq!(feed.given, 3);
        let numbers: Vec<_> = (0..3).map(|it| feed.of_message(it)).collect();
        assert_eq!(numbers, [1, 3, 5]);
        feed.left_out(&[2]);
        let expected =
            "not every line was sent as it is: of 5, 3 omitted and 1 sent with replaced characters";
        assert_eq!(feed.outcome(), Err(expected.to_owned()));
    }
}
