//! The output of `--check-config`: every value with its origin, and every mistake.

use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use mles_common::io::file::NamedFile;

use super::listen::Obstacle;
use crate::acme::config::AcmeConfig;
use crate::base::units;
use crate::config::check::Check;
use crate::config::exit::{Exit, lines, one_line};
use crate::config::key_variables::SECRETS;
use crate::config::table;
use crate::config::table::CONFIG;
use crate::config::variables::{unknown_variables, variable_warnings};
use crate::keys::KeyList;
use crate::keys::config::KeySource;
use crate::peers::explain;
use crate::replicas::invited::invitation::Invitation;
use crate::replicas::invited::{self};
use crate::settings::Settings;
use crate::tls;
use crate::tls::reload::{CertificateFiles, ending};

/// Checks the settings, and what they name. Nobody notices it: no connection is accepted, and no file written.
pub fn run(settings: &Settings, found: Check) -> Exit {
    check(
        settings,
        found,
        std::env::vars_os(),
        SystemTime::now(),
        &super::listen::look,
    )
}

fn check(
    settings: &Settings,
    mut check: Check,
    variables: impl Iterator<Item = (OsString, OsString)>,
    now: SystemTime,
    look: &dyn Fn(&Settings) -> Vec<Obstacle>,
) -> Exit {
    let (config, archive) = (settings, &settings.archive);
    let variables: Vec<_> = variables.collect();
    for name in unknown_variables(variables.iter().map(|(name, _)| name.clone())) {
        let line = format!("unknown environment variable {name}: see mles --help");
        check.warnings.push(line);
    }
    let variables = variable_warnings(variables.into_iter());
    check.warnings.extend(variables);
    let mut notes = Vec::new();
    // With a mistake in the settings these would be about a default in place of what was meant.
    if check.mistakes.is_empty() {
        check.warnings.extend(config.warnings());
        check.warnings.extend(settings.rule_warnings());
        for obstacle in look(config) {
            let line = format!("{}: {}", check.name(obstacle.key), obstacle.what);
            match obstacle.expected {
                true => notes.push(line),
                false => check.mistakes.push(line),
            }
        }
    }
    let keys = check.read_keys(config, now);
    check.mistakes.extend(
        settings
            .invitation
            .as_ref()
            .and_then(|file| Invitation::read(file).err()),
    );
    check.warnings.extend(
        settings
            .replicas
            .as_ref()
            .and_then(|file| invited::list::read(file).err()),
    );
    check.read_authorities(config.peering.ca.as_ref());
    if let Some(acme) = &config.acme {
        check.read_acme_files(acme);
    }
    let (peers, mistakes) = explain::peering(&config.peering, &check);
    let orders = config.acme.as_ref().map(crate::acme::config::explain);
    check.mistakes.extend(mistakes);
    for files in &config.certificates {
        check.read_certificate(files, now);
    }
    let mut history = Vec::new();
    if let Some(file) = &config.history.file {
        // Only the check of a restart is sure to run as the server's user.
        #[cfg(feature = "history")]
        if crate::operate::restart_check::is_requested()
            && let Err(why) = crate::history::file::closed::check(file, archive)
        {
            let line = format!("can't use '{}': {why}", file.display());
            check.mistakes.push(line);
        }
        // The server creates its own data directory.
        if archive.data_directory.is_none() {
            check.warnings.extend(no_directory(file));
        }
        let (file, most) = (file.display(), units::show_size(config.history.file_max()));
        history.push(format!(
            "history: kept in '{file}', which can grow to {most}"
        ));
    }
    history.extend(archive.explain());
    history.extend(
        settings
            .expectations
            .iter()
            .flat_map(crate::settings::silence::explain),
    );
    check.warnings.extend(crate::push::check_files());
    let is_valid = check.mistakes.is_empty();
    let warnings = lines("warning", &check.warnings);
    // What follows it is on stderr.
    let valid = match warnings.lines().count() {
        0 => "configuration is valid".to_owned(),
        1 => "configuration is valid, with 1 warning".to_owned(),
        count => format!("configuration is valid, with {count} warnings"),
    };
    let valid = is_valid.then_some(valid);
    Exit {
        code: if is_valid { 0 } else { 2 },
        stdout: table(&check)
            + &paragraph(&keys)
            + &paragraph(orders.as_slice())
            + &paragraph(&history)
            + &paragraph(&peers)
            + &paragraph(valid.as_slice()),
        stderr: lines("note", &notes) + &warnings + &lines("error", &check.mistakes),
    }
}

