//! A configuration file, and the settings that `mles setup` wants to append to it.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use mles_common::io::file::NamedFile;
use mles_server::base::locked_file::READ_MAX;
use mles_server::base::text_file;
use mles_server::base::units::show_size;
use mles_server::base::variables::Env;
use mles_server::config::check::Check;
use mles_server::config::document::Document;
use mles_server::config::exit::Exit;
use mles_server::config::kind::Kind;
use mles_server::config::table;
use mles_server::settings::{Settings, memory};

use crate::shared::Failure;
use crate::shared::changes::Changes;
use crate::shared::installation::Launcher;

const HEADING: &str = "# Settings of the Mles server. mles --help lists all settings, and mles restart applies changes.\n";

pub(crate) struct Draft<'a> {
    pub(crate) path: PathBuf,
    pub(crate) before: Vec<u8>,
    /// The content to which the settings are appended.
    kept: String,
    written: Document,
    /// The settings that have become comments.
    retired: Vec<&'static str>,
    added: Vec<Addition>,
    env: Env<'a>,
}

struct Addition {
    key: &'static str,
    values: Vec<String>,
    comment: &'static str,
}

impl<'a> Draft<'a> {
    pub(crate) fn read(path: &Path, env: Env<'a>) -> Result<Self, Exit> {
        if path.exists() && !path.is_file() {
            return Err(Exit::mistake(format!(
                "--config: '{}' is not a file: give a name such as mles.toml",
                path.display()
            )));
        }
        let before = match path.exists() {
            true => NamedFile::new("--config", path)
                .read(READ_MAX)
                .map_err(Exit::mistake)?,
            false => Vec::new(),
        };
        Ok(Self {
            path: path.to_owned(),
            written: Document::parse(&before, path),
            kept: text_file::decode(&before),
            before,
            retired: Vec::new(),
            added: Vec::new(),
            env,
        })
    }

    /// Whether the operator has set this, in the file or in a variable.
    pub(crate) fn is_given(&self, key: &str) -> bool {
        self.written.contains(key)
            || (self.env)(&table::get(key).variable()).is_some_and(|value| !value.is_empty())
    }

    /// Turns a setting into a comment. Fails if the setting has several lines, or comes from a variable.
    pub(crate) fn comment_out(&mut self, key: &'static str) -> Option<()> {
        self.retired.push(key);
        self.kept = text_file::map_lines(&self.kept, |line| {
            Document::parse(line.as_bytes(), &self.path)
                .contains(key)
                .then(|| format!("# {line}"))
        });
        self.written = Document::parse(self.kept.as_bytes(), &self.path);
        (!self.written.damaged && !self.is_given(key)).then_some(())
    }

    /// Appends a setting, unless the file has it.
    pub(crate) fn add(&mut self, key: &'static str, value: impl ToString, comment: &'static str) {
        if !self.written.contains(key) {
            self.added.push(Addition {
                key,
                values: vec![value.to_string()],
                comment,
            });
        }
    }

    /// Appends a setting, and turns its previous line into a comment.
    pub(crate) fn set(
        &mut self,
        key: &'static str,
        values: &[impl ToString],
        comment: &'static str,
    ) -> Result<(), Exit> {
        self.comment_out(key).ok_or_else(|| {
            Exit::mistake(format!(
                "the setting {key} can't be replaced: remove it from '{}' or the environment",
                self.path.display()
            ))
        })?;
        let values = values.iter().map(ToString::to_string).collect();
        self.added.retain(|addition| addition.key != key);
        self.added.push(Addition {
            key,
            values,
            comment,
        });
        Ok(())
    }

