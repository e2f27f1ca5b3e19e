//! The layers of settings: options, then variables, then the configuration file. The first one that has a setting wins.

use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use mles_common::io::{file, text};

use super::kind::ValueKind;
use super::table::Setting;
use super::{service_links, table};
use crate::base::variables::Env;

/// The value of a setting as it was written, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RawValue {
    /// More than one only for a repeated option and an array.
    pub(crate) texts: Vec<OsString>,
    /// Where it was written: `--limit`, `MLES_LIMIT`, `/etc/mles.toml:3`.
    pub(crate) origin: String,
    pub(crate) kind: ValueKind,
    /// The directory of a relative file name; empty for the working directory.
    pub(crate) directory: PathBuf,
}

impl RawValue {
    /// The value of an option, which has one text for each time that it was given.
    pub(super) fn of_option(name: &str, texts: Vec<OsString>) -> Option<RawValue> {
        (!texts.is_empty()).then(|| RawValue::untyped(texts, format!("--{name}")))
    }

    /// The value of the variable for one name of a setting. An empty variable counts as not set, and so does one with
    /// the address of a service.
    pub(super) fn of_variable(setting: &Setting, name: &str, env: Env<'_>) -> Option<RawValue> {
        let name = table::variable(name);
        let text = env(&name).filter(|text| !service_links::is_address(&name, text));
        let text = unquoted(text?)?;
        // Such as `${A},${B}` without A and B.
        let is_empty = setting.kind.most() > 1 && items(&text).next().is_none();
        (!is_empty).then(|| RawValue::untyped(vec![text], name))
    }

    pub(crate) fn untyped(texts: Vec<OsString>, origin: String) -> RawValue {
        RawValue {
            texts,
            origin,
            kind: ValueKind::Untyped,
            directory: PathBuf::new(),
        }
    }

    /// The values of a list, separated by commas or line ends: no value has one itself.
    pub(crate) fn parts(&self) -> Vec<String> {
        let items = self.texts.iter().flat_map(|text| items(text));
        let texts = items.map(|item| text::trimmed(&item.to_string_lossy()).to_owned());
        texts.filter(|text| !text.is_empty()).collect()
    }

    /// The values of a list that have commas themselves.
    pub(crate) fn lines(&self) -> Vec<String> {
        let texts = self.texts.iter().map(|text| text.to_string_lossy());
        texts
            .flat_map(|text| text.lines().map(str::to_owned).collect::<Vec<_>>())
            .collect()
    }

    /// The paths of files. A variable can have several, as a list.
    ///
    /// # Errors
    /// A path is empty, or mistyped, also if the server would make the file.
    pub(crate) fn paths(&self, several: bool) -> Result<Vec<PathBuf>, String> {
        let is_variable = self.kind == ValueKind::Untyped && self.origin.starts_with("MLES_");
        let texts = self.texts.iter();
        let names: Vec<OsString> = match several && is_variable {
            true => texts.flat_map(|text| items(text)).collect(),
            false => texts.cloned().collect(),
        };
        let path = |name: OsString| {
            if name.is_empty() {
                return Err(EMPTY_NAME.to_owned());
            }
            let path = self.directory.join(&name);
            match file::mistyped(&path).filter(|_| !path.exists()) {
                Some(hint) => Err(format!("'{}': {hint}", name.display())),
                None => Ok(path),
            }
        };
        names.into_iter().map(path).collect()
    }

    /// How to name a file for another setting at the same place.
    pub(crate) fn file_beside(&self, key: &str) -> String {
        match self.kind == ValueKind::Untyped {
            true => format!("--{key} FILE"),
            false => format!("{key} = \"FILE\""),
        }
    }
}

const EMPTY_NAME: &str = "the file's name is empty: give one, or leave the setting out";

/// The values of a list, without empty ones.
fn items(text: &OsStr) -> impl Iterator<Item = OsString> {
    let items = text.as_bytes().split(|byte| b",\n".contains(byte));
    items.filter_map(|item| unquoted(OsStr::from_bytes(item).to_owned()))
}

/// The text of a variable without white space and quotes around it, which `docker run --env-file` keeps; `None` if
/// nothing is left.
fn unquoted(text: OsString) -> Option<OsString> {
    let bytes = text.as_bytes().trim_ascii();
    let inner = |quote: &u8| {
        let inner = bytes.strip_prefix(&[*quote])?.strip_suffix(&[*quote])?;
        (!inner.contains(quote)).then_some(inner)
    };
    let bytes = b"\"'".iter().find_map(inner).unwrap_or(bytes);
    (!bytes.is_empty()).then(|| OsStr::from_bytes(bytes).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_from_files_that_no_shell_has_read() {
        for (text, expected) in [
            ("\"8077\"", Some("8077")),
            ("'8077'\r", Some("8077")),
            (" 8077 ", Some("8077")),
            ("\"a\",\"b\"", Some("\"a\",\"b\"")),
            ("\"8077", Some("\"8077")),
            ("", None),
            (" ", None),
            ("\"\"", None),
        ] {
            assert_eq!(unquoted(text.into()), expected.map(Into::into), "{text}");
        }
    }
}
