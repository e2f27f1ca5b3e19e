//! The files of one authority. [`crate`] describes them.

use std::fs;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use mles_common::io::file::replace;
use ring::digest::{SHA256, digest};
use rustix::fs::Access;
use serde::{Deserialize, Serialize};

use crate::acme::plan::{self, Record};

/// The account at the authority.
#[derive(Serialize, Deserialize)]
pub(crate) struct KeptAccount {
    /// Of the format.
    #[serde(default)]
    pub(crate) version: u32,
    /// URL of the authority's directory.
    pub(crate) directory: String,
    /// URL of the account.
    pub(crate) account: String,
    /// PKCS#8, base64url.
    pub(crate) key: String,
    /// `mailto:` URLs.
    #[serde(default)]
    pub(crate) contacts: Vec<String>,
}

/// A folder, or nothing: then all is forgotten when the program ends.
#[derive(Clone, Debug)]
pub(crate) struct Store(Option<PathBuf>);

impl Store {
    pub(crate) fn new(cache: Option<&Path>, directory: &str) -> Self {
        Self(cache.map(|cache| cache.join(folder(directory))))
    }

    /// Whether the folder can be written, or created.
    ///
    /// # Errors
    /// One line that says what to do.
    pub(crate) fn check(&self) -> Result<(), String> {
        let Some(folder) = &self.0 else {
            return Ok(());
        };
        let existing = folder.ancestors().find(|path| path.exists());
        let existing = existing.unwrap_or(Path::new("."));
        let access = Access::WRITE_OK | Access::EXEC_OK;
        rustix::fs::access(existing, access).map_err(|error| {
            let (folder, existing) = (folder.display(), existing.display());
            format!(
                "can't keep certificates in '{folder}': '{existing}': {error}: let the user that runs this program write there"
            )
        })
    }

    pub(crate) fn account(&self) -> Option<KeptAccount> {
        serde_json::from_slice(&self.read("account.json")?).ok()
    }

    pub(crate) fn save_account(&self, account: &KeptAccount) -> Result<(), String> {
        let path = self.0.as_ref().map(|folder| folder.join("account.json"));
        // A CAA record may name the account in an unreadable file.
        if let Some(path) = path.filter(|path| path.exists() && self.account().is_none()) {
            tracing::warn!(
                "can't read the account in '{}': it becomes account-before.json, and a new account takes its place",
                path.display()
            );
            self.drop_account();
        }
        self.write_json("account.json", account)
    }

    /// Forgets the account. The file stays, under another name.
    pub(crate) fn drop_account(&self) {
        if let Some(folder) = &self.0 {
            // Without a file there is nothing to forget.
            let before = folder.join("account-before.json");
            drop(fs::rename(folder.join("account.json"), before));
        }
    }

    pub(crate) fn record(&self, name: &str) -> Record {
        let file = self.read(&format!("{name}.state.json"));
        let record = file.and_then(|file| serde_json::from_slice(&file).ok());
        let mut record: Record = record.unwrap_or_default();
        record.upgrade();
        record
    }

    pub(crate) fn save_record(&self, name: &str, record: &Record) -> Result<(), String> {
        let record = Record {
            version: plan::VERSION,
            ..record.clone()
        };
        self.write_json(&format!("{name}.state.json"), &record)
    }

    /// Private key and chain in PEM format.
    pub(crate) fn certificate(&self, name: &str) -> Option<Vec<u8>> {
        self.read(&format!("{name}.pem"))
    }

    pub(crate) fn save_certificate(&self, name: &str, pem: &str) -> Result<(), String> {
        self.write(&format!("{name}.pem"), pem)
    }

    fn read(&self, file: &str) -> Option<Vec<u8>> {
        fs::read(self.0.as_ref()?.join(file)).ok()
    }

    fn write_json(&self, file: &str, value: &impl Serialize) -> Result<(), String> {
        let text = serde_json::to_string_pretty(value).map_err(|error| error.to_string())?;
        self.write(file, &(text + "\n"))
    }

    /// Replaces a file atomically. Only this user can read it.
    fn write(&self, file: &str, content: &str) -> Result<(), String> {
        let Some(folder) = &self.0 else {
            return Ok(());
        };
        let path = folder.join(file);
        replace(&path, content.as_bytes()).map_err(|error| {
            let path = path.display();
            format!("can't write '{path}': {error}: check free space and permissions")
        })
    }
}

/// The host of the authority, for people, and a hash of the whole URL.
fn folder(directory: &str) -> String {
    let host = directory.split('/').nth(2).unwrap_or_default();
    let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-');
    let host = host.chars().take(100);
    let host: String = host.map(|c| if allowed(c) { c } else { '-' }).collect();
    let hash = HEXLOWER.encode(&digest(&SHA256, directory.as_bytes()).as_ref()[..4]);
    format!("{host}-{hash}")
}

/// Version of the format of [`KeptAccount`].
pub(crate) const VERSION: u32 = 1;

#[cfg(test)]
pub(crate) mod tests;
