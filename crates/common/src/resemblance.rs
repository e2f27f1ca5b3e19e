//! Finds names that look the same to a reader (`spec/access.md`, A4.3).

use unicode_normalization::UnicodeNormalization;

/// The folded form of a name. Names that resemble each other have the same folded form.
#[must_use]
pub fn fold(name: &str) -> String {
    let is_plain = name.bytes().all(|byte| matches!(byte, b' '..=b'~'));
    let upper = match is_plain {
        true => name.to_ascii_uppercase(),
        false => fold_unicode(name),
    };
    upper.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn fold_unicode(name: &str) -> String {
    let visible = name.chars().filter_map(|c| match is_gap(c) {
        true => Some(' '),
        false => (!is_invisible(c)).then_some(c),
    });
    let normalized: String = visible.nfkc().collect();
    // Neither conversion alone joins "ẞ", "ß" and "SS".
    normalized.to_lowercase().to_uppercase()
}

/// White space, the Hangul fillers and the empty Braille pattern.
fn is_gap(c: char) -> bool {
    c.is_whitespace() || "\u{115f}\u{1160}\u{2800}\u{3164}\u{ffa0}".contains(c)
}

/// Control characters, `Default_Ignorable_Code_Point` without the gaps, and U+FFF9 to U+FFFC.
fn is_invisible(c: char) -> bool {
    c.is_control()
        || matches!(
            u32::from(c),
            0xad | 0x34f
                | 0x61c
                | 0x17b4..=0x17b5
                | 0x180b..=0x180f
                | 0x200b..=0x200f
                | 0x202a..=0x202e
                | 0x2060..=0x206f
                | 0xfe00..=0xfe0f
                | 0xfeff
                | 0xfff0..=0xfffc
                | 0x1bca0..=0x1bca3
                | 0x1d173..=0x1d17a
                | 0xe0000..=0xe0fff
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A4.3
    #[test]
    fn look_alikes_have_the_folded_form_of_the_name() {
        for name in [
            " Zoë  M\t",
            "zoË m",
            "Zoe\u{308} M",
            "Zoe\u{34f}\u{308}\u{a0}M",
            "\u{ff3a}oë\u{3164}M\u{2800}",
            "Z\u{ad}o\u{200b}ë\u{fe0f} \u{2060} M\u{e0041}\u{7f}",
            "\u{1d5b9}oë\nM\u{202c}\u{fffc}",
        ] {
            assert_eq!(fold(name), "ZOË M", "{name:?}");
        }
        for name in ["ZOE M", "ZOËM", "Z\u{41e}Ë M", "猫 👍"] {
            assert_eq!(fold(name), name);
        }
        assert_eq!([" zoe  M ", "zoe\tm\x7f"].map(fold), ["ZOE M"; 2]);
        assert_eq!(["WEISS", "Weiß", "WEIẞ"].map(fold), ["WEISS"; 3]);
    }
}
