//! The table of the server's settings. The command line, the variables, the keys of the configuration file,
//! `examples/mles.toml` and `docs/configuration.md` are made from it.
//!
//! To add a setting, add it here, and read it into a field of [`Config`](super::Config) in `Config::read`.

use super::kind::Kind::{self, Directory, File, Number, Switch, Text};
use super::kind::Unit::{Bytes, Count, Time};
use super::kind::{ANY, TIMEOUT};
use super::units::{GIB, KIB};
use super::{BRIDGES_MAX, PEERS_MAX};

/// A setting that the option `--KEY`, the variable `MLES_KEY` and the key in the configuration file can give.
pub(super) struct Setting {
    pub(super) key: &'static str,
    /// The short form of the option.
    pub(super) short: Option<char>,
    pub(super) kind: Kind,
    /// The value of a setting that is not given, as a user would write it; if there is an `example`, a description.
    pub(super) default: &'static str,
    /// What the configuration file shows in place of the default; several are an array.
    pub(super) example: &'static [&'static str],
    /// The line of `mles -h`, which leaves out settings without one.
    pub(super) summary: &'static str,
    /// Full sentences, with the keys of other settings in backticks.
    pub(super) help: &'static str,
}

/// What most settings have.
const SETTING: Setting = Setting {
    key: "",
    short: None,
    kind: File(1),
    default: "none",
    example: &[],
    summary: "",
    help: "",
};

