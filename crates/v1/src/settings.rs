//! Options and environment variables.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, value_parser};
use mles_client::{Key, Trust};
use mles_common::client::link::{Link, mentions_secret};
use mles_common::io::address::Address;
use mles_common::io::file::NamedFile;
use mles_common::tls::client_trust::TrustHints;
use mles_common::tls::pem::trusted_certificates;

use crate::admission::{Access, NAME_MAX, is_name};

/// Lets clients and servers of Mles v1 (TCP, CBOR) join channels of an Mles v2 server.
///
/// v1 is not encrypted. Whoever is on the way can read and forge its messages, so use it only in a network that you trust.
#[derive(Parser)]
#[command(name = "mles-v1", version, after_help = VARIABLES)]
pub(crate) struct Arguments {
    /// Address of the server: wss://HOST or wss://HOST:PORT. Or the link of an invitation in quotes
    url: String,
    /// Address to accept v1 connections on
    #[arg(long, value_name = "ADDR:PORT", default_value = "127.0.0.1:8077")]
    listen: SocketAddr,
    /// Channel that v1 clients may join. Repeat it for more channels
    #[arg(short, long, value_name = "NAME")]
    channel: Vec<String>,
    /// File whose first line is the key of the server, in place of MLES_KEY
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// PEM file with the certificate of the server, or of the authority that signed it
    #[arg(long, value_name = "FILE", group = "trust")]
    ca: Option<PathBuf>,
    /// SHA-256 fingerprint of the server's certificate, as the server prints it
    #[arg(long, value_name = "SHA256", group = "trust")]
    fingerprint: Option<String>,
    /// Accept any certificate. Whoever is in between can read and change everything
    #[arg(long, group = "trust")]
    insecure: bool,
    /// Admit clients that hash their address in place of a key. Without MLES_V1_ADDR_KEY, that is everybody
    #[arg(long)]
    address_hashes: bool,
    /// Publish the messages that a reconnecting v1 server has and the server lacks (ResyncMsg)
    #[arg(long)]
    resync: bool,
    /// Publish all messages as binary. Otherwise those in UTF-8 are text
    #[arg(short, long)]
    binary: bool,
    /// Messages of the history that a client gets when it joins, 0 to 1000
    #[arg(long, value_name = "COUNT", default_value_t = 100, value_parser = value_parser!(u16).range(..=1000))]
    history: u16,
    /// Largest message in either direction, 4096 to 16000000
    #[arg(long, value_name = "BYTES", default_value_t = 65_536, value_parser = value_parser!(u32).range(4096..=16_000_000))]
    max_message: u32,
    /// Names that can be on the server at once, in all channels, 1 to 4096
    #[arg(long, value_name = "COUNT", default_value_t = 256, value_parser = value_parser!(u16).range(1..=4096))]
    max_names: u16,
    /// Time for a first frame, for the server to respond, and for a client to read a frame, 1 to 3600
    #[arg(long, value_name = "SECONDS", default_value_t = 30, value_parser = value_parser!(u16).range(1..=3600))]
    timeout: u16,
}

const VARIABLES: &str = "\
Environment:
  MLES_V1_KEY       Key of the v1 clients, which they have in MLES_KEY. It must differ from that of the server
  MLES_V1_ADDR_KEY  With --address-hashes: the key that v1 clients have in MLES_ADDR_KEY
  MLES_KEY          Key of the server, if it has one

Exit codes: 0 after SIGTERM or SIGINT, 2 for a mistake in the settings, 1 for other failures.";

/// Errors name the same options as those of `mles pub`.
pub(crate) const HINTS: TrustHints = TrustHints::COMMAND_LINE;

/// Bytes of the longest key, as in the server.
const KEY_MAX: usize = 4096;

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
}

impl Settings {
    /// The error is one line that says what to do, and has no key in it.
    pub(crate) fn read(given: Arguments) -> Result<Self, String> {
        let link = Link::parse(&given.url);
        if link.secret.is_some() || given.channel.iter().any(|name| mentions_secret(name)) {
            return Err("v1 is not encrypted, so it can't join a private channel: give the server's address, and a name with --channel".into());
        }
        let server = Address::parse_typed(&link.address)?;
        let server_key = server_key(link.key, given.key_file)?;
        let mut channels = given.channel;
        if channels.is_empty() {
            channels.extend(link.channel);
        }
        let access = access(channels, given.address_hashes, server_key.as_ref())?;
        let trust = match (given.ca, given.fingerprint) {
            (Some(path), _) => {
                Trust::Certificates(trusted_certificates(&NamedFile::new("--ca", path))?)
            }
            (None, Some(text)) => {
                Trust::fingerprint(&text).map_err(|why| format!("--fingerprint: {why}"))?
            }
            (None, None) if given.insecure => Trust::Anyone,
            (None, None) => Trust::System,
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
            history: given.history.into(),
            max_message: given.max_message as usize,
            max_names: given.max_names.into(),
            timeout: Duration::from_secs(given.timeout.into()),
        })
    }
}

fn access(
    channels: Vec<String>,
    address_hashes: bool,
    server_key: Option<&Key>,
) -> Result<Access, String> {
    if channels.is_empty() {
        return Err("the channel is missing: add --channel NAME for each channel of v1".into());
    }
    if !channels.iter().all(|channel| is_name(channel)) {
        return Err(format!("--channel: give a name of 1 to {NAME_MAX} bytes"));
    }
    let own_key = |name| match variable(name)? {
        Some(key) if Some(&key) == server_key => Err(format!(
            "{name} is the key of the server, which could be guessed from v1's hashes: give v1 a key of its own"
        )),
        key => Ok(key),
    };
    let (key, address_key) = (own_key("MLES_V1_KEY")?, own_key("MLES_V1_ADDR_KEY")?);
    if !address_hashes && address_key.is_some() {
        return Err("MLES_V1_ADDR_KEY has no effect: add --address-hashes, or unset it".into());
    }
    if !address_hashes && key.is_none() {
        return Err(
            "MLES_V1_KEY is missing: set it to the key that the v1 clients have in MLES_KEY".into(),
        );
    }
    Ok(Access {
        channels,
        key,
        address_hashes,
        address_key,
    })
}

fn server_key(linked: Option<Key>, file: Option<PathBuf>) -> Result<Option<Key>, String> {
    let file = match (linked, file, variable("MLES_KEY")?) {
        (linked, None, variable) => return Ok(linked.or(variable)),
        (None, Some(path), None) => NamedFile::new("--key-file", path),
        _ => return Err("the link or MLES_KEY has a key already: leave --key-file out".into()),
    };
    let text = file.read_text(64 << 10, "a file whose first line is the key")?;
    let line = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let key = Key::new(line.strip_suffix(b"\r").unwrap_or(line));
    match key.filter(|key| key.as_bytes().len() <= KEY_MAX) {
        None => Err(format!(
            "--key-file: write the key in the first line, in 1 to {KEY_MAX} bytes"
        )),
        key => Ok(key),
    }
}

fn variable(name: &str) -> Result<Option<Key>, String> {
    let Some(value) = std::env::var_os(name) else {
        return Ok(None);
    };
    match Key::new(value.as_encoded_bytes()).filter(|_| value.len() <= KEY_MAX) {
        None => Err(format!(
            "{name} is empty or longer than {KEY_MAX} bytes: set it to the key, or unset it"
        )),
        key => Ok(key),
    }
}
