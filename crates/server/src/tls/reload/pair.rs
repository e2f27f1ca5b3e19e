//! A certificate that is loaded again when its files change.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::SystemTime;

use mles_common::tls::fingerprint;

use super::{LogLine, date, ending, within_a_day};
use crate::tls::Identity;
use crate::tls::files::{CertificateFiles, Content};

/// Two files, and the certificate that was loaded from them.
#[derive(Debug)]
pub(super) struct CertificatePair {
    files: CertificateFiles,
    pub(super) identity: Identity,
    /// A hash of what the files contained last.
    seen: u64,
    /// Why that can't be used, so that `identity` is older.
    pub(super) error: Option<String>,
    /// Time of the last expiry warning.
    last_warning: Option<SystemTime>,
}

impl CertificatePair {
    /// # Errors
    /// One line that says what to do.
    pub(super) fn load(
        files: CertificateFiles,
        now: SystemTime,
        lines: &mut Vec<LogLine>,
    ) -> Result<CertificatePair, String> {
        let read = files.read();
        let mut pair = CertificatePair {
            seen: hash(&read),
            identity: files.parse(read, now)?,
            files,
            error: None,
            last_warning: None,
        };
        // The fingerprint is for `--fingerprint`, and to compare after a renewal.
        lines.push(LogLine::Info(pair.shown_line("connections")));
        lines.extend(pair.warnings());
        lines.extend(pair.expiry(now));
        Ok(pair)
    }

    /// Reloads the files if necessary. Returns whether the certificate has changed.
    pub(super) fn check(
        &mut self,
        now: SystemTime,
        requested: bool,
        lines: &mut Vec<LogLine>,
    ) -> bool {
        if self.files.has_pipe() {
            return false;
        }
        let read = self.files.read();
        let before = std::mem::replace(&mut self.seen, hash(&read));
        if before == self.seen && !requested {
            return false;
        }
        let was_wrong = self.error.take().is_some();
        match self.files.parse(read, now) {
            Err(line) => {
                let error = format!("{line}; the old certificate stays in use");
                lines.push(LogLine::Warning(error.clone()));
                self.error = Some(error);
                false
            }
            Ok(identity) if identity.shows_the_same(&self.identity) => {
                if was_wrong {
                    let shown = self.files.certificate.path.display();
                    lines.push(LogLine::Info(format!(
                        "'{shown}' is valid again and unchanged: the certificate stays in use"
                    )));
                }
                false
            }
            Ok(identity) => {
                self.identity = identity;
                lines.push(LogLine::Info(self.shown_line("new connections")));
                self.last_warning = None;
                lines.extend(self.warnings());
                true
            }
        }
    }

    /// Reports the certificate that connections get.
    fn shown_line(&self, connections: &str) -> String {
        format!(
            "'{}': {connections} get the certificate that expires on {}: SHA-256 {}",
            self.files.certificate.path.display(),
            date(self.identity.ends()),
            fingerprint(self.identity.certificate())
        )
    }

    fn warnings(&self) -> impl Iterator<Item = LogLine> {
        let shown = self.files.certificate.path.display();
        let lines = self.identity.warnings().iter();
        lines.map(move |line| LogLine::Warning(format!("'{shown}': {line}")))
    }

    /// The daily warning before the certificate expires.
    pub(super) fn expiry(&mut self, now: SystemTime) -> Option<LogLine> {
        let state = ending(&self.identity, now)?;
        if within_a_day(self.last_warning, now) {
            return None;
        }
        self.last_warning = Some(now);
        let shown = self.files.certificate.path.display();
        Some(LogLine::Warning(format!(
            "'{shown}': the certificate {state}; renew it: new files are loaded without a restart"
        )))
    }
}

fn hash(read: &Content) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(read)
}
