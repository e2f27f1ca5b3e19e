//! Options and environment variables.

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use mles_client::{Key, Trust};
use mles_common::io::address::Address;
use mles_common::io::file::NamedFile;
use mles_common::io::key::{self, KEY_MAX};
use mles_common::io::network::local_address;
use mles_common::io::text::{trimmed, unquoted};
use mles_common::io::{channel_list, units};
use mles_common::link::{Link, mentions_secret};
use mles_common::secret::could_be_secret;
use mles_common::tls::client_trust::TrustHints;
use mles_common::tls::pem::trusted_certificates;

use crate::admission::{Access, NAME_MAX, is_name};

/// Gateway that connects Mles v1 clients and servers (TCP, CBOR) to channels on an Mles v2 server.
///
/// Mles v1 is not encrypted. Anyone on the network path can read and forge messages, so use the gateway only on a network that you trust.
#[derive(Parser)]
#[command(name = "mles-v1", version, after_help = VARIABLES)]
pub(crate) struct Arguments {
    /// Address of the server (wss://HOST or wss://HOST:PORT), or an invitation link in quotes
    url: String,
    /// Address on which the gateway accepts v1 connections. The IP address defaults to 127.0.0.1, and the port to 8077
    #[arg(long, value_name = "ADDR:PORT", default_value = "127.0.0.1:8077", value_parser = address)]
    listen: SocketAddr,
    /// Channel that v1 clients may join. For several channels, repeat the option or use commas
    #[arg(short, long, value_name = "NAME")]
    channel: Vec<String>,
    /// File whose first line is the gateway's key for the server. You can set MLES_KEY instead
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// PEM file with the server's certificate, or the certificate of the CA that signed it
    #[arg(long, value_name = "FILE", group = "trust")]
    ca: Option<PathBuf>,
    /// Pin that the server prints, or SHA-256 fingerprint of its certificate
    #[arg(
        long,
        value_name = "SHA256",
        group = "trust",
        allow_hyphen_values = true
    )]
    fingerprint: Option<String>,
    /// Accept any certificate. Anyone on the network path can then read and change messages
    #[arg(long, group = "trust")]
    insecure: bool,
    /// Accept clients that hash their address instead of a key. Without MLES_V1_ADDR_KEY, anyone can then join
    #[arg(long)]
    address_hashes: bool,
    /// When a v1 server reconnects, publish its messages that the v2 server is missing (ResyncMsg)
    #[arg(long)]
    resync: bool,
    /// Publish all messages as binary. By default, valid UTF-8 is published as text
    #[arg(short, long)]
    binary: bool,
    /// Number of history messages that a client receives when it joins, from 0 to 1000
    #[arg(long, value_name = "COUNT", default_value_t = 100, value_parser = |text: &str| count(text, 0..=1000))]
    history: usize,
    /// Maximum size of a message in either direction, from 4096 to 16000000 bytes. Accepts a unit, as in 64KiB
    #[arg(long, value_name = "BYTES", default_value_t = 65_536, value_parser = size)]
    max_message: usize,
    /// Maximum number of names that the gateway uses on the server at once, across all channels, from 1 to 4096
    #[arg(long, value_name = "COUNT", default_value_t = 256, value_parser = |text: &str| count(text, 1..=4096))]
    max_names: usize,
    /// Time limit for a client's first frame, for the server's response, and for a client to read a frame. From 1 to 3600 seconds. Accepts a unit, as in 2m
    #[arg(long, value_name = "SECONDS", default_value = "30", value_parser = duration)]
    timeout: Duration,
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    local_address(trimmed(text), 8077)
        .ok_or("give PORT, IP or IP:PORT, such as 8077, 192.168.1.2 or [::1]:8077")
}

fn count(text: &str, range: RangeInclusive<u64>) -> Result<usize, String> {
    let number = units::number(trimmed(text)).filter(|it| range.contains(it));
    let error = || {
        format!(
            "give a whole number from {} to {}",
            range.start(),
            range.end()
        )
    };
    number.map(|it| it as usize).ok_or_else(error)
}

fn size(text: &str) -> Result<usize, &'static str> {
    let bytes = units::bytes(trimmed(text)).filter(|it| (4096..=16_000_000).contains(it));
    let error = "give 4096 to 16000000 bytes, or a number with KiB or MiB, such as 64KiB";
    bytes.map(|it| it as usize).ok_or(error)
}

