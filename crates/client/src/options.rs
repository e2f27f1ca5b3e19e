//! Settings of a client.

use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use mles_common::link::Link;
use mles_common::secret::{Secret, could_be_secret};
use mles_common::tls::client_trust::{Trust, TrustHints};
use mles_sansio::client::{ClientConfig, Device, HistoryOptions, Position};
use mles_sansio::unstable::compose_query;
use mles_sansio::{Frame, Key};

use crate::Error;
use crate::feed::Cursor;

/// Name, channel and behaviour of a client.
///
/// ```
/// use mles_client::Options;
///
/// let options = Options::new("weather", "garden").key("secret").retry(true);
/// ```
#[derive(Clone, Debug)]
pub struct Options {
    /// The settings of the core's client, for the commands.
    #[doc(hidden)]
    pub config: ClientConfig,
    pub(crate) trust: Trust,
    pub(crate) max_message: usize,
    /// How errors name the settings for trust.
    pub(crate) hints: TrustHints,
    empty_key: bool,
    /// The error of the last setting for trust.
    trust_error: Option<String>,
    /// If the channel is private.
    pub(crate) secret: Option<Secret>,
    /// Whether the key is bound to the name, so that the server has to see it (D1.7).
    pub(crate) is_bound: bool,
    pub(crate) name_from_key: bool,
    pub(crate) history: HistoryOptions,
    pub(crate) cursor: Option<Cursor>,
    pub(crate) deletions: bool,
    device: Option<String>,
    /// A key, because that type keeps its value out of logs.
    person: Option<Key>,
}

impl Options {
    /// Without a key, and with the certificates that the operating system trusts.
    #[must_use]
    pub fn new(name: &str, channel: &str) -> Self {
        Self {
            config: ClientConfig {
                keep_alive: true,
                resend_after_crash: true,
                await_stored: true,
                skip_rejected: true,
                ..ClientConfig::new(name, channel)
            },
            trust: Trust::System,
            max_message: 64 << 20,
            hints: TrustHints::LIBRARY,
            empty_key: false,
            trust_error: None,
            secret: None,
            is_bound: false,
            name_from_key: false,
            history: HistoryOptions::default(),
            cursor: None,
            deletions: false,
            device: None,
            person: None,
        }
    }

    /// The channel, key, name and pin of a link, such as `mles invite` prints. The link is also the address to connect to.
    /// `name` is used if the link has none. A name that came with the key gets a number while another device uses it.
    ///
    /// ```
    /// let link = "https://example.org/mles/#channel=garden&key=p3vu";
    /// let options = mles_client::Options::from_link(link, "weather")?;
    /// # Ok::<(), mles_client::Error>(())
    /// ```
    ///
    /// # Errors
    /// The link has no channel, or a damaged secret or pin.
    pub fn from_link(link: &str, name: &str) -> Result<Self, Error> {
        let link = Link::parse(link);
        let name = link.name.as_deref().unwrap_or(name);
        let invalid = |why: &str| Error::Invalid(why.to_owned());
        let options = match (
            link.secret.clone().transpose().map_err(invalid)?,
            &link.channel,
        ) {
            (Some(secret), _) => Self::private(name, secret),
            (None, Some(channel)) => Self::new(name, channel),
            (None, None) => {
                return Err(invalid(
                    "the link has no #channel=: give all of it, or use Options::new",
                ));
            }
        };
        let is_bound = link.bound_name().is_some();
        let mut options = options.rename_if_taken(is_bound).key_is_bound(is_bound);
        options.trust = link.trust().map_err(invalid)?;
        options.config.key = link.key;
        Ok(options)
    }

    /// For a [`Feed`](crate::feed::Feed) that starts with the `last` newest messages of each channel. `channels` lists up
    /// to 64 names and prefixes, such as `house.*,garden`. In a name, write `%`, `,` and `*` as `%25`, `%2C` and `%2A`.
    #[must_use]
    pub fn feed(channels: &str, last: u64) -> Self {
        Self::new(crate::feed::DEFAULT_NAME, channels)
            .last(last)
            .name_from_key(true)
    }

    /// Continues a feed after a [cursor](crate::feed::Feed::cursor) of an earlier feed, with all messages since then.
    #[must_use]
    pub fn resume_feed(mut self, cursor: impl Into<Option<Cursor>>) -> Self {
        self.cursor = cursor.into();
        self
    }

