//! Converts what was written for settings, and gathers what is wrong with it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Display;
use std::path::PathBuf;
use std::time::Duration;

use mles_common::io::file::NamedFile;
use mles_common::io::text::{OWN_LINE, trimmed};

use super::document::Document;
use super::kind::Kind;
use super::layer::RawValue;
use super::options::Options;
use super::settings_text::SettingsText;
use super::table::{CONFIG, Setting};
use super::{Exit, table};
use crate::base::units;
use crate::base::variables::Env;

/// The settings that were given, and what was found out about them.
#[derive(Default)]
pub struct Check {
    /// By key.
    given: BTreeMap<&'static str, RawValue>,
    /// The name by which each setting was given, by key. It can be the former key.
    spellings: BTreeMap<&'static str, &'static str>,
    pub mistakes: Vec<String>,
    /// Only `--check-config` looks for them.
    pub(crate) warnings: Vec<String>,
    /// What `--check-config` shows in place of the default of the table, by key.
    pub(crate) values: BTreeMap<&'static str, String>,
    /// The value of `history-file` in the configuration file, even if another layer replaces it.
    pub(crate) written_history_file: Option<RawValue>,
    /// The configuration file.
    pub(super) written: SettingsText,
    /// Whether part of the configuration file could not be read. Then nothing is reported as missing.
    pub(crate) incomplete: bool,
}

impl Check {
    /// Takes each setting of the server from the first layer that has it.
    pub fn of_server(options: &Options, env: Env<'_>, omitted: &[&str]) -> Check {
        let mut check = Check::default();
        check.add(CONFIG.key, texts(options, CONFIG.key), env);
        let mut document = Document::default();
        match check.file(CONFIG.key).map(|file| Document::read(&file)) {
            Some(Ok(read)) => document = read,
            unread => {
                check.mistakes.extend(unread.and_then(Result::err));
                document.damaged = check.given(CONFIG.key).is_some();
            }
        }
        for setting in table::all() {
            let is_omitted = omitted.contains(&setting.key);
            check.add_layer(setting, |name| document.take(name).filter(|_| !is_omitted));
            if setting.key == "history-file" {
                check.written_history_file = check.given(setting.key).cloned();
            }
            check.add_layer(setting, |name| RawValue::of_variable(setting, name, env));
            check.add_layer(setting, |name| {
                RawValue::of_option(name, texts(options, name))
            });
        }
        check.written = SettingsText(std::mem::take(&mut document.text));
        check.incomplete = document.damaged;
        check.mistakes.extend(document.mistakes());
        check
    }

    /// Replaces a setting's value if `find` has one. A layer may use only one of the setting's names.
    fn add_layer(&mut self, setting: &Setting, mut find: impl FnMut(&str) -> Option<RawValue>) {
        let mut places = Vec::new();
        for name in setting.names() {
            if let Some(raw) = find(name) {
                self.given.insert(setting.key, raw);
                self.spellings.insert(setting.key, name);
                places.push(self.name(setting.key));
            }
        }
        if let [new, former] = &places[..] {
            self.mistakes.push(format!(
                "{new} and {former} are the same setting: keep one of them"
            ));
        }
    }

    /// Takes a setting that no file can contain from its option, or else from its variable.
    pub fn add(&mut self, key: &'static str, texts: Vec<OsString>, env: Env<'_>) {
        let raw = RawValue::of_option(key, texts)
            .or_else(|| RawValue::of_variable(table::get(key), key, env));
        self.given.extend(raw.map(|raw| (key, raw)));
    }

    /// Fails with one line for each mistake.
    pub fn result(&self) -> Result<(), Exit> {
        match self.mistakes.is_empty() {
            true => Ok(()),
            false => Err(Exit::mistakes(&self.mistakes)),
        }
    }

    /// What was written for this setting.
    pub(crate) fn given(&self, key: &str) -> Option<&RawValue> {
        self.given.get(key)
    }

    pub(crate) fn is_default(&self, key: &str) -> bool {
        self.origin(key) == DEFAULT
    }

    /// Where this setting was written: `--limit`, `MLES_LIMIT`, `/etc/mles.toml:3`, `default`.
    pub(crate) fn origin(&self, key: &str) -> &str {
        self.given(key).map_or(DEFAULT, |raw| &raw.origin)
    }