fn duration(text: &str) -> Result<Duration, &'static str> {
    let time = units::milliseconds(trimmed(text)).filter(|it| (1_000..=3_600_000).contains(it));
    let error = "give 1 to 3600 seconds, or a number with s, m or h, such as 30s";
    time.map(Duration::from_millis).ok_or(error)
}

const VARIABLES: &str = "\
Environment:
  MLES_V1_KEY       Key that v1 clients set in their MLES_KEY. It must differ from the key for the server
  MLES_V1_ADDR_KEY  With --address-hashes: the key that v1 clients set in MLES_ADDR_KEY
  MLES_KEY          The gateway's key for the server, if the server requires a key
  MLES_KEY_FILE     The same as --key-file

Exit status: 0 after SIGTERM or SIGINT, 2 for an error in the settings, and 1 for other failures.";

/// Errors name the same options as those of `mles pub`.
pub(crate) const HINTS: TrustHints = TrustHints::COMMAND_LINE;

/// The checked [`Arguments`] and variables.
pub(crate) struct Settings {
    /// The address of the server without the key of a link.
    pub(crate) url: String,
    pub(crate) server: Address,
    pub(crate) server_key: Option<Key>,
    pub(crate) trust: Trust,
    pub(crate) listen: SocketAddr,
    pub(crate) access: Access,
    pub(crate) resync: bool,
    pub(crate) binary: bool,
    pub(crate) history: usize,
    pub(crate) max_message: usize,
    pub(crate) max_names: usize,
    pub(crate) timeout: Duration,
    /// Likely errors in the settings, for the log.
    pub(crate) warnings: Vec<String>,
}

impl Settings {
    /// The error is one line that says what to do, and has no key in it.
    pub(crate) fn read(given: Arguments) -> Result<Self, String> {
        let link = Link::parse(&given.url);
        if link.secret.is_some() || given.channel.iter().any(|name| mentions_secret(name)) {
            return Err("v1 is not encrypted, so it can't join a private channel: give the server's address, and a name with --channel".into());
        }
        let server = Address::parse_typed(&link.address)?;
        let linked_trust = link.trust()?;
        let mut warnings = Vec::new();
        let server_key = server_key(link.key, given.key_file, &mut warnings)?;
        let mut channels = channels(&given.channel);
        if channels.is_empty() {
            channels.extend(link.channel);
        }
        if channels.iter().any(|name| could_be_secret(name)) {
            return Err("a channel's name looks like the secret of a private channel, which v1 can't join: choose another name".into());
        }
        let access = access(
            channels,
            given.address_hashes,
            server_key.as_ref(),
            &mut warnings,
        )?;
        let trust = match (given.ca, given.fingerprint) {
            (Some(path), _) => {
                Trust::Certificates(trusted_certificates(&NamedFile::new("--ca", path))?)
            }
            (None, Some(text)) => {
                Trust::fingerprint(&text).map_err(|why| format!("--fingerprint: {why}"))?
            }
            (None, None) if given.insecure => Trust::Anyone,
            (None, None) => linked_trust,
        };
        Ok(Self {
            url: link.address,
            server,
            server_key,
            trust,
            listen: given.listen,
            access,
            resync: given.resync,
            binary: given.binary,
            history: given.history,
            max_message: given.max_message,
            max_names: given.max_names,
            timeout: given.timeout,
            warnings,
        })
    }
}

/// The channels of `--channel`, in the forms that `mles invite` accepts.
///
/// Each value also counts exactly as it is written, because a v1 device may use any bytes as its channel.
fn channels(values: &[String]) -> Vec<String> {
    let mut channels = Vec::new();
    for value in values {
        let items = channel_list::split(value).filter(|item| !item.is_empty());
        let mut names: Vec<_> = items.map(channel_list::decode).collect();
        if names.is_empty() || is_name(value) && !names.contains(value) {
            names.push(value.clone());
        }
        channels.extend(names);
    }
    channels
}

