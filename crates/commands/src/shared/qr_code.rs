//! Shows a link as a QR code, for a phone's camera.

use std::io::{self, IsTerminal, Write};

use mles_common::link::Link;
use mles_server::base::terminal::{one_line, say};
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};

/// Scanners expect dark on light, whatever the terminal's theme is.
const BLACK_ON_WHITE: &str = "\x1b[38;5;16;48;5;231m";

/// Prints the code and the notes of a link that was just printed. If the screen can't hold all three, the command
/// `instead` takes the place of the code. Without such a command, the code comes last.
pub(crate) fn show(link: &Link, notes: &[String], instead: Option<&str>) {
    let is_dumb = std::env::var_os("TERM").is_some_and(|name| name == "dumb");
    // The code reveals the key, so it must not end up in a file.
    if is_dumb || !io::stdout().is_terminal() || !io::stderr().is_terminal() {
        return notes.iter().for_each(|note| say(note));
    }
    let link = link.reveal();
    let Ok(code) = QrCode::with_error_correction_level(&link, EcLevel::L) else {
        notes.iter().for_each(|note| say(note));
        return say("The link is too long for a QR code.");
    };
    let picture = code.render::<Dense1x2>().build();
    let notes = Vec::from_iter(notes.iter().map(|note| one_line(note)));
    for line in Screen::measure().arrange(&link, &picture, notes, instead) {
        let _ = writeln!(io::stderr(), "{line}");
    }
}

/// Text is measured in bytes, because no character has more columns than bytes.
struct Screen {
    columns: usize,
    /// Without the row of the shell's prompt.
    rows: usize,
}

impl Screen {
    fn measure() -> Self {
        let size = rustix::termios::tcgetwinsize(io::stderr());
        let size = size.map_or([0, 0], |size| [size.ws_col, size.ws_row]);
        // A terminal of unknown size reports 0.
        let [columns, rows] =
            size.map(|length| usize::from(if length == 0 { u16::MAX } else { length }));
        Self {
            columns,
            rows: rows - 1,
        }
    }

    fn arrange(
        &self,
        link: &str,
        picture: &str,
        mut notes: Vec<String>,
        instead: Option<&str>,
    ) -> Vec<String> {
        let height = |line: &str| line.len().div_ceil(self.columns).max(1);
        let free = self.rows.saturating_sub(height(link));
        let (code, width) = paint(picture, 0);
        if width <= self.columns
            && code.len() + notes.iter().map(|note| height(note)).sum::<usize>() <= free
        {
            return [code, notes].concat();
        }
        let (mut code, width) = paint(picture, 1);
        // A command that is wrapped beside the code can't be pasted.
        let has_command = notes
            .iter()
            .any(|note| note.starts_with(INDENT) || note.contains(" run: "));
        if (!has_command || instead.is_none())
            && let Some(column) = wrap(&notes, self.columns.saturating_sub(width + 1))
            && code.len().max(column.len()) <= free
        {
            code.resize(code.len().max(column.len()), " ".repeat(width));
            for (row, text) in code.iter_mut().zip(column) {
                *row += &format!(" {text}");
            }
            return code;
        }
        match instead {
            Some(command) => notes.extend([
                "To show the link as a QR code:".to_owned(),
                format!("{INDENT}{command}"),
            ]),
            None if width <= self.columns && code.len() <= self.rows => notes.extend(code),
            None => notes.push(format!(
                "The QR code requires {width} columns and {} rows: enlarge the terminal.",
                code.len() + 1
            )),
        }
        notes
    }
}

/// Marks a line as a command to paste.
const INDENT: &str = "    ";

/// The narrowest column of text that is still readable.
const COLUMN_MIN: usize = 30;

/// The lines of the code, and their width. Each step of `trim` removes two of the four modules of the margin.
fn paint(picture: &str, trim: usize) -> (Vec<String>, usize) {
    let lines = Vec::from_iter(picture.lines());
    let width = lines[0].chars().count() - 4 * trim;
    let painted = lines[trim..lines.len() - trim].iter().map(|line| {
        let line = String::from_iter(line.chars().skip(2 * trim).take(width));
        format!("{BLACK_ON_WHITE}{line}\x1b[0m")
    });
    (painted.collect(), width)
}

/// The notes as a column, unless that is too narrow.
fn wrap(notes: &[String], width: usize) -> Option<Vec<&str>> {
    if width < COLUMN_MIN {
        return None;
    }
    let mut lines = Vec::new();
    for mut rest in notes.iter().map(String::as_str) {
        while rest.len() > width {
            let limit = (0..=width).rfind(|end| rest.is_char_boundary(*end))?;
            let (line, after) = rest.split_at(rest[..limit].rfind(' ').unwrap_or(limit));
            lines.push(line);
            rest = after.trim_start();
        }
        lines.push(rest);
    }
    Some(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_scrolls_out_of_a_small_terminal() {
        // A link of 90 bytes needs 37 modules, and a margin.
        let picture = vec!["█".repeat(45); 23].join("\n");
        let screen = Screen {
            columns: 80,
            rows: 23,
        };
        for (note, has_code) in [
            ("ä word ".repeat(60), true),
            ("ä".repeat(99), true),
            ("ä word ".repeat(150), false),
            ("    mles ä".to_owned(), false),
        ] {
            let lines =
                screen.arrange(&"x".repeat(90), &picture, vec![note.clone()], Some("again"));
            let text = lines
                .join("\n")
                .replace(BLACK_ON_WHITE, "")
                .replace("\x1b[0m", "");
            let rows: usize = text
                .lines()
                .map(|line| line.chars().count().div_ceil(80))
                .sum();
            assert!(2 + rows < 24, "{text}");
            assert_eq!(text.matches('ä').count(), note.matches('ä').count());
            assert_eq!(
                [text.contains('█'), text.contains("again")],
                [has_code, !has_code],
                "{text}"
            );
        }
    }
}
