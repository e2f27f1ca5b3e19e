//! `examples/mles.toml` and `docs/configuration.md` are made from the table of settings.

use std::fmt::Write;
use std::path::Path;

use super::*;
use crate::config::kind::Kind;
use crate::config::options::wrap;
use crate::config::table::SECTIONS;

const EXAMPLE: &str = "examples/mles.toml";
const PAGE: &str = "docs/configuration.md";

/// Compares both files with the table, or writes them.
#[test]
fn are_what_the_table_makes() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    for (name, expected) in [(EXAMPLE, example()), (PAGE, page())] {
        let path = root.join(name);
        if std::env::var_os("WRITE_PAGES").is_some() {
            std::fs::write(&path, &expected).unwrap();
        }
        assert!(
            std::fs::read_to_string(&path).unwrap_or_default() == expected,
            "{name} differs from the settings: run WRITE_PAGES=1 cargo test -p mles-server pages"
        );
    }
}

fn example() -> String {
    let mut text = include_str!("pages/mles.toml").to_owned();
    for (section, settings) in SECTIONS {
        write!(text, "\n## {section}\n").unwrap();
        for setting in *settings {
            let mut help = setting.help.replace('`', "");
            for detail in details(setting) {
                let is_value = setting.example.is_empty() && detail.starts_with("Default: ");
                if !is_value {
                    let detail = detail.replace('`', "");
                    let detail = detail.replace("Repeatable", "Accepts an array");
                    write!(help, " {detail}.").unwrap();
                }
            }
            if !setting.example.is_empty() {
                help += " Example:";
            }
            let help = wrap(&help, 113).replace('\n', "\n# ");
            write!(text, "\n# {help}\n#{}\n", setting.line()).unwrap();
        }
    }
    text
}

fn page() -> String {
    let mut text = include_str!("pages/configuration.md").to_owned();
    for (section, settings) in SECTIONS {
        write!(text, "\n## {section}\n").unwrap();
        for setting in *settings {
            let value = match setting.kind == Kind::Switch {
                true => "[BOOL]",
                false => setting.kind.value_name(),
            };
            let key = setting.key;
            let short = setting.short.map(|short| format!("`-{short} {value}`, "));
            write!(
                text,
                "\n### {key}\n\n{}`--{key} {value}`, `{}`. {}.\n\n{}\n",
                short.unwrap_or_default(),
                setting.variable(),
                with_links(&details(setting).join(". ")),
                wrap(&with_links(setting.help), 100),
            )
            .unwrap();
        }
    }
    text
}

/// The details of a setting as sentences.
fn details(setting: &Setting) -> Vec<String> {
    let former = setting.former_key.map(|key| format!("former name: {key}"));
    let details = setting.details().into_iter().chain(former);
    let capital = |text: String| text[..1].to_uppercase() + &text[1..];
    details.map(capital).collect()
}

/// The text with links in place of keys in backticks.
fn with_links(text: &str) -> String {
    let parts = text.split('`').enumerate();
    let parts = parts.map(|(number, part)| match number % 2 {
        0 => part.to_owned(),
        _ => format!("[`{part}`](#{part})"),
    });
    parts.collect()
}

/// The lines of the example that set something, without the `#` in front.
fn lines(example: bool) -> String {
    let settings = table::all().filter(|setting| setting.example.is_empty() != example);
    settings.map(|setting| setting.line() + "\n").collect()
}

#[test]
fn the_example_changes_nothing() {
    let default = load("", &[]).unwrap();
    assert_eq!(load_text(&example()), default);
    assert_eq!(load_text(&lines(false)), default);
}

#[test]
fn all_of_the_example_can_be_read() {
    let lines = lines(true);
    // One does not go with a certificate, and the other not with keys.
    let (alone, lines): (Vec<_>, Vec<_>) = lines.lines().partition(|line| {
        line.starts_with("tls-self-signed") || line.starts_with("replica-invitation")
    });
    let config = load_text(&lines.join("\n"));
    assert_eq!(config.max_sessions, Some(10_000));
    assert!(!config.local_mode());
    assert_eq!(load_text(alone[0]).self_signed.len(), 2);
    let replica =
        "replica = true\npeer = 'a.example'\npeer-key-file = 'k'\nkeep = '1y'\nhistory-file = 'h'";
    load_text(&format!("{replica}\n{}", alone[1]));
}
