//! Prints tables, JSON lines and figures for the control commands.

use std::fmt::Write as _;
use std::io::{self, BufWriter, Write};
use std::process::ExitCode;

pub(crate) use mles_common::io::units::rough_size as size;
use mles_server::base::channel_names::{is_visible, spell};
use mles_server::base::terminal::one_line;
use mles_server::operate::control::ClientFilter;
use serde::Serialize;
use unicode_width::UnicodeWidthStr;

/// The characters of a name in a table.
pub(crate) const NAME_WIDTH: usize = 32;

/// Prints the result of a change. The exit code reports the change, whether or not anybody reads stdout.
pub(crate) fn report(is_json: bool, object: &impl Serialize, text: &str) {
    let line = if is_json {
        json(object)
    } else {
        one_line(text)
    };
    let _ = writeln!(io::stdout(), "{line}");
}

/// Prints lines that are already escaped.
pub(crate) fn print(lines: impl IntoIterator<Item = String>) -> Result<ExitCode, String> {
    let mut stdout = BufWriter::new(io::stdout().lock());
    let written = lines
        .into_iter()
        .try_for_each(|it| writeln!(stdout, "{it}"));
    match written.and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(format!("can't write to stdout: {error}"))
        }
        Ok(()) | Err(_) => Ok(ExitCode::SUCCESS),
    }
}

/// One line of JSON, with escapes for control characters and invisible characters.
pub(crate) fn json(value: &impl Serialize) -> String {
    let mut line = String::new();
    for c in serde_json::to_string(value).unwrap_or_default().chars() {
        if c.is_ascii() && !c.is_control() || !c.is_ascii() && is_visible(c) {
            line.push(c);
            continue;
        }
        for unit in c.encode_utf16(&mut [0; 2]) {
            let _ = write!(line, "\\u{unit:04x}");
        }
    }
    line
}

/// Text from the server for a table: escaped, and cut off after `width` characters.
pub(crate) fn cell(text: &str, width: usize) -> String {
    let mut spelled = spell(text);
    if spelled.chars().count() > width {
        spelled = spelled.chars().take(width - 1).chain(['…']).collect();
    }
    spelled
}

/// The lines of a table. A heading that begins with `>` aligns its column on the right.
pub(crate) fn table<const N: usize>(headings: [&str; N], rows: Vec<[String; N]>) -> Vec<String> {
    let first = headings.map(|it| it.trim_start_matches('>').to_owned());
    let rows = Vec::from_iter([first].into_iter().chain(rows));
    let widths: [usize; N] = std::array::from_fn(|column| {
        let widths = rows.iter().map(|row| row[column].width());
        widths.max().unwrap_or(0)
    });
    let line = |row: &[String; N]| {
        let mut line = String::new();
        for ((text, width), heading) in row.iter().zip(widths).zip(headings) {
            let padding = " ".repeat(width - text.width());
            let _ = match heading.starts_with('>') {
                true => write!(line, "{padding}{text}  "),
                false => write!(line, "{text}{padding}  "),
            };
        }
        line.trim_end().to_owned()
    };
    rows.iter().map(line).collect()
}

/// Such as `1 session` or `2 sessions`.
pub(crate) fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// A time in the largest unit in which it is at least 2: the number, and the unit's name.
pub(crate) fn in_units(seconds: u64) -> (u64, &'static str) {
    let units = [(86_400, "day"), (3600, "hour"), (60, "minute")];
    let unit = units.into_iter().find(|(unit, _)| seconds >= 2 * unit);
    let (unit, name) = unit.unwrap_or((1, "second"));
    (seconds / unit, name)
}

/// Such as `14 minutes`.
pub(crate) fn duration(seconds: u64) -> String {
    let (count, unit) = in_units(seconds);
    counted(count, unit)
}

/// A filter as it is written on the command line.
pub(crate) fn describe(filter: &ClientFilter) -> String {
    let options = [
        ("", &filter.who),
        ("--name ", &filter.name),
        ("--address ", &filter.address),
        ("--channel ", &filter.channel),
    ];
    let given = options.into_iter();
    let given = given.filter_map(|(option, it)| Some(format!("{option}{}", spell(it.as_ref()?))));
    Vec::from_iter(given).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_hides_nothing_and_keeps_its_meaning() {
        let name = "Zoë\u{200b}\u{7f}\u{9b}\u{202e}\u{e0100}👍\n";
        let line = json(&name);
        assert_eq!(line, r#""Zoë\u200b\u007f\u009b\u202e\udb40\udd00👍\n""#);
        assert_eq!(serde_json::from_str::<String>(&line).unwrap(), name);
    }

    #[test]
    fn a_wide_character_takes_two_columns() {
        let rows = ["太郎", "taro"].map(|name| [name.to_owned(), "x".to_owned()]);
        assert_eq!(
            table(["WHO", "N"], rows.into()),
            ["WHO   N", "太郎  x", "taro  x"]
        );
    }

    #[test]
    fn a_table_aligns_and_truncates() {
        let rows = [("a\x1bb", 7), ("abcdefghijk", 1800)];
        let rows = rows.map(|(name, count)| [cell(name, 8), count.to_string()]);
        let lines = ["NAME         N", r"a\u{1b}b     7", "abcdefg…  1800"];
        assert_eq!(table(["NAME", ">N"], rows.into()), lines);
    }
}
