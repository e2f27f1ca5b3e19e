//! The server's certificates at run time: loaded at startup, reloaded when files change, with a warning before they
//! expire.
//!
//! A runtime calls [`Certificates::check`] every few seconds and on SIGHUP. It reads files, which may block.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use mles_common::io::thread::lock;
use mles_common::tls::fingerprint;
use rustls::pki_types::{CertificateDer, ServerName};

use crate::tls::self_signed::{
    DAY, NONE_BEFORE, Origin, exposure_warning, is_current, local_certificate, renewed_certificate,
};
use crate::tls::server::since_1970;
use crate::tls::{CertificateResolver, Identity};

mod pair;

pub use crate::tls::files::CertificateFiles;
use pair::CertificatePair;

/// The certificates in use, and their files.
#[derive(Debug)]
pub struct Certificates {
    shown: Arc<CertificateResolver>,
    source: Source,
}

#[derive(Debug)]
enum Source {
    Files(Vec<CertificatePair>),
    Local(Box<Local>),
}

/// A line for the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogLine {
    /// Logged at debug level.
    Debug(String),
    /// Logged at info level.
    Info(String),
    /// Logged as a warning: the operator has to act.
    Warning(String),
}

/// Writes these lines to the log.
pub fn log(lines: Vec<LogLine>) {
    for remark in lines {
        match remark {
            LogLine::Debug(line) => tracing::debug!("{line}"),
            LogLine::Info(line) => tracing::info!("{line}"),
            LogLine::Warning(line) => tracing::warn!("{line}"),
        }
    }
}

impl Certificates {
    /// Loads certificates from files; the first is the default.
    ///
    /// # Errors
    /// One line for the first pair that can't be used.
    pub fn own(
        files: &[CertificateFiles],
        now: SystemTime,
    ) -> Result<(Certificates, Vec<LogLine>), String> {
        let mut lines = Vec::new();
        let mut pairs = Vec::new();
        for files in files {
            pairs.push(CertificatePair::load(files.clone(), now, &mut lines)?);
        }
        let identities = pairs.iter().map(|pair| pair.identity.clone()).collect();
        let certificates = Certificates {
            shown: Arc::new(CertificateResolver::new(identities)),
            source: Source::Files(pairs),
        };
        Ok((certificates, lines))
    }

    /// Loads or creates the self-signed certificate, see [`local_certificate`].
    ///
    /// # Errors
    /// The certificate can't be created.
    pub fn local(
        directory: Option<PathBuf>,
        host: Option<String>,
        others: Vec<ServerName<'static>>,
        now: SystemTime,
    ) -> Result<(Certificates, Vec<LogLine>), String> {
        let (identity, origin) =
            local_certificate(directory.as_deref(), now, host.as_deref(), &others)?;
        let local = Local {
            directory,
            host,
            others,
            identity: identity.clone(),
            tried: None,
            origin: origin.clone(),
        };
        let certificates = Certificates {
            shown: Arc::new(CertificateResolver::new(vec![identity])),
            source: Source::Local(Box::new(local)),
        };
        certificates.report_errors();
        let exposure = exposure_warning(&origin).map(LogLine::Warning);
        Ok((
            certificates,
            vec![exposure.unwrap_or_else(|| log_line(origin))],
        ))
    }

    /// For [`crate::tls::server_config`].
    pub fn shown(&self) -> &Arc<CertificateResolver> {
        &self.shown
    }

    /// Host names of the default certificate, without wildcards.
    pub fn host_names(&self) -> Vec<String> {
        let all = self.shown.all();
        let names = all.iter().take(1).flat_map(|first| &first.host_names);
        let exact = names.filter(|name| !name.starts_with("*."));
        exact.cloned().collect()
    }

    /// The default certificate if it is self-signed.
    pub fn self_signed(&self) -> Option<CertificateDer<'static>> {
        let all = self.shown.all();
        let first = all.first().filter(|identity| identity.is_self_signed)?;
        Some(first.certificate().clone())
    }

    /// Reloads changed files. A pair with an error is reported once, and its old certificate stays in use. With
    /// `requested`, all files are read, and the result is always reported.
    pub fn check(&mut self, now: SystemTime, requested: bool) -> Vec<LogLine> {
        let mut lines = Vec::new();
        match &mut self.source {
            Source::Files(pairs) => {
                for (number, pair) in pairs.iter_mut().enumerate() {
                    if pair.check(now, requested, &mut lines) {
                        self.shown.replace(number, pair.identity.clone());
                    }
                }
                if requested && lines.is_empty() {
                    lines.push(LogLine::Info("certificate files unchanged".into()));
                }
                for pair in pairs {
                    lines.extend(pair.expiry(now));
                }
            }
            Source::Local(local) => {
                if local.check(now, requested, &mut lines) {
                    self.shown.replace(0, local.identity.clone());
                }
            }
        }
        self.report_errors();
        lines
    }

    fn report_errors(&self) {
        *lock(&self.shown.file_errors) = match &self.source {
            Source::Files(pairs) => pairs.iter().filter_map(|pair| pair.error.clone()).collect(),
            Source::Local(local) => match (&local.directory, &local.origin) {
                (Some(_), Origin::InMemory(why)) => {
                    vec![format!("{why}; a temporary certificate is in use")]
                }
                _ => Vec::new(),
            },
        };
    }
}