/// Makes the table of settings. The comment of a setting is its help.
macro_rules! sections {
    ($($section:literal {
        $($(#[doc = $help:literal])+ $key:literal: $kind:expr $(, $field:ident: $value:expr)*;)+
    })+) => {
        &[$(($section, &[$(Setting {
            key: $key,
            kind: $kind,
            help: concat!($($help),+).trim_ascii_start(),
            $($field: $value,)*
            ..SETTING
        }),+])),+]
    };
}

/// All settings by section, in the order in which users see them.
pub(super) const SECTIONS: &[(&str, &[Setting])] = sections! {
    "Address and certificate" {
        /// Address to accept connections on: IPv4, or IPv6 in brackets. An address without a port gets that of `port`.
        "listen": Text("ADDR[:PORT]", ANY),
            default: "127.0.0.1 and ::1; all addresses with `domains`, `tls-cert` or `tls-self-signed`",
            example: &["0.0.0.0", "[::]:8077"],
            summary: "Address to listen on [default: this machine]";

        /// TCP port. 0 selects a free one. With `tls-cert` or `domains` the default is 443.
        "port": Number(Count("PORT"), 0..=65535), short: Some('p'), default: "8077",
            summary: "TCP port [default: 8077; with --domains 443]";

        /// Certificate chain in PEM format, the server's own certificate first. Needs `tls-key`. The server chooses the
        /// certificate by the name that a client asks for (SNI); the first one is the default. It reloads changed files
        /// within seconds, and at once on SIGHUP. Without a certificate it makes one for this machine, and accepts
        /// connections from this machine only.
        "tls-cert": File(ANY), example: &["fullchain.pem"], summary: "Certificate chain, PEM; needs `tls-key`";

        /// Private key of the certificate in PEM format. Needs `tls-cert`. Several keys are in the order of their
        /// certificates.
        "tls-key": File(ANY), example: &["privkey.pem"];

        /// Name of this server in the DNS. The server gets a certificate for it from Let's Encrypt, renews it, and
        /// accepts connections on all addresses. It must be reachable from the Internet under this name, on port 443 or
        /// with `redirect` on port 80. By using it you accept the terms of the authority. For names that can't be
        /// validated in this way, such as *.example.org, use `tls-cert`.
        "domains": Text("NAME", ANY), short: Some('d'),
            example: &["example.org", "www.example.org"],
            summary: "Get a free certificate for this name";

        /// Name or IP address under which other machines in this network, such as phones, reach the server. The server
        /// makes a certificate for it, which browsers warn about once, and accepts connections on all addresses. Not
        /// together with `tls-cert`.
        "tls-self-signed": Text("NAME", ANY), example: &["192.168.1.20", "nas.local"],
            summary: "Make a certificate for others in this network";

        /// File whose first line is the shared key that clients must prove they know. Spaces and quotes are part of the
        /// key. MLES_KEY sets the key itself; give only one of them. Without a key, and without `keys`, everybody may join.
        "key-file": File(1), example: &["shared.key"],
            summary: "Shared key of the clients, or set MLES_KEY";

        /// File with a key for each person or device, and what it may do on which channels. mles invite adds a line to
        /// it. The server reloads a changed file within seconds, and closes the sessions that it does not allow any
        /// more. The shared key stays valid beside it.
        "keys": File(1), example: &["keys"];
    }
    "Certificate authority" {
        /// Contact for the authority.
        "email": Text("ADDRESS", ANY), short: Some('e'), example: &["admin@example.org"];

        /// Directory that keeps the account and the certificates. Without them the server would get new ones at each
        /// start, which the authority allows only a few times a week.
        "cache": Directory, short: Some('c'), default: "~/.local/share/mles/acme",
            example: &["/var/lib/mles/acme"];

        /// Use Let's Encrypt's staging environment: for trials, with certificates that nobody trusts.
        "staging": Switch, short: Some('s'), default: "false";

        /// Another authority that speaks ACME (RFC 8555).
        "acme-directory": Text("URL", 1), default: "Let's Encrypt",
            example: &["https://acme.example/directory"];

        /// CA certificates in PEM format that the server trusts for connections to `acme-directory`. Without it, those
        /// that this machine trusts.
        "acme-ca": File(1), example: &["authority.pem"];

        /// ACME profile for the certificate, such as shortlived. The authority lists the profiles that it offers.
        "acme-profile": Text("NAME", 1), example: &["shortlived"];

        /// Id of the account that an authority such as ZeroSSL has given you (external account binding). Needs
        /// `acme-eab-key-file`.
        "acme-eab-kid": Text("ID", 1), example: &["kid-1"];

        /// File whose first line is the key of that account, in base64url, as the authority shows it.
        "acme-eab-key-file": File(1), example: &["eab.key"];
    }
    "Web site" {
        /// Directory with the web sites: one folder for each host name, such as example.org. If the directory itself
        /// has an index.html, it is the site for all other names. The chat page is then at /mles/, and also at / for a
        /// site without an index.html.
        "wwwroot": Directory, short: Some('w'), example: &["/var/www"];

        /// Memory for compressed files, in MB. 0 switches compression off, except for precompressed files: .br, .zst or
        /// .gz next to the original.
        "compression-cache": Number(Count("MB"), 0..=65_536), short: Some('C'), default: "24";

        /// Let pages of other sites read the files (CORS). The site's own pages become cross-origin isolated, which
        /// some programs in WebAssembly need.
        "cors": Switch, default: "false";

        /// Response header for all files. It replaces the server's default header of that name. An empty value removes
        /// that header.
        "web-header": Text("NAME: VALUE", ANY), example: &["X-Frame-Options: SAMEORIGIN"];

        /// Pass requests for paths below PREFIX to another server, without the prefix. The longest matching prefix
        /// applies, and takes precedence over files.
        "proxy": Text("PREFIX=URL", ANY), short: Some('P'),
            example: &["/api=http://127.0.0.1:3000"];

        /// Listen on port 80, too, and send browsers to the TLS port.
        "redirect": Switch, short: Some('r'), default: "false";

        /// Port that `redirect` listens on, if something else forwards port 80 to it.
        "redirect-port": Number(Count("PORT"), 1..=65535), default: "80";
    }
    "Behind a proxy" {
        /// Loopback address or Unix socket path for connections without TLS from a proxy on this machine. The server
        /// trusts the client's address that the proxy reports (X-Forwarded-For, or the PROXY protocol), so that its
        /// limits count clients instead of the proxy.
        "listen-plain": Text("ADDR:PORT|PATH", ANY),
            example: &["127.0.0.1:8080", "/run/mles/mles.sock"];

        /// Address or network of proxies that connect with TLS, such as one on another machine. The server trusts the
        /// client's address that they report, as with `listen-plain`.
        "trusted-proxy": Text("ADDR[/BITS]", ANY), example: &["192.0.2.7", "10.0.0.0/8"];
    }
    "History" {
        /// Messages kept per channel. 0 keeps none.
        "limit": Number(Count("N"), 0..=1_000_000), short: Some('l'), default: "200";

        /// Bytes kept per channel, at most `history-bytes`. Above this limit, large messages such as images go first. 0
        /// keeps none. The default is at most a quarter of `history-bytes`.
        "history-channel-bytes": Number(Bytes, 0..=1024 * GIB), default: "8MiB";

        /// Bytes kept in all channels together. 0 keeps none.
        "history-bytes": Number(Bytes, 0..=1024 * GIB), default: "64MiB";

        /// File that keeps the history when the server restarts: an SQLite database. It can grow to four times
        /// `history-bytes` plus 64 MiB. Without it, a restart forgets the history.
        "history-file": File(1), example: &["/var/lib/mles/history.db"];
    }
    "Sessions" {
        /// Largest message. The server closes the session of a client that sends a larger one.
        "max-message": Number(Bytes, 4 * KIB..=GIB), default: "16MiB";

        /// Bytes that may wait for a client that reads slowly. Above this limit, its session is marked as lagging: it
        /// gets nothing more, and is closed when the client reads again. One message always fits into an empty outbox.
        "outbox": Number(Bytes, 4 * KIB..=GIB), default: "1MiB";

        /// Time in which a client has to read the history when it joins.
        "replay-timeout": TIMEOUT, default: "1m";

        /// Time for the TLS handshake.
        "handshake-timeout": TIMEOUT, default: "10s";

        /// Time from the WebSocket upgrade to the first message.
        "header-timeout": TIMEOUT, default: "10s";

        /// Silence after which the server pings a client. It closes the session when the fourth ping would be due.
        "ping-interval": TIMEOUT, default: "24s";

        /// Time in which a session has to answer when a second one with the same name wants to join.
        "probe-timeout": TIMEOUT, default: "5s";
    }
    "Limits" {
        /// Maximum number of concurrent sessions. The server refuses further ones.
        "max-sessions": Number(Count("N"), 1..=10_000_000),
            default: "80% of the file descriptor limit", example: &["10000"];

        /// Maximum number of concurrent connections that are not sessions, or not yet. Above it, the server closes one
        /// of the source that has the most of them. It does not limit files: the name is that of an earlier server.
        "filelimit": Number(Count("N"), 1..=1_000_000), short: Some('f'), default: "256";

        /// New connections per minute from one IPv4 address or IPv6 /64 network, checked before TLS. It does not limit
        /// messages. 0 means no limit.
        "rate-limit": Number(Count("N"), 0..=1_000_000), default: "0";

        /// Maximum number of concurrent connections from one IPv4 address or IPv6 /64 network. Connections from this
        /// machine do not count. 0 means no limit.
        "per-ip-limit": Number(Count("N"), 0..=1_000_000), default: "256";

        /// Threads that serve connections. Each one above two raises the memory limit for messages by four times
        /// `max-message`.
        "threads": Number(Count("N"), 1..=super::THREADS_MAX as u64), default: "one per core",
            example: &["2"];
    }
    "Peering" {
        /// Valkey or Redis database that any number of servers use to share their channels and history. It has the form
        /// rediss://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], or unix:///PATH; redis:// without TLS is for this
        /// machine. All users of a machine can see command-line arguments, so give a password with MLES_BACKBONE or in
        /// the configuration file. The certificate is checked like that of a `peer`.
        "backbone": Text("URL", 1), example: &["rediss://:PASSWORD@db.example"];

        /// Peer server to connect to. Channels are shared in both directions. Peers are in order of preference: if one
        /// can't be reached, the server tries the next.
        "peer": Text("wss://HOST[:PORT]", PEERS_MAX),
            example: &["wss://one.example", "wss://two.example:8077"];

        /// File with more peers, one per line, which come after those of `peer`. # begins a comment. The server reloads
        /// a changed file within seconds, and at once on SIGHUP.
        "peers-file": File(1), example: &["peers.txt"];

        /// Web page with more peers, in the format of `peers-file`, which come after those. The server fetches it at
        /// startup, without waiting for it, then every `peers-url-interval` and on SIGHUP. If that fails, the previous
        /// list stays in use. The certificate of the page must be signed by an authority that this machine trusts, or
        /// match `peer-ca` or `peer-fingerprint`.
        "peers-url": Text("https://HOST[:PORT]/PATH", 1),
            example: &["https://lists.example/peers.txt"];

        /// Time between two fetches of `peers-url`. After a failed one, the server retries after 1 s, and doubles the
        /// delay each time.
        "peers-url-interval": Number(Time, 1_000..=24 * 3_600_000), default: "5m";

        /// File whose first line is the peer key. The servers of a network must prove that they know it, and trust each
        /// other with every channel. It should not be the clients' key. MLES_PEER_KEY sets the key itself; give only
        /// one of them. Without a peer key the server accepts no peers.
        "peer-key-file": File(1), example: &["peers.key"];

        /// Accept peers without a key. Then everybody who can connect can be a peer, and read and write every channel.
        /// Not together with a peer key.
        "open-peering": Switch, default: "false";

        /// Certificates of peers, or of the authorities that signed them, in PEM format. The server reads the file
        /// again for each connection to a peer. Without it, and without `peer-fingerprint`, the authorities that this
        /// machine trusts are valid.
        "peer-ca": File(1), example: &["peers.pem"];

        /// SHA-256 fingerprint of a peer's certificate, as that peer prints it. With `peer-ca`, either one has to
        /// match.
        "peer-fingerprint": Text("SHA256", ANY),
            example: &["6c572a0b008e1df2439a5b70c1e68f3d2491b07c5ed819a642fb3087d56e931c"];

        /// Server without peering. This one connects to it as a client, once for each channel in use here, with the
        /// clients' key if there is one. Only one server of a network should have a bridge to it. Its certificate must
        /// be signed by an authority that this machine trusts, or match `peer-ca` or `peer-fingerprint`.
        "bridge": Text("wss://HOST[:PORT]", BRIDGES_MAX), example: &["wss://older.example"];
    }
    "Notifications" {
        /// Push service that devices may use, besides those of Apple, Google, Microsoft and Mozilla. Every client can
        /// make the server post to it. Its certificate must be signed by an authority that this machine trusts.
        "push-service": Text("HOST[:PORT]", ANY), example: &["push.example.org"];
    }
    "Log" {
        /// Format of log lines: text, or json for one object per line. RUST_LOG sets the level.
        "log-format": Text("FORMAT", 1), default: "text";
    }
    "Operation" {
        /// Address where the server offers metrics for Prometheus, over plain HTTP at /metrics. A port alone means
        /// 127.0.0.1, and an address alone means port 8078. Anyone who can connect can read them.
        "metrics": Text("ADDR[:PORT]", 1), example: &["127.0.0.1:8078"];
    }
};

/// The first section: `--help` lists it with the general options.
pub(super) const GENERAL: &str = SECTIONS[0].0;

/// The option for the file with the others.
pub(super) const CONFIG: &Setting = &Setting {
    key: "config",
    summary: "Read settings from a TOML file",
    help: "TOML file with settings, such as limit = 200. Relative file names in it start from its directory.",
    ..SETTING
};

/// An option of `mles pub` and `mles sub`.
pub(super) const CLIENT_TIMEOUT: &Setting = &Setting {
    key: "timeout",
    kind: Number(Time, 10..=24 * 3_600_000),
    ..SETTING
};

/// All settings of the server, in order.
pub(super) fn all() -> impl Iterator<Item = &'static Setting> {
    SECTIONS.iter().flat_map(|(_, settings)| *settings)
}

/// All settings that have a variable: those of the server, and two options.
pub(super) fn with_variables() -> impl Iterator<Item = &'static Setting> {
    all().chain([CONFIG, CLIENT_TIMEOUT])
}

