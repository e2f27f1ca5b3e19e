//! Reads `mles.service` and its drop-in files (systemd.unit(5)), even if systemd is not running.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// A file in a later directory replaces the file of the same name in an earlier one.
const DIRECTORIES: [&str; 5] = ["lib", "usr/lib", "usr/local/lib", "run", "etc"];

/// The values of each setting, in the order of their lines.
pub struct Unit(BTreeMap<String, Vec<String>>);

impl Unit {
    /// Returns `None` if the service is not installed below `root`.
    pub fn read(root: &Path) -> Option<Self> {
        let directories = DIRECTORIES.map(|directory| root.join(directory).join("systemd/system"));
        let main = directories
            .iter()
            .map(|directory| directory.join("mles.service"))
            .rfind(|path| path.exists())?;
        let folders = directories
            .iter()
            .flat_map(|directory| fs::read_dir(directory.join("mles.service.d")));
        let mut drop_ins = BTreeMap::new();
        drop_ins.extend(
            folders
                .flatten()
                .flatten()
                .map(|file| (file.file_name(), file.path())),
        );
        drop_ins.retain(|name, _| name.as_encoded_bytes().ends_with(b".conf"));
        let mut settings = BTreeMap::<_, Vec<_>>::new();
        for content in [main]
            .into_iter()
            .chain(drop_ins.into_values())
            .flat_map(fs::read)
        {
            for (key, value) in assignments(&content, "[Service]") {
                let values = settings.entry(key).or_default();
                if value.is_empty() {
                    values.clear();
                }
                values.extend(split(&expand(&value)));
            }
        }
        Some(Self(settings))
    }

    pub fn words(&self, key: &str) -> Vec<String> {
        self.0.get(key).cloned().unwrap_or_default()
    }

    /// The environment of the service.
    pub fn variables(&self) -> Result<BTreeMap<String, String>, String> {
        let mut variables = BTreeMap::new();
        for word in self.words("Environment") {
            variables.extend(
                word.split_once('=')
                    .map(|(name, value)| (name.into(), value.into())),
            );
        }
        for file in self.words("EnvironmentFile") {
            let content = match file.strip_prefix('-') {
                Some(optional) => fs::read(optional).unwrap_or_default(),
                None => fs::read(&file).map_err(|error| format!("can't read '{file}': {error}"))?,
            };
            for (name, value) in assignments(&content, "") {
                variables.insert(name, split(&value).join(" "));
            }
        }
        Ok(variables)
    }

    /// The setting because of which the service can't see an existing file.
    pub fn setting_that_hides(&self, path: &Path) -> Option<&'static str> {
        let path = path.canonicalize().ok().filter(|_| path.is_absolute())?;
        let hidden = [
            ("ProtectHome", ["/home", "/root"]),
            ("PrivateTmp", ["/tmp", "/var/tmp"]),
        ];
        hidden.into_iter().find_map(|(key, directories)| {
            let is_on = crate::base::units::boolean(&self.words(key).pop()?)?;
            (is_on
                && directories
                    .iter()
                    .any(|directory| path.starts_with(directory)))
            .then_some(key)
        })
    }
}

/// The lines `KEY=VALUE` of one section.
fn assignments(content: &[u8], wanted: &str) -> Vec<(String, String)> {
    let text = String::from_utf8_lossy(content);
    let lines = text
        .lines()
        .map(str::trim)
        .filter(|line| !line.starts_with(['#', ';']));
    let text = Vec::from_iter(lines).join("\n").replace("\\\n", " ");
    let mut section = "";
    let mut found = Vec::new();
    for line in text.lines() {
        if line.starts_with('[') {
            section = line;
        } else if let Some((key, value)) = line.split_once('=').filter(|_| section == wanted) {
            found.push((key.trim().to_owned(), value.trim().to_owned()));
        }
    }
    found
}

/// Replaces the specifiers of directories.
fn expand(value: &str) -> String {
    let specifiers = [
        ("%S", "/var/lib"),
        ("%t", "/run"),
        ("%E", "/etc"),
        ("%C", "/var/cache"),
    ];
    let replace = |part: &str| {
        specifiers
            .iter()
            .fold(part.to_owned(), |text, (from, to)| text.replace(from, to))
    };
    Vec::from_iter(value.split("%%").map(replace)).join("%")
}

/// Splits at white space outside quotes, and removes the quotes.
fn split(value: &str) -> Vec<String> {
    let mut quote = None;
    let mut text = String::new();
    let mut chars = value.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' => text.extend(chars.next()),
            '"' | '\'' if quote.is_none() => quote = Some(c),
            _ if quote == Some(c) => quote = None,
            ' ' | '\t' if quote.is_none() => text.push('\n'),
            _ => text.push(c),
        }
    }
    text.lines()
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_dir::TestDir;

    #[test]
    fn drop_ins_change_the_packaged_service() {
        let root = TestDir::new();
        assert!(Unit::read(root.path()).is_none());
        let file = root.file("variables", "# MLES_PORT=1\nMLES_LIMIT='5'\n");
        let edited = format!(
            "User=outside\n[Service]\nEnvironmentFile={}\nEnvironmentFile=-/missing\nExecStart=\nExecStart=/bin/mles --cors\n\
             Environment=MLES_THREADS=4 MLES_LIMIT=6 \\\n  \"MLES_KEY=a 100%%S\" MLES_HISTORY_FILE=\n",
            file.display()
        );
        for (directory, name, text) in [
            (
                "lib",
                "mles.service",
                include_str!("../../../../../packaging/mles.service"),
            ),
            (
                "lib",
                "mles.service.d/override.conf",
                "[Service]\nUser=replaced",
            ),
            (
                "etc",
                "mles.service.d/override.conf~",
                "[Service]\nUser=ignored",
            ),
            ("etc", "mles.service.d/override.conf", &edited),
        ] {
            let directory = root.path().join(directory).join("systemd/system");
            fs::create_dir_all(directory.join("mles.service.d")).unwrap();
            fs::write(directory.join(name), text).unwrap();
        }
        let unit = Unit::read(root.path()).unwrap();
        assert_eq!(unit.words("User"), ["mles"]);
        assert_eq!(unit.words("ExecStart"), ["/bin/mles", "--cors"]);
        let variables = unit
            .variables()
            .unwrap()
            .into_iter()
            .map(|(name, value)| format!("{name}={value}"));
        assert_eq!(
            Vec::from_iter(variables),
            [
                "MLES_HISTORY_FILE=",
                "MLES_KEY=a 100%S",
                "MLES_LIMIT=5",
                "MLES_THREADS=4",
                "XDG_DATA_HOME=/var/lib"
            ]
        );
        assert_eq!(
            ["/tmp", "/etc"].map(|path| unit.setting_that_hides(Path::new(path))),
            [Some("PrivateTmp"), None]
        );
    }
}