    /// For a [private channel](crate#private-channels), whose server can read neither names nor messages.
    #[must_use]
    pub fn private(name: &str, secret: Secret) -> Self {
        Self::new(name, "").secret(secret)
    }

    /// Joins the channel of this secret in place of the one with a name, for the commands.
    #[doc(hidden)]
    #[must_use]
    pub fn secret(mut self, secret: Secret) -> Self {
        self.config.channel = secret.channel();
        self.secret = Some(secret);
        self
    }

    /// Whether the key is bound to the client's name. The server then sees that name on a private channel, too.
    /// Default: no.
    #[must_use]
    pub fn key_is_bound(mut self, is_bound: bool) -> Self {
        self.is_bound = is_bound;
        self
    }

    /// Whether the client asks the server for the name that its key is bound to, and joins under that name. The
    /// client's own name applies if the channel requires no bound name, or if the server is too old to tell. Default:
    /// yes for a feed, otherwise no.
    ///
    /// On a private channel, the client always asks, and keeps its own name inside the messages.
    #[must_use]
    pub fn name_from_key(mut self, asks: bool) -> Self {
        self.name_from_key = asks;
        self
    }

    /// The key that the server shares with its clients.
    #[must_use]
    pub fn key(mut self, key: impl AsRef<[u8]>) -> Self {
        self.config.key = Key::new(key.as_ref());
        self.empty_key = self.config.key.is_none();
        self
    }

    /// Whether the client joins as `NAME-2`, `NAME-3` and so on while its name is in use. Default: no, it ends with
    /// [`Error::Refused`].
    #[must_use]
    pub fn rename_if_taken(mut self, rename: bool) -> Self {
        self.config.rename_if_taken = rename;
        self
    }

    /// Lets the client share its name with up to eight other devices of the same user. Their messages arrive like those
    /// of other members. `id` has 1 to 64 bytes, and must differ on each device. Default: a name can be on a channel only
    /// once.
    ///
    /// The name must be bound to the key, or all devices need the same [`person`](Self::person).
    #[must_use]
    pub fn device(mut self, id: &str) -> Self {
        self.device = Some(id.to_owned());
        self
    }

    /// A secret of 16 to 64 bytes, which proves that [devices](Self::device) with a free name belong to one user. On a
    /// private channel, the default is derived from the channel's secret.
    #[must_use]
    pub fn person(mut self, secret: &str) -> Self {
        self.person = Key::new(secret.as_bytes());
        self
    }

    /// Whether to omit messages that are too big for the server, see `Client::take_left_out`. Default: no, the client
    /// ends with [`Error::Refused`].
    #[must_use]
    pub fn leave_out_too_big(mut self, leave_out: bool) -> Self {
        self.config.skip_too_big = leave_out;
        self
    }

    /// Whether to keep accepted messages for 10 s, and send them again if a server with entries has lost them in a crash.
    /// They take up to 32 MiB. On a channel with an archive, the client also keeps each message until the server has
    /// stored it. Without this option, the client does not learn of a storage failure, and never returns
    /// [`Error::NotStored`]. Default: yes.
    #[must_use]
    pub fn resend_after_crash(mut self, resend: bool) -> Self {
        self.config.resend_after_crash = resend;
        self.config.await_stored = resend;
        self
    }

    /// The servers that the client trusts. Default: [`Trust::System`], and the server with the pin of the link.
    #[must_use]
    pub fn trust(self, trust: Trust) -> Self {
        self.trust_if_valid(Ok(trust))
    }

    /// Trusts the server with this pin, or whose certificate has this SHA-256 fingerprint. Servers print both, and only
    /// the pin stays the same when the certificate is renewed.
    #[must_use]
    pub fn trust_fingerprint(self, fingerprint: &str) -> Self {
        self.trust_if_valid(Trust::fingerprint(fingerprint))
    }

    /// Trusts servers with a certificate in this PEM file, or one that is signed with it.
    #[must_use]
    pub fn trust_pem_file(self, path: impl Into<PathBuf>) -> Self {
        self.trust_if_valid(Trust::pem_file(path))
    }

    fn trust_if_valid(mut self, trust: Result<Trust, String>) -> Self {
        self.trust_error = trust.map(|trust| self.trust = trust).err();
        self
    }

    /// Whether to retry if the first connection fails. Default: no, so that a wrong address is reported.
    #[must_use]
    pub fn retry(mut self, retry: bool) -> Self {
        self.config.patient = retry;
        self
    }