    /// What a line about this setting begins with: `--limit`, `MLES_LIMIT`, `/etc/mles.toml:3: limit`.
    pub(crate) fn name(&self, key: &str) -> String {
        match self.origin(key) {
            DEFAULT => format!("{key} ({DEFAULT})"),
            origin if origin.starts_with("--") || origin.starts_with("MLES_") => origin.to_owned(),
            origin => format!("{origin}: {}", self.spelling(key)),
        }
    }

    /// The key of a setting, or its former key if the user has written that.
    pub(crate) fn spelling<'k>(&self, key: &'k str) -> &'k str {
        self.spellings.get(key).copied().unwrap_or(key)
    }

    /// Reports a mistake in this setting.
    pub(crate) fn refuse(&mut self, key: &str, what: impl Display) {
        self.mistakes.push(format!("{}: {what}", self.name(key)));
    }

    /// Reports a setting that is given without `other`. `what` completes "… needs".
    pub(crate) fn needs(&mut self, key: &str, other: &str, what: &str) {
        if self.given(other).is_none() && !self.incomplete {
            self.lacks(key, what);
        }
    }

    /// Reports a setting that cannot work, if it is given. `what` completes "… needs".
    pub(crate) fn lacks(&mut self, key: &str, what: &str) {
        if self.given(key).is_some() {
            let mistake = format!("{} needs {what}", self.name(key));
            self.mistakes.push(mistake);
        }
    }

    /// Reports two settings of which only one can apply.
    pub(crate) fn exclude(&mut self, one: &str, other: &str) {
        let (one, other) = (self.name(one), self.name(other));
        let mistake = format!("{one} and {other} are both given: keep one of them");
        self.mistakes.push(mistake);
    }

    /// Gives a setting another default than the table.
    pub(crate) fn set_default(&mut self, key: &'static str, value: String) {
        let raw = RawValue::untyped(vec![value.into()], DEFAULT.to_owned());
        self.given.entry(key).or_insert(raw);
    }

    /// Records the origin of a secret, without the secret itself.
    pub(crate) fn add_secret(&mut self, key: &'static str, origin: &str) {
        let raw = RawValue::untyped(Vec::new(), origin.to_owned());
        self.given.insert(key, raw);
    }

    /// Converts the value of a setting. `None` if it is not given, or wrong, which is reported.
    pub(crate) fn read<T>(
        &mut self,
        key: &'static str,
        convert: impl FnOnce(&RawValue) -> Result<T, Vec<String>>,
        show: impl FnOnce(&T) -> String,
    ) -> Option<T> {
        let setting = table::get(key);
        let raw = self.given.get(key)?.clone();
        let value = if setting.kind.accepts(raw.kind) {
            convert(&raw)
        } else {
            let (found, noun, line) = (raw.kind.name(), setting.kind.noun(), setting.line());
            Err(vec![format!(
                "{found} is not {noun}: give one, such as {line}"
            )])
        };
        let shown = value.as_ref().map_or_else(|_| WRONG.to_owned(), show);
        self.values.insert(key, shown);
        let has_comment = |text: &OsString| text.to_string_lossy().contains(" # ");
        match &value {
            Ok(_) => {}
            Err(_) if raw.texts.iter().any(has_comment) => self.refuse(key, OWN_LINE),
            Err(mistakes) => mistakes.iter().for_each(|what| self.refuse(key, what)),
        }
        value.ok()
    }

    /// Converts a single text.
    pub(crate) fn text<T>(
        &mut self,
        key: &'static str,
        parse: impl FnOnce(&str) -> Result<T, String>,
        show: impl FnOnce(&T) -> String,
    ) -> Option<T> {
        let convert = |raw: &RawValue| {
            let text = raw.texts.last().and_then(|text| text.to_str());
            let value = match text {
                Some(text) => parse(trimmed(text)),
                None => Err("not valid UTF-8: give text".to_owned()),
            };
            value.map_err(|mistake| vec![mistake])
        };
        self.read(key, convert, show)
    }

    /// Converts each text of a list, which commas can separate.
    pub(crate) fn list<T>(
        &mut self,
        key: &'static str,
        mut parse: impl FnMut(&str) -> Result<T, String>,
        show: impl Fn(&T) -> String,
    ) -> Vec<T> {
        let parse = |text: &str| parse(text).map_err(|mistake| about_item(mistake, text));
        self.split(key, RawValue::parts, parse, show)
    }

    /// Converts each text of a list, which `parts` separates.
    pub(crate) fn split<T>(
        &mut self,
        key: &'static str,
        parts: impl Fn(&RawValue) -> Vec<String>,
        mut parse: impl FnMut(&str) -> Result<T, String>,
        show: impl Fn(&T) -> String,
    ) -> Vec<T> {
        let most = table::get(key).kind.most();
        let convert = |raw: &RawValue| {
            let (mut values, mut mistakes) = (Vec::new(), Vec::new());
            let parts = parts(raw);
            if parts.is_empty() {
                mistakes.push(EMPTY.to_owned());
            }
            for part in parts {
                match parse(&part) {
                    Ok(value) => values.push(value),
                    Err(mistake) => mistakes.push(mistake),
                }
            }
            if values.len() > most {
                let count = values.len();
                mistakes.push(format!("{count} are too many: give at most {most}"));
            }
            match mistakes.is_empty() {
                true => Ok(values),
                false => Err(mistakes),
            }
        };
        let show = |values: &Vec<T>| joined(values, show);
        self.read(key, convert, show).unwrap_or_default()
    }

    /// The number of this setting, which has one by default.
    pub(crate) fn number<T: TryFrom<u64>>(&mut self, key: &'static str) -> T {
        self.optional_number(key)
            .expect("the default is a number in range")
    }

    /// The number of this setting; a duration is in milliseconds.
    pub fn optional_number<T: TryFrom<u64>>(&mut self, key: &'static str) -> Option<T> {
        let setting = table::get(key);
        let Kind::Number(unit, range) = &setting.kind else {
            return None;
        };
        let parse = |text: &str| unit.parse(text, range);
        let number = self.text(key, parse, |number| unit.show(*number));
        T::try_from(number.or_else(|| setting.default_number())?).ok()
    }

    pub(crate) fn duration(&mut self, key: &'static str) -> Duration {
        Duration::from_millis(self.number(key))
    }

    pub(crate) fn switch(&mut self, key: &'static str) -> bool {
        let parse = |text: &str| {
            let wrong = || format!("'{text}' is neither true nor false: give one of them");
            units::boolean(text).ok_or_else(wrong)
        };
        self.text(key, parse, bool::to_string).unwrap_or_default()
    }

    /// The path of a directory, or of a file that need not exist.
    pub(crate) fn path(&mut self, key: &'static str) -> Option<PathBuf> {
        self.file(key).map(|file| file.path)
    }

    pub(crate) fn file(&mut self, key: &'static str) -> Option<NamedFile> {
        self.files(key).pop()
    }

    /// The files of this setting; none if a name is wrong.
    pub(crate) fn files(&mut self, key: &'static str) -> Vec<NamedFile> {
        let several = table::get(key).kind.most() > 1;
        let name = self.name(key);
        let convert = |raw: &RawValue| {
            let paths = raw.paths(several).map_err(|mistake| vec![mistake])?;
            let files = paths.into_iter().map(|path| NamedFile::new(&name, path));
            Ok(files.collect())
        };
        let show = |files: &Vec<NamedFile>| joined(files, |file| file.path.display().to_string());
        self.read(key, convert, show).unwrap_or_default()
    }
}

/// The mistake in a list without values.
pub(crate) const EMPTY: &str = "the value is empty: give one, or leave the setting out";

/// Values with commas between them.
pub(crate) fn joined<T>(values: &[T], show: impl Fn(&T) -> String) -> String {
    values.iter().map(show).collect::<Vec<_>>().join(", ")
}

/// The mistake in one of several texts, which may be several itself.
pub(crate) fn about_item(mistake: String, text: &str) -> String {
    match text.contains([' ', ';', '|']) {
        true => format!("{mistake}; separate several with commas"),
        false => mistake,
    }
}

/// The origin of a default.
pub(crate) const DEFAULT: &str = "default";

/// The value of a setting with a mistake.
pub(crate) const WRONG: &str = "?";

/// The values of an option, as they were written.
fn texts(options: &Options, option: &str) -> Vec<OsString> {
    let given = options.iter().filter(|(name, _)| *name == option);
    given.map(|(_, text)| text.clone()).collect()
}
