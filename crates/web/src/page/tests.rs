//! `strip` works on lines. Here a lexer that knows strings, templates and regular expressions checks its result.

use super::strip;

/// The length of the string, template or regular expression at the start of `code`.
fn literal_length(code: &[u8]) -> usize {
    let (quote, mut at, mut is_in_class) = (code[0], 1, false);
    loop {
        match &code[at..] {
            [] => return at,
            [b'\\', _, ..] => at += 1,
            [b'[', ..] if quote == b'/' => is_in_class = true,
            [b']', ..] => is_in_class = false,
            [b'$', b'{', rest @ ..] if quote == b'`' => at += 2 + lex(rest, "js").1,
            [end, ..] if *end == quote && !is_in_class => return at + 1,
            _ => {}
        }
        at += 1;
    }
}

/// The tokens with their line numbers, and the length of the code up to the first `}` that closes nothing.
fn lex<'c>(code: &'c [u8], kind: &str) -> (Vec<(usize, &'c [u8])>, usize) {
    let is_word = |byte: &u8| byte.is_ascii_alphanumeric() || b"_$".contains(byte);
    let mut tokens: Vec<(usize, &[u8])> = Vec::new();
    let (mut at, mut line, mut depth) = (0, 1, 0);
    while let rest @ [first, ..] = &code[at..] {
        let until = |end: &[u8]| {
            let found = rest.windows(end.len()).position(|it| it == end);
            found.map_or(rest.len(), |found| found + end.len())
        };
        let follows_value = tokens.last().is_some_and(|(_, last)| {
            *last != b"return" && (is_word(&last[0]) || b")]".contains(&last[0]))
        });
        let (length, is_token) = match (kind, rest) {
            _ if first.is_ascii_whitespace() => (1, false),
            ("html", [b'<', b'!', b'-', b'-', ..]) => (until(b"-->"), false),
            ("js" | "css", [b'/', b'*', ..]) => (until(b"*/"), false),
            ("js", [b'/', b'/', ..]) => (until(b"\n"), false),
            ("js", [b'/', ..]) if !follows_value => (literal_length(rest), true),
            (_, [b'"', ..]) | ("js" | "css", [b'\'' | b'`', ..]) => (literal_length(rest), true),
            (_, [b'}', ..]) if depth == 0 => break,
            _ => (
                rest.iter().take_while(|it| is_word(it)).count().max(1),
                true,
            ),
        };
        depth += i32::from(*first == b'{') - i32::from(*first == b'}');
        tokens.extend(is_token.then_some((line, &rest[..length])));
        line += rest[..length].split(|byte| *byte == b'\n').count() - 1;
        at += length;
    }
    (tokens, at)
}

/// The first line whose tokens `strip` changes.
fn damaged_line(source: &str, kind: &str) -> Option<usize> {
    let stripped = strip(source, kind == "js");
    let (before, length) = lex(source.as_bytes(), kind);
    assert_eq!(length, source.len(), "the lexer has read everything");
    let (after, _) = lex(stripped.as_bytes(), kind);
    let at = (0..before.len().max(after.len())).find(|at| before.get(*at) != after.get(*at))?;
    before.get(at).or(after.get(at)).map(|(line, _)| *line)
}

#[test]
fn the_files_of_the_page_lose_only_comments_and_white_space() {
    let mut count = 0;
    for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../page")).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        let (_, kind @ ("js" | "css" | "html" | "svg" | "json")) = name.split_once('.').unwrap()
        else {
            continue;
        };
        let source = std::fs::read_to_string(&path).unwrap();
        assert_eq!(damaged_line(&source, kind), None, "{name}");
        assert!(!source.contains("<pre"), "{name} needs its indentation");
        count += 1;
    }
    assert!(count > 20);
}

#[test]
fn damage_is_found() {
    for (source, kind) in [
        ("a = `one\n  two`;", "js"),
        ("a = `${`\n// b\n`}`;", "js"),
        ("a = 'b // c';", "js"),
        ("a = /[/] // /;", "js"),
        ("/* a */ b();", "js"),
        ("a { /* b */ color: red; }", "css"),
        ("<!-- a --><p>", "html"),
    ] {
        assert_eq!(damaged_line(source, kind), Some(1), "{source}");
    }
}

#[test]
fn the_licence_and_the_line_numbers_stay() {
    let licence = "// SPDX-License-Identifier: MPL-2.0";
    let source = format!("{licence}\n// a\n/**\n * b\n */\n  c('https://d'); // e\n");
    let expected = format!("{licence}\n\n\n\n\nc('https://d');\n");
    assert_eq!(strip(&source, true), expected);
    assert_eq!(strip("/* a */\n  b: 1; /* c */\n", false), "\nb: 1;\n");
}
