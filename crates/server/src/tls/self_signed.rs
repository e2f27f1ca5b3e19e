//! The server's own certificate, for use on this machine and in a local network. It is kept in the user's data
//! directory. Each new certificate has the key of the previous one, so that the pin in links stays the same.
//!
//! One file holds the certificate and the key, and is replaced atomically: two servers that start at once never mix
//! pairs.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::net::IpAddr;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use mles_common::io::address::ascii_name;
use mles_common::io::file::{create_private_folder, replace};
use mles_common::io::random;
use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};
use rustix::fs::{FlockOperation, flock};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, DnsName, PrivateKeyDer, ServerName};

use crate::tls::Pin;
use crate::tls::server::{Identity, since_1970};

/// Where the certificate comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// Read from this file.
    Kept(PathBuf),
    /// Created and saved.
    Made {
        /// The file.
        path: PathBuf,
        /// The reason, as a clause: `there was none`, `the old one expires within 30 days`, …
        why: String,
        /// Whether there was no key to keep.
        has_new_key: bool,
    },
    /// Created but not saved; the reason as a clause.
    InMemory(String),
}

/// Loads the certificate from `directory`, or creates one and saves it there.
///
/// A new one is valid for `localhost`, 127.0.0.1, `::1`, `host` if that is a DNS name (see [`host_name`]), and `others`. It
/// lasts 365 days, and is renewed 30 days before. `directory` is usually `data_directory`.
/// A kept certificate need not cover `host`, because each new container has another host name.
///
/// # Errors
/// The certificate can't be created. No known case causes it; file errors are reported in [`Origin`].
pub fn local_certificate(
    directory: Option<&Path>,
    now: SystemTime,
    host: Option<&str>,
    others: &[ServerName<'static>],
) -> Result<(Identity, Origin), String> {
    renewed_certificate(directory, now, host, others, None)
}

/// The same for a server that shows `current`, whose key is used if the files contain none.
pub(super) fn renewed_certificate(
    directory: Option<&Path>,
    now: SystemTime,
    host: Option<&str>,
    others: &[ServerName<'static>],
    current: Option<&Identity>,
) -> Result<(Identity, Origin), String> {
    let required = required_names(others);
    let names = with_others(names(host), others);
    let current_key = current.and_then(|current| reusable(&current.private_key));
    let Some(directory) = directory else {
        let (identity, _) = make(&names, now, current_key)?;
        let why = "neither XDG_DATA_HOME nor HOME is set".to_owned();
        return Ok((identity, Origin::InMemory(why)));
    };

    let _lock = lock(directory);
    let files = Files::choose(directory, &required, now);
    let key = files.key().or(current_key);
    let Files { path, before, .. } = files;
    // Clients may have accepted the certificate in an unreadable file, so the file stays.
    if let Err(error) = File::open(&path).and_then(read)
        && !matches!(
            error.kind(),
            ErrorKind::NotFound | ErrorKind::NotADirectory | ErrorKind::IsADirectory
        )
    {
        let why = format!(
            "can't read '{}': {error}; let the server's user read it, and restart the server",
            path.display()
        );
        return Ok((make(&names, now, key)?.0, Origin::InMemory(why)));
    }
    let why = match load(&path, &required, now) {
        Err(why) => why,
        Ok((kept, pem)) => {
            if is_current(&kept, now) {
                return Ok((kept, Origin::Kept(path)));
            }
            // The clock was wrong when this certificate was created, so the previous one is valid again.
            if since_1970(now) >= RELEASED
                && let Ok((other, other_pem)) = load(&before, &required, now)
                && is_current(&other, now)
            {
                let swapped = replace(&before, &pem).and_then(|()| replace(&path, &other_pem));
                let path = if swapped.is_ok() { path } else { before };
                return Ok((other, Origin::Kept(path)));
            }
            let Some(why) = lateness(&kept, now) else {
                // The clock is slow, as on a small computer at boot.
                return Ok((kept, Origin::Kept(path)));
            };
            // Needed only after a wrong clock, so an error does no harm.
            drop(replace(&before, &pem));
            why.to_owned()
        }
    };

    let has_new_key = key.is_none();
    // The status reports the lost key for as long as this copy exists.
    if has_new_key && path.is_file() {
        let _ = std::fs::rename(&path, directory.join(DAMAGED)); // The new file then fails too.
    }
    let (identity, pem) = make(&names, now, key)?;
    let origin = match replace(&path, &pem) {
        Ok(()) => Origin::Made {
            path,
            why,
            has_new_key,
        },
        Err(error) => {
            Origin::InMemory(format!("it can't be kept in '{}': {error}", path.display()))
        }
    };
    Ok((identity, origin))
}

/// The name of a file whose key was unusable.
const DAMAGED: &str = "local.pem.damaged";

/// The damaged file that a certificate with a new key has replaced, until the operator removes it.
pub(crate) fn lost_key_file(directory: &Path) -> Option<PathBuf> {
    Some(directory.join(DAMAGED)).filter(|file| file.exists())
}

/// The files of one server.
struct Files {
    path: PathBuf,
    /// The previous certificate.
    before: PathBuf,
    /// The certificate for other names.
    sibling: PathBuf,
}

impl Files {
    fn choose(directory: &Path, required: &[ServerName<'static>], now: SystemTime) -> Self {
        // Another server of this user may use the file, without these names.
        let own = names(None);
        let covers = |file, names| load(&directory.join(file), names, now).is_ok();
        let is_named = required != own
            && !covers(FILE, required)
            && (covers(FILE, &own) || covers(NAMED, required));

        let names = match is_named {
            true => [NAMED, NAMED_BEFORE, FILE],
            false => [FILE, FILE_BEFORE, NAMED],
        };
        let [path, before, sibling] = names.map(|name| directory.join(name));
        Self {
            path,
            before,
            sibling,
        }
    }

    /// The key for a new certificate. A server whose names have changed finds its key in the sibling.
    fn key(&self) -> Option<KeyPair> {
        [&self.path, &self.sibling].into_iter().find_map(|path| {
            let pem = File::open(path).and_then(read).ok()?;
            reusable(&PrivateKeyDer::from_pem_slice(&pem).ok()?)
        })
    }
}

/// Generates a key for a certificate. Small devices support P-256, and its handshakes are much
/// cheaper than those of P-384, which is the default of rcgen.
pub(crate) fn new_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
}

/// Somebody may have put another key into the file. Browsers do not support Ed25519.
fn reusable(key: &PrivateKeyDer<'_>) -> Option<KeyPair> {
    let key = KeyPair::try_from(key).ok()?;
    (key.algorithm() != &rcgen::PKCS_ED25519).then_some(key)
}

/// Otherwise two programs could each create a key, and one of them would print a wrong pin.
fn lock(directory: &Path) -> io::Result<File> {
    create_private_folder(directory)?;
    // A running server holds the lock on the directory itself, for its push files.
    let path = directory.join(LOCK);
    let lock = File::open(&path).or_else(|_| File::create(&path))?;
    flock(&lock, FlockOperation::LockExclusive)?;
    Ok(lock)
}

/// The certificates in `directory`. Only who can read the private keys can read them.
pub fn kept_certificates(directory: &Path) -> Vec<CertificateDer<'static>> {
    let certificate = |name| {
        let pem = read(File::open(directory.join(name)).ok()?).ok()?;
        CertificateDer::from_pem_slice(&pem).ok()
    };
    [FILE, NAMED].into_iter().filter_map(certificate).collect()
}

/// The pin of the key that [`local_certificate`] uses for these names. `None` if there is no key yet.
pub fn kept_pin(directory: &Path, others: &[ServerName<'static>]) -> Result<Option<Pin>, String> {
    let (required, now) = (required_names(others), SystemTime::now());
    let files = Files::choose(directory, &required, now);
    let path = files.path.display();
    let (identity, _) = match (load(&files.path, &required, now), files.key()) {
        (Ok(kept), _) => kept,
        (Err(_), key @ Some(_)) => make(&required, now, key)?,
        (Err(_), None) => {
            return match File::open(&files.path) {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
                Err(error) => Err(format!(
                    "can't read '{path}': {error}; run this command as the server's user"
                )),
                Ok(_) => Err(format!(
                    "'{path}' is damaged: restore it, or restart the server to create a new key"
                )),
            };
        }
    };
    Ok(Pin::of(identity.certificate()))
}

/// The pin of a kept certificate that is valid for this name.
pub fn pin_for_name(directory: &Path, name: &ServerName<'static>) -> Option<Pin> {
    let covering = |file| {
        load(
            &directory.join(file),
            std::slice::from_ref(name),
            SystemTime::now(),
        )
        .ok()
    };
    let (identity, _) = covering(FILE).or_else(|| covering(NAMED))?;
    Pin::of(identity.certificate())
}

/// A warning if other users can read the private key. Only the operator knows whether they are trusted.
pub(super) fn exposure_warning(origin: &Origin) -> Option<String> {
    let Origin::Kept(path) = origin else {
        return None;
    };
    (path.metadata().ok()?.permissions().mode() & 0o077 != 0).then(|| {
        format!("other users have access to the private key in '{}': restrict it with chmod 600, and replace the key if they may have copied it", path.display())
    })
}

fn read(file: File) -> io::Result<Vec<u8>> {
    let mut pem = Vec::new();
    file.take(MAX_FILE).read_to_end(&mut pem)?;
    Ok(pem)
}

/// The host name of this machine, if it is UTF-8.
pub fn host_name() -> Option<String> {
    let name = rustix::system::uname().nodename().to_str().ok()?.to_owned();
    (!name.is_empty()).then_some(name)
}

/// The names that the certificate is valid for. A host name that is not a DNS name is omitted.
fn names(host: Option<&str>) -> Vec<ServerName<'static>> {
    let own = ["localhost", "127.0.0.1", "::1"];
    let mut names: Vec<_> = own.into_iter().filter_map(name).collect();
    if let Some(host @ ServerName::DnsName(_)) = host.and_then(name)
        && !names.contains(&host)
    {
        names.push(host);
    }
    names
}

/// The names without which a kept certificate is replaced.
pub fn required_names(others: &[ServerName<'static>]) -> Vec<ServerName<'static>> {
    with_others(names(None), others)
}

fn with_others(
    mut names: Vec<ServerName<'static>>,
    others: &[ServerName<'static>],
) -> Vec<ServerName<'static>> {
    for other in others {
        if !names.contains(other) {
            names.push(other.clone());
        }
    }
    names
}

/// Parses a host name or an IP address for a certificate.
pub(crate) fn name(text: &str) -> Option<ServerName<'static>> {
    let bare = text
        .strip_prefix('[')
        .and_then(|text| text.strip_suffix(']'));
    if let Ok(address) = bare.unwrap_or(text).parse::<IpAddr>() {
        return Some(address.to_canonical().into());
    }
    let name = ascii_name(text.trim_end_matches('.'))?;
    DnsName::try_from(name).map(ServerName::DnsName).ok()
}

/// A certificate, and the content of its file.
type WithPem = (Identity, Vec<u8>);

fn make(
    names: &[ServerName<'static>],
    now: SystemTime,
    key: Option<KeyPair>,
) -> Result<WithPem, String> {
    let fail = |error: &dyn std::fmt::Display| {
        format!("can't make a certificate for this machine: {error}")
    };
    let names = names.iter().map(|name| name.to_str().into_owned());
    let mut params = CertificateParams::new(names.collect::<Vec<_>>()).map_err(|e| fail(&e))?;
    params
        .distinguished_name
        .push(DnType::CommonName, "Mles on this machine");
    // rustls rejects a CA certificate as a server's.
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    let epoch = rcgen::date_time_ymd(1970, 1, 1);
    params.not_before = epoch + since_1970(now).saturating_sub(BACKDATED);
    params.not_after = epoch + since_1970(now) + VALID;
    // The default is derived from the key, and Firefox refuses a serial number that it has seen in another certificate.
    let serial = random::nonce().map_err(|e| fail(&e))?;
    params.serial_number = Some(serial.to_be_bytes().to_vec().into());

    let key = key.map_or_else(new_key, Ok).map_err(|e| fail(&e))?;
    let certificate = params.self_signed(&key).map_err(|e| fail(&e))?;
    let private_key = PrivateKeyDer::try_from(key.serialize_der()).map_err(|e| fail(&e))?;
    let identity = Identity::new(vec![certificate.der().clone()], private_key, now)
        .map_err(|error| fail(&format_args!("{error:?}")))?;
    Ok((identity, (certificate.pem() + &key.serialize_pem()).into()))
}

/// Whether the certificate is valid, and need not be renewed.
pub(super) fn is_current(identity: &Identity, now: SystemTime) -> bool {
    now >= identity.validity().start && lateness(identity, now).is_none()
}

/// Why the certificate is to be renewed, as a clause.
fn lateness(identity: &Identity, now: SystemTime) -> Option<&'static str> {
    if now > identity.ends() {
        Some("the one before has expired")
    } else if now + RENEWED > identity.ends() {
        Some("the one before ends within 30 days")
    } else {
        None
    }
}

/// Loads a file whose certificate is valid for all names. The error is a clause.
fn load(path: &Path, names: &[ServerName<'static>], now: SystemTime) -> Result<WithPem, String> {
    let unreadable = |error: io::Error| match error.kind() == ErrorKind::NotFound {
        true => NONE_BEFORE.to_owned(),
        false => format!("the one before can't be read: {error}"),
    };
    let file = File::open(path).map_err(unreadable)?;
    let pem = read(file).map_err(unreadable)?;
    let damaged = "the one before is damaged";
    let certificate = CertificateDer::from_pem_slice(&pem).map_err(|_| damaged)?;
    let key = PrivateKeyDer::from_pem_slice(&pem).map_err(|_| damaged)?;
    str::from_utf8(&pem).map_err(|_| damaged)?;
    let identity = Identity::new(vec![certificate], key, now).map_err(|_| damaged)?;
    if let Some(name) = names.iter().find(|name| !identity.is_for(name)) {
        return Err(format!("the one before is not for {}", name.to_str()));
    }
    // Somebody may have put another one there.
    match identity.warnings().first() {
        Some(fault) if now >= identity.validity().start => {
            Err(format!("the one before is unfit: {fault}"))
        }
        _ => Ok((identity, pem)),
    }
}

pub(super) const NONE_BEFORE: &str = "there was none";

const LOCK: &str = "certificate.lock";

const FILE: &str = "local.pem";

/// The previous certificate.
const FILE_BEFORE: &str = "local-before.pem";
/// The same for a server with additional names, if another server uses [`FILE`].
const NAMED: &str = "named.pem";
const NAMED_BEFORE: &str = "named-before.pem";

/// 2026-01-01 in Unix time, before the first release: an earlier time means a slow clock.
const RELEASED: Duration = DAY.saturating_mul(20_454);

/// Ours have about a thousand bytes.
const MAX_FILE: u64 = 64 * 1024;

pub(super) const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// Browsers accept this lifetime.
const VALID: Duration = DAY.saturating_mul(365);
/// Before the certificate expires.
const RENEWED: Duration = DAY.saturating_mul(30);
/// For clients with a slow clock.
const BACKDATED: Duration = DAY;

#[cfg(test)]
mod tests;
