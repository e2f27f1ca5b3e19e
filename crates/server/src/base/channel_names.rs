//! Names of channels in lists, where no two look the same.

use unicode_normalization::is_nfc;

/// Writes characters that print nothing as codes. In a name with decomposed letters, all that are not ASCII are codes.
#[must_use]
pub fn spell(name: &str) -> String {
    let is_composed = is_nfc(name);
    let mut spelled = String::with_capacity(name.len());
    for (at, c) in name.char_indices() {
        let is_shown = match c {
            '\\' => false, // It begins a code.
            ' ' => at > 0 && at + 1 < name.len(),
            _ if c.is_ascii() => !c.is_control(),
            _ => is_composed && is_visible(c),
        };
        match is_shown {
            true => spelled.push(c),
            false => spelled.extend(c.escape_unicode()),
        }
    }
    spelled
}

/// Whether a character outside ASCII prints something.
pub fn is_visible(c: char) -> bool {
    // The library keeps these, because some letters need them.
    let is_selector = matches!(c, '\u{34f}' | '\u{180b}'..='\u{180f}' | '\u{fe00}'..='\u{fe0f}' | '\u{e0100}'..='\u{e01ef}');
    let is_blank = matches!(
        c,
        '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}' | '\u{2800}' | '\u{3164}' | '\u{ffa0}'
    );
    // After a letter, it escapes only what is not printable.
    let escaped = ['a', c].iter().collect::<String>().escape_debug().count() > 2;
    !(is_selector || is_blank || escaped)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_look_the_same_differ() {
        for (name, spelled) in [
            ("lobby", "lobby"),
            ("two words, \"it's\"", "two words, \"it's\""),
            ("größer 日本 हिन्दी 👍", "größer 日本 हिन्दी 👍"),
            ("lobby\r", "lobby\\u{d}"),
            ("lobby\\u{d}", "lobby\\u{5c}u{d}"),
            (" lobby ", "\\u{20}lobby\\u{20}"),
            ("lob\u{200b}by\u{a0}", "lob\\u{200b}by\\u{a0}"),
            ("\u{2764}\u{fe0f}", "\u{2764}\\u{fe0f}"),
            ("\u{3164}", "\\u{3164}"),
            ("caf\u{e9}", "caf\u{e9}"),
            ("cafe\u{301}", "cafe\\u{301}"),
            // The sign of a unit in place of a letter.
            ("\u{212a}", "\\u{212a}"),
        ] {
            assert_eq!(spell(name), spelled);
        }
    }
}