/// The self-signed certificate.
#[derive(Debug)]
struct Local {
    directory: Option<PathBuf>,
    host: Option<String>,
    /// Additional names.
    others: Vec<ServerName<'static>>,
    identity: Identity,
    origin: Origin,
    /// Time of the last failed renewal.
    tried: Option<SystemTime>,
}

impl Local {
    /// Renews the certificate if necessary. Returns whether it has changed.
    fn check(&mut self, now: SystemTime, requested: bool, lines: &mut Vec<LogLine>) -> bool {
        if is_current(&self.identity, now) {
            if requested {
                let until = date(self.identity.ends());
                lines.push(LogLine::Info(format!(
                    "the self-signed certificate expires on {until}; the server renews it 30 days before"
                )));
            }
            return false;
        }
        // The clock is slow, or was fast when the certificate was created.
        let early = now < self.identity.validity().start;
        if !early && !requested && within_a_day(self.tried, now) {
            return false;
        }
        let (directory, host) = (self.directory.as_deref(), self.host.as_deref());
        let renewed = renewed_certificate(directory, now, host, &self.others, Some(&self.identity));
        let (identity, origin) = match renewed {
            Ok(found) => found,
            Err(line) => {
                let until = date(self.identity.ends());
                lines.push(LogLine::Warning(format!(
                    "{line}; the current one expires on {until}: restart the server before then"
                )));
                self.tried = Some(now);
                return false;
            }
        };
        if identity.shows_the_same(&self.identity) {
            lines.extend(requested.then(|| log_line(origin)));
            return false;
        }
        self.origin = origin.clone();
        lines.push(log_line(origin));
        let shown = fingerprint(identity.certificate());
        lines.push(LogLine::Info(format!(
            "new connections get this certificate: SHA-256 {shown}"
        )));
        self.identity = identity;
        self.tried = None;
        true
    }
}

fn log_line(origin: Origin) -> LogLine {
    match origin {
        Origin::Kept(path) => LogLine::Debug(format!("certificate from {}", path.display())),
        Origin::Made {
            path,
            why,
            has_new_key,
        } if why != NONE_BEFORE => LogLine::Warning(format!(
            "made a certificate ({why}), kept in {}; browsers will warn again, and the fingerprint has changed; {}",
            path.display(),
            match has_new_key {
                true => "the key is new, so programs need new links from mles invite --show",
                false => "the key and its pin stay the same",
            }
        )),
        Origin::Made { path, why, .. } => LogLine::Info(format!(
            "made a certificate ({why}), kept in {}",
            path.display()
        )),
        Origin::InMemory(why) => LogLine::Warning(format!(
            "made a temporary certificate, which is lost when the server stops: {why}"
        )),
    }
}

/// Completes "the certificate …" if it expires soon. The warning starts in the last sixth of the lifetime: renewal
/// usually happens when a third is left.
pub(crate) fn ending(identity: &Identity, now: SystemTime) -> Option<String> {
    let ends = identity.ends();
    let on = date(ends);
    let Ok(left) = ends.duration_since(now) else {
        return Some(format!("has expired, on {on}: clients refuse it"));
    };
    let life = ends.duration_since(identity.validity().start);
    let notice = (life.unwrap_or_default() / 6).min(NOTICE_MAX);
    (left <= notice).then(|| match left.as_secs() / DAY.as_secs() {
        0 => format!("ends within a day, on {on}"),
        1 => format!("ends in 1 day, on {on}"),
        days => format!("ends in {days} days, on {on}"),
    })
}

/// Whether less than a day has passed, in either direction.
fn within_a_day(then: Option<SystemTime>, now: SystemTime) -> bool {
    then.is_some_and(|then| since_1970(then).abs_diff(since_1970(now)) < DAY)
}

/// In UTC, such as `2026-12-18 09:30 UTC`.
pub fn date(time: SystemTime) -> String {
    // X.509 years have four digits.
    let utc = rcgen::date_time_ymd(1970, 1, 1) + since_1970(time);
    format!("{} {:02}:{:02} UTC", utc.date(), utc.hour(), utc.minute())
}

/// The earliest warning before a certificate expires.
const NOTICE_MAX: Duration = DAY.saturating_mul(14);

#[cfg(test)]
mod tests;