/// The setting of a key that the code names.
pub(super) fn get(key: &str) -> &'static Setting {
    let found = with_variables().find(|setting| setting.key == key);
    found.expect("a key of the table")
}

impl Setting {
    /// Its variable.
    pub(super) fn variable(&self) -> String {
        format!("MLES_{}", self.key.to_uppercase().replace('-', "_"))
    }

    /// The default, if it is a number.
    pub(super) fn default_number(&self) -> Option<u64> {
        match &self.kind {
            Number(unit, range) => unit.parse(self.default, range).ok(),
            Switch | File(_) | Directory | Text(..) => None,
        }
    }

    /// A line of the configuration file that sets it to the example, or else to the default.
    pub(super) fn line(&self) -> String {
        let quote = |value: &&str| match self.kind {
            Number(Count(_), _) | Switch => (*value).to_owned(),
            Number(Bytes | Time, _) | File(_) | Directory | Text(..) => format!("\"{value}\""),
        };
        let values: Vec<_> = self.example.iter().map(quote).collect();
        match &values[..] {
            [] => format!("{} = {}", self.key, quote(&self.default)),
            [value] => format!("{} = {value}", self.key),
            values => format!("{} = [{}]", self.key, values.join(", ")),
        }
    }

    /// What users have to know beside `help`, such as `range: 0 to 65535`.
    pub(super) fn details(&self) -> Vec<String> {
        let limit = match (&self.kind, self.kind.most()) {
            (Number(unit, range), _) => Some(format!("range: {}", unit.show_range(range))),
            (_, 1) => None,
            (_, ANY) => Some("repeatable".to_owned()),
            (_, most) => Some(format!("repeatable, at most {most}")),
        };
        let default = format!("default: {}", self.default);
        limit.into_iter().chain([default]).collect()
    }
}
