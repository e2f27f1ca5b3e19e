//! Shows a link as a QR code, for a phone's camera.

use std::io::{self, IsTerminal, Write};
use std::sync::OnceLock;

use mles_common::client::link::Link;

use super::terminal::say;

/// Draws a text as a QR code, unless it is too long. The program sets this, so that the library needs no encoder.
pub static ENCODER: OnceLock<fn(&str) -> Option<String>> = OnceLock::new();

/// Scanners expect dark on light, whatever the terminal's theme is.
const BLACK_ON_WHITE: &str = "\x1b[38;5;16;48;5;231m";

/// Shows nothing if any output is redirected, because the code reveals the key.
pub(crate) fn show(link: &Link) {
    let is_dumb = std::env::var_os("TERM").is_some_and(|name| name == "dumb");
    if is_dumb || !io::stdout().is_terminal() || !io::stderr().is_terminal() {
        return;
    }
    let Some(picture) = ENCODER.get().and_then(|encode| encode(&link.reveal())) else {
        return say("The link is too long for a QR code.");
    };
    let width = picture.chars().take_while(|c| *c != '\n').count();
    // A terminal of unknown size reports 0.
    let columns = rustix::termios::tcgetwinsize(io::stderr()).map_or(0, |size| size.ws_col);
    if (1..width).contains(&usize::from(columns)) {
        return say(&format!(
            "The QR code requires {width} columns: widen the terminal, and use mles invite --show."
        ));
    }
    for line in picture.lines() {
        let _ = writeln!(io::stderr(), "{BLACK_ON_WHITE}{line}\x1b[0m");
    }
}