impl Check {
    /// Reads the keys of the clients and of the peers. Returns what the file of keys allows.
    fn read_keys(&mut self, config: &Settings, now: SystemTime) -> Vec<String> {
        for source in [&config.key, &config.peering.key] {
            if let KeySource::File(file) = source {
                self.warnings.extend(open_to_all(file));
            }
        }
        let (keys, warnings) = config.secrets();
        let [shared, peer_key] = keys.clone().map(Result::unwrap_or_default);
        self.warnings.extend(warnings);
        self.mistakes
            .extend(keys.into_iter().filter_map(Result::err));
        let Some(file) = &config.keys else {
            return Vec::new();
        };
        self.warnings.extend(open_to_all(file));
        match KeyList::read(file, shared.as_ref()) {
            Ok(list) => {
                let list = list.with_peer_key(peer_key);
                self.warnings.extend(list.warnings(file));
                let unix = now.duration_since(UNIX_EPOCH).unwrap_or_default();
                let lines = list.explain(unix.as_micros() as u64);
                lines.map(|line| format!("keys: {line}")).collect()
            }
            Err(mistakes) => {
                self.mistakes.extend(mistakes);
                Vec::new()
            }
        }
    }

    fn read_authorities(&mut self, file: Option<&NamedFile>) {
        let read = file.map(tls::trusted_certificates);
        self.mistakes.extend(read.and_then(Result::err));
    }

    fn read_acme_files(&mut self, acme: &AcmeConfig) {
        self.read_authorities(acme.ca.as_ref());
        self.mistakes.extend(acme.read_account().err());
        // The server makes the directory, unless a file is in the way.
        let mut paths = acme.cache.iter().flat_map(|cache| cache.ancestors());
        if let Some(file) = paths.find(|path| path.exists()).filter(|it| !it.is_dir()) {
            let what = "is not a directory: give one for the certificates";
            self.refuse("cache", format!("'{}' {what}", file.display()));
        }
    }

    fn read_certificate(&mut self, files: &CertificateFiles, now: SystemTime) {
        let (certificate, private_key) = (&files.certificate, &files.private_key);
        self.warnings.extend(open_to_all(private_key));
        let identity = match tls::load_identity(certificate, private_key, now) {
            Ok(identity) => identity,
            Err(mistake) => return self.mistakes.push(mistake),
        };
        let (name, path) = (&certificate.name, certificate.path.display());
        let end = ending(&identity, now).map(|state| format!("the certificate {state}; renew it"));
        let lines = identity.warnings().iter().cloned().chain(end);
        let to = match identity.ends() < now || identity.has_expired_issuer() {
            true => &mut self.mistakes,
            false => &mut self.warnings,
        };
        to.extend(lines.map(|line| format!("{name}: '{path}': {line}")));
    }
}

/// A warning if the history can't be kept in this file.
fn no_directory(file: &Path) -> Option<String> {
    let is_missing = |it: &&Path| !it.as_os_str().is_empty() && !it.is_dir();
    let advice = match file.parent().filter(is_missing).map(Path::display) {
        Some(missing) => format!("the directory '{missing}' does not exist: create it"),
        None if file.is_dir() => format!("'{}' is a directory: give a file in it", file.display()),
        None => return None,
    };
    Some(format!(
        "--history-file: {advice}, or the history is kept in memory only"
    ))
}

/// A warning if everybody on the machine may read this file.
fn open_to_all(file: &NamedFile) -> Option<String> {
    let mode = fs::metadata(&file.path).ok()?.permissions().mode();
    (mode & 0o004 != 0).then(|| {
        let (name, path) = (&file.name, file.path.display());
        format!("{name}: every user of this machine can read '{path}': restrict it with chmod o-r")
    })
}

/// The values in the order of the settings, one line each, in columns.
fn table(check: &Check) -> String {
    let value_of = |key: &str| check.values.get(key).map(String::as_str);
    let mut rows = Vec::new();
    for setting in [CONFIG].into_iter().chain(table::all()) {
        let value = value_of(setting.key).unwrap_or(setting.default);
        rows.push([setting.key, value, check.origin(setting.key)].map(one_line));
        // A secret follows the setting for its file.
        if let Some(secret) = SECRETS.iter().find(|secret| secret.file == setting.key) {
            let value = value_of(secret.key).unwrap_or("not set");
            rows.push([secret.key, value, check.origin(secret.key)].map(one_line));
        }
    }
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    // One long value must not push all origins out of the window.
    let (keys, values) = (width(0).unwrap_or(0), width(1).unwrap_or(0).min(40));
    let line =
        |[key, value, origin]: &[_; 3]| format!("{key:keys$}  {value:values$}  ({origin})\n");
    rows.iter().map(line).collect()
}

/// Lines below an empty one, if there are any.
fn paragraph(lines: &[String]) -> String {
    let start = lines.first().map(|_| "\n".to_owned());
    let lines = lines.iter().map(|line| one_line(line) + "\n");
    start.into_iter().chain(lines).collect()
}

#[cfg(test)]
mod tests;