fn access(
    channels: Vec<String>,
    address_hashes: bool,
    server_key: Option<&Key>,
    warnings: &mut Vec<String>,
) -> Result<Access, String> {
    if channels.is_empty() {
        return Err("the channel is missing: add --channel NAME for each channel of v1".into());
    }
    if !channels.iter().all(|channel| is_name(channel)) {
        return Err(format!("--channel: give a name of 1 to {NAME_MAX} bytes"));
    }
    let mut own_keys = |name| match variable(name, warnings)? {
        Some(key) if Some(&key) == server_key => Err(format!(
            "{name} is the key of the server, which could be guessed from v1's hashes: give v1 a key of its own"
        )),
        key => Ok(with_written_form(name, key)),
    };
    let (keys, address_keys) = (own_keys("MLES_V1_KEY")?, own_keys("MLES_V1_ADDR_KEY")?);
    if !address_hashes && !address_keys.is_empty() {
        return Err("MLES_V1_ADDR_KEY has no effect: add --address-hashes, or unset it".into());
    }
    if !address_hashes && keys.is_empty() {
        return Err(
            "MLES_V1_KEY is missing: set it to the key that the v1 clients have in MLES_KEY".into(),
        );
    }
    if channels.iter().any(|channel| channel.ends_with('*')) {
        warnings.push("--channel: * is not a wildcard here: name each channel".into());
    }
    Ok(Access {
        channels,
        keys,
        address_hashes,
        address_keys,
    })
}

/// The key of a variable, and also its exact value if that has a line end or a byte-order mark.
///
/// A v1 device that gets the same value does not remove them.
fn with_written_form(name: &str, key: Option<Key>) -> Vec<Key> {
    let written = std::env::var_os(name).and_then(|value| Key::new(value.as_encoded_bytes()));
    let mut keys: Vec<_> = key.into_iter().chain(written).collect();
    keys.dedup();
    keys
}

fn server_key(
    linked: Option<Key>,
    file: Option<PathBuf>,
    warnings: &mut Vec<String>,
) -> Result<Option<Key>, String> {
    let file = match (linked, file, variable("MLES_KEY", warnings)?) {
        (None, None, None) => match key_file_variable() {
            Some(file) => file,
            None => return Ok(None),
        },
        (linked, None, variable) => return Ok(linked.or(variable)),
        (None, Some(path), None) => NamedFile::new("--key-file", path),
        _ => return Err("the link or MLES_KEY has a key already: leave --key-file out".into()),
    };
    let text = key::decode_file(file.read_whole(64 << 10, "a file whose first line is the key")?);
    let line = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let name = &file.name;
    if line.starts_with(b"-----BEGIN ") {
        return Err(format!(
            "{name}: this is a PEM file: give a file whose first line is the key (a certificate goes to --ca)"
        ));
    }
    warnings.extend(key_warnings(name, line));
    let error = |_| format!("{name}: write the key in the first line, in 1 to {KEY_MAX} bytes");
    key::key_of(line).map(Some).map_err(error)
}

fn key_file_variable() -> Option<NamedFile> {
    let value = std::env::var_os("MLES_KEY_FILE")?;
    let path = value
        .to_str()
        .map_or(&*value, |text| unquoted(text).as_ref());
    (!path.is_empty()).then(|| NamedFile::new("MLES_KEY_FILE", path))
}

fn variable(name: &str, warnings: &mut Vec<String>) -> Result<Option<Key>, String> {
    let Some(value) = std::env::var_os(name) else {
        return Ok(None);
    };
    warnings.extend(key_warnings(name, value.as_encoded_bytes()));
    let error = |why| format!("{name} {why}: set it to the key, or unset it");
    key::key_of(value.as_encoded_bytes())
        .map(Some)
        .map_err(error)
}

fn key_warnings(name: &str, text: &[u8]) -> impl Iterator<Item = String> {
    let found = key::warnings(text).into_iter();
    found.map(move |what| format!("{name}: the key {what}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(option: &str, value: &str) -> Option<Arguments> {
        Arguments::try_parse_from(["mles-v1", "wss://h", option, value]).ok()
    }

    #[test]
    fn options_take_the_forms_of_the_server() {
        for (text, address) in [
            ("8078", "127.0.0.1:8078"),
            ("localhost:9", "127.0.0.1:9"),
            ("192.0.2.1", "192.0.2.1:8077"),
            ("[::1]:9\r", "[::1]:9"),
        ] {
            assert_eq!(parse("--listen", text).unwrap().listen.to_string(), address);
        }
        for text in ["90", "90s", "1m30s"] {
            assert_eq!(parse("--timeout", text).unwrap().timeout.as_secs(), 90);
        }
        assert_eq!(parse("--max-message", "8KiB").unwrap().max_message, 8192);
        assert_eq!(parse("--history", "1_000").unwrap().history, 1000);
        for (option, value) in [
            ("--timeout", "0"),
            ("--timeout", "2h"),
            ("--max-message", "16MiB"),
            ("--max-names", "0"),
            ("--history", "1001"),
            ("--listen", "example.org"),
        ] {
            assert!(parse(option, value).is_none(), "{option} {value}");
        }
    }
}