    pub(crate) fn add_features(&mut self, installation: Launcher) -> Result<(), Exit> {
        let config = self.settings()?;
        // Even a key file from MLES_KEYS is written, so that the server is closed without that variable.
        let keys = config
            .keys
            .as_ref()
            .and_then(|file| std::path::absolute(&file.path).ok());
        self.add(
            "keys",
            keys.unwrap_or_else(|| "keys".into()).display(),
            "Admit only the keys in this file. mles invite adds a key.",
        );
        self.add(
            "private-channels",
            100,
            "Let each user pair devices, and create this many private channels.",
        );
        self.add(
            "send-rate",
            "120/m,256MiB/h",
            "Slow down a key that sends more than this, such as a looping script.",
        );
        self.add(
            "problem-channel",
            "server",
            "Publish lasting problems, such as a failed backup, as alerts on this channel.",
        );
        self.add_memory();
        if cfg!(feature = "history") && config.history.limit > 0 && config.history.channel_bytes > 0
        {
            self.add("keep", "forever", "Keep messages until you delete them. A key that may read a channel can also read its older messages.");
            self.add_history_file(installation, &config);
        }
        Ok(())
    }

    pub(crate) fn add_memory(&mut self) {
        // On an existing server, a limit could shrink the history, or refuse messages that clients rely on.
        if self.before.is_empty() && !self.is_given("memory") {
            self.add("memory", show_size(memory::for_new_server()), "Use at most this much memory. The largest message and the number of sessions follow from it.");
            // Variables may ask for more.
            if self.settings().is_err() {
                self.added.pop();
            }
        }
    }

    pub(crate) fn add_history_file(&mut self, installation: Launcher, config: &Settings) {
        // An existing server may already have its history in the data directory.
        if installation == Launcher::Manual
            && self.before.is_empty()
            && config.history.file.is_none()
        {
            self.add(
                "history-file",
                "history.db",
                "The database that stores the messages.",
            );
        }
    }

    /// The settings of a server that reads the new file.
    pub(crate) fn settings(&self) -> Result<Settings, Exit> {
        let file = (!self.before.is_empty()).then(|| ("config", self.path.clone().into()));
        let mut options = Vec::from_iter(file);
        for Addition { key, values, .. } in &self.added {
            let is_file = table::get(key).kind == Kind::File(1);
            options.extend(values.iter().map(|value| match is_file {
                true => (*key, self.path.with_file_name(value).into()),
                false => (*key, OsString::from(value)),
            }));
        }
        let env = |name: &str| (self.env)(name).filter(|_| name != "MLES_CONFIG");
        let mut check = Check::of_server(&options, &env, &self.retired);
        let settings = Settings::for_start(&mut check, &env);
        check.result().map(|()| settings)
    }

    pub(crate) fn added_keys(&self) -> Vec<&'static str> {
        self.added.iter().map(|addition| addition.key).collect()
    }

    pub(crate) fn write(&self, changes: &mut Changes) -> Result<(), Failure> {
        let content = self.content()?;
        changes.edit(&self.path, |found| {
            (found == self.before).then_some(content).ok_or_else(|| {
                format!(
                    "another program has just changed '{}': run this command again",
                    self.path.display()
                )
            })
        })?;
        Ok(())
    }

    /// The bytes of the new file.
    pub(crate) fn content(&self) -> Result<Vec<u8>, Exit> {
        let mut lines = String::from(if self.before.is_empty() { HEADING } else { "" });
        for Addition {
            key,
            values,
            comment,
        } in &self.added
        {
            // TOML reads the strings and arrays of JSON.
            let value = match &values[..] {
                [value] if value == "true" || value.parse::<u16>().is_ok() => value.clone(),
                [value] => serde_json::json!(value).to_string(),
                values => serde_json::json!(values).to_string(),
            };
            lines += &format!("\n# {comment}\n{key} = {value}\n");
        }
        let content = text_file::append(&self.kept, &lines);
        let read = Document::parse(&content, &self.path);
        match !read.damaged
            && self
                .added
                .iter()
                .all(|addition| read.contains(addition.key))
        {
            true => Ok(content),
            false => Err(Exit::mistake(format!(
                "settings can't be added to '{}': save it in UTF-8, with a line feed after each line",
                self.path.display()
            ))),
        }
    }
}