    /// Whether to receive messages. Default: yes. A client that does not receive asks the server for no history.
    #[must_use]
    pub fn receive(mut self, receive: bool) -> Self {
        self.history.send_only = !receive;
        self
    }

    /// Starts with this number of the newest messages, and with no history at all for 0. The messages come from the
    /// server's archive if necessary. Default: the history that the server has in memory.
    #[must_use]
    pub fn last(mut self, messages: u64) -> Self {
        self.history.last = Some(messages);
        self
    }

    /// Starts with the messages that the server has accepted since this time, by the server's clock. Together with
    /// [`last`](Self::last), the later start counts. [`Event::Resumed`](crate::Event::Resumed) reports a possible gap
    /// if the server no longer has all of them. A server without entries sends its whole history instead.
    #[must_use]
    pub fn since(mut self, time: SystemTime) -> Self {
        let micros = time
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default()
            .as_micros();
        self.history.start = Some(u64::try_from(micros).unwrap_or(u64::MAX));
        self
    }

    /// Continues after a [position](crate::Client::position) of an earlier client. The messages since then count as
    /// [missed](crate::MessageAge::Missed). With a position, [`last`](Self::last) and [`since`](Self::since) have no
    /// effect. A position of another channel makes the start fail with [`Error::Invalid`].
    #[must_use]
    pub fn resume(mut self, position: impl Into<Option<Position>>) -> Self {
        self.history.position = position.into();
        self
    }

    /// Whether [`Client::next_update`](crate::Client::next_update) reports [deletions](crate::Update::Deleted).
    /// Default: no.
    #[must_use]
    pub fn deletions(mut self, deletions: bool) -> Self {
        self.deletions = deletions;
        self
    }

    /// The largest message to receive, in bytes. Larger ones are skipped. Default: 64 MiB.
    #[must_use]
    pub fn max_message(mut self, bytes: usize) -> Self {
        self.max_message = bytes;
        self
    }

    /// Sets how errors name the settings, for the commands.
    #[doc(hidden)]
    #[must_use]
    pub fn hints(mut self, hints: TrustHints) -> Self {
        self.hints = hints;
        self
    }

    /// The query for the key's name, if the client needs it (A12.1).
    pub(crate) fn query(&self) -> Option<Frame> {
        let config = &self.config;
        let asks = !self.is_bound && (self.name_from_key || self.secret.is_some());
        let key = config.key.as_ref().filter(|_| asks)?;
        Some(compose_query(&config.channel, key))
    }

    /// The complete settings of the core's client.
    pub(crate) fn client_config(&self) -> Result<ClientConfig, Error> {
        let position = self.history.position.as_ref();
        if position.is_some_and(|position| position.channel() != &*self.config.channel) {
            let why =
                "the position belongs to another channel: store one position for each channel";
            return Err(Error::Invalid(why.to_owned()));
        }
        Ok(ClientConfig {
            history: Some(self.history.clone()),
            device: self.device_fields()?,
            ..self.config.clone()
        })
    }

    /// The header fields for several devices, if the client uses them.
    fn device_fields(&self) -> Result<Option<Device>, Error> {
        let given = self.person.as_ref().map(Key::as_bytes);
        let given = given.map(|it| String::from_utf8_lossy(it).into_owned());
        let person = given.or_else(|| self.secret.as_ref().map(Secret::person)); // Y1.8
        let invalid =
            || Error::Invalid("a device needs 1 to 64 bytes, and a person 16 to 64".to_owned());
        let device = |id: &String| Device::new(id, person.as_deref()).ok_or_else(invalid);
        self.device.as_ref().map(device).transpose()
    }

    /// `link` is the address to connect to.
    pub(crate) fn check(mut self, link: &Link) -> Result<Self, Error> {
        let linked = link.trust().map_err(|why| Error::Invalid(why.to_owned()))?;
        if self.trust == Trust::System {
            self.trust = linked;
        }

        // The channel of a feed is a list.
        if self.config.channel.split([',', '*']).any(could_be_secret) {
            let why = "the channel's name looks like the secret of a private channel, which the server must not see: \
                       use Options::private, or choose another name";
            return Err(Error::Invalid(why.to_owned()));
        }

        let empty = "the key is empty: give the server's key, or none";
        let empty = self.empty_key.then(|| empty.to_owned());
        match empty.or(self.trust_error.take()) {
            Some(error) => Err(Error::Invalid(error)),
            None => Ok(self),
        }
    }
}
