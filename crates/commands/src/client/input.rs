//! Reads lines from stdin.

use std::io::{BufRead, Read};

/// Passes each line of an input, without its LF or CRLF, to `take`; `None` for one of more than `most` bytes.
///
/// # Errors
/// One line: the input can't be read, or the error of `take`.
pub(crate) fn read_lines(
    most: usize,
    mut input: impl BufRead,
    mut take: impl FnMut(Option<Vec<u8>>) -> Result<(), String>,
) -> Result<(), String> {
    loop {
        let mut line = Vec::new();
        let mut start = input.by_ref().take(most as u64 + 1);
        start.read_until(b'\n', &mut line).map_err(unreadable)?;
        if line.is_empty() {
            return Ok(());
        }
        let (is_too_long, has_end) = (line.len() > most, line.ends_with(b"\n"));
        if is_too_long && !has_end {
            input.skip_until(b'\n').map_err(unreadable)?;
        }
        take((!is_too_long).then(|| without_end(line)))?;
        // A terminal reports the end of the input only once.
        if !is_too_long && !has_end {
            return Ok(());
        }
    }
}

/// The error for an unreadable stdin.
pub(crate) fn unreadable(error: std::io::Error) -> String {
    format!("can't read stdin: {error}")
}

fn without_end(mut line: Vec<u8>) -> Vec<u8> {
    if line.pop_if(|byte| *byte == b'\n').is_some() {
        line.pop_if(|byte| *byte == b'\r');
    }
    line
}

/// The longest line that can be a message, in bytes: slightly less than the client's queue can hold.
pub(crate) const LONGEST: usize = (32 << 20) - 1024;

#[cfg(test)]
mod tests {
    use std::io::{BufReader, Write};

    use super::*;

    #[test]
    fn line_ends() {
        for (line, expected) in [
            ("", ""),
            ("a", "a"),
            ("a\n", "a"),
            ("a\r\n", "a"),
            ("a\r", "a\r"),
            ("\n", ""),
            ("\r\n", ""),
            ("a\n\n", "a\n"),
        ] {
            assert_eq!(without_end(line.into()), expected.as_bytes());
        }
    }

    fn lines(most: usize, input: impl BufRead) -> Vec<Option<String>> {
        let mut lines = Vec::new();
        let taken = read_lines(most, input, |line| {
            lines.push(line.map(|line| String::from_utf8(line).unwrap()));
            Ok(())
        });
        assert_eq!(taken, Ok(()));
        lines
    }

    /// A long line needs no more memory than a message, and does not affect the next.
    #[test]
    fn a_line_that_is_too_long() {
        for long in [9, 10, 100] {
            let text = format!("one\n{}\n12345678\nlast", "x".repeat(long));
            let input = BufReader::with_capacity(4, text.as_bytes());
            let expected = [Some("one"), None, Some("12345678"), Some("last")];
            assert_eq!(lines(9, input), expected.map(|it| it.map(str::to_owned)));
        }
    }

    /// Each read returns the next text.
    struct Terminal(std::vec::IntoIter<&'static str>);

    impl Read for Terminal {
        fn read(&mut self, mut buffer: &mut [u8]) -> std::io::Result<usize> {
            buffer.write(self.0.next().unwrap().as_bytes())
        }
    }

    #[test]
    fn the_input_is_not_read_after_its_end() {
        let terminal = Terminal(vec!["a\n\nb", ""].into_iter());
        let expected = ["a", "", "b"].map(|line| Some(line.to_owned()));
        assert_eq!(lines(9, BufReader::new(terminal)), expected);
    }
}
