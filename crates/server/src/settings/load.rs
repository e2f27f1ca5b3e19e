//! Reads each setting into [`Settings`].

use std::ffi::OsString;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::Path;

use mles_sansio::control::SendRate;

use super::page_address::parse_page;
use super::silence::parse_channel;
use super::{Settings, listen};
use crate::base::logging::LogFormat;
use crate::base::variables::Env;
use crate::config::check::Check;
use crate::config::key_variables::SHARED_KEY;
use crate::config::{Exit, options};
use crate::keys::config::KeySource;
use crate::keys::rate;

impl Settings {
    /// The settings of a server that starts with these arguments, which begin with the program's name.
    ///
    /// # Errors
    /// A usage error, or one line for each mistake.
    pub fn load(args: impl Iterator<Item = OsString>, env: Env<'_>) -> Result<Self, Exit> {
        let mut check = Check::of_server(&options::parse(args)?, env, &[]);
        let settings = Self::for_start(&mut check, env);
        check.result().map(|()| settings)
    }

    /// The settings of a server with this configuration file, with the defaults in place of mistakes.
    pub fn of_file(file: Option<&Path>, env: Env<'_>) -> Self {
        let options = Vec::from_iter(file.map(|file| ("config", file.into())));
        Self::read(&mut Check::of_server(&options, env, &[]), env)
    }

    /// Like [`Settings::read`], but also reports what this process would lack to store messages.
    pub fn for_start(check: &mut Check, env: Env<'_>) -> Self {
        let settings = Self::read(check, env);
        if settings.history.file.is_none() && settings.archive.server.is_none() {
            let what = "a history file: add --history-file FILE, or set HOME or XDG_DATA_HOME to an absolute path";
            check.needs("keep", "history-file", what);
        }
        if cfg!(not(feature = "history")) {
            let what = "SQLite, which this program was built without: remove the setting, or build the program with \
                        the feature history";
            check.lacks("keep", what);
            check.lacks("backup", what);
            check.lacks("replicas", what);
        }
        settings
    }

    /// Converts each setting. `check` gets the mistakes, and the defaults take their place.
    pub fn read(check: &mut Check, env: Env<'_>) -> Self {
        let memory = check.optional_number("memory");
        let budgets = memory.and_then(|memory| check.fit_into(memory));
        let certificates = check.certificates();
        let self_signed = check.self_signed();
        let acme = check.acme();
        let web = check.web();
        let behind_proxy = check.behind_proxy();
        let mut of_others = ["tls-cert", "tls-key", "domains"].into_iter();
        let local = of_others.all(|key| check.given(key).is_none());
        if !local {
            check.set_default("port", TLS_PORT.to_string());
        }
        let listen = check.listen(local && self_signed.is_empty());
        let (key, keys) = (check.secret(&SHARED_KEY, env), check.file("keys"));
        let has_keys = key != KeySource::None || keys.is_some();
        let mut history = check.history();
        let peering = check.peering(env);
        let archive = check.archive(&mut history, &peering, has_keys, env);
        let file = check.path("config");

        let mut settings = Self {
            listen,
            certificates,
            self_signed,
            acme,
            web,
            behind_proxy,
            key,
            keys,
            max_message: check.number("max-message"),
            outbox: check.number("outbox"),
            replay_timeout: check.duration("replay-timeout"),
            handshake_timeout: check.duration("handshake-timeout"),
            header_timeout: check.duration("header-timeout"),
            ping_interval: check.duration("ping-interval"),
            probe_timeout: check.duration("probe-timeout"),
            max_sessions: check.optional_number("max-sessions"),
            max_pending: check.number("max-pending-connections"),
            rate_limit: NonZeroU32::new(check.number("rate-limit")),
            per_ip_limit: NonZeroU32::new(check.number("per-ip-limit")),
            threads: check.optional_number("threads"),
            push_services: check.list("push-service", crate::push::config::service, String::clone),
            log_format: check.log_format(),
            metrics: check.text("metrics", listen::metrics, SocketAddr::to_string),
            replicas: check.replicas(&peering),
            invitation: check.replica_invitation(&peering, has_keys, &archive),
            control: check.path("control"),
            send_rate: check.send_rate(),
            stop_timeout: check.duration("stop-timeout"),
            private_channels: check.number("private-channels"),
            public_url: check.text("public-url", parse_page, String::clone),
            ntfy: check.switch("ntfy"),
            expectations: check.expectations(),
            problem_channel: check.text("problem-channel", parse_channel, ToString::to_string),
            backup: check.path("backup"),
            inventory: check.inventory(file.clone(), history.file.clone(), env),
            history,
            archive,
            peering,
            memory,
            budgets,
            file,
            warnings: Vec::new(),
        };
        check.ports(&settings);
        // An invited replica adopts the limit of its main server.
        let has_own_limit = settings.replicas.is_none() || settings.peering.dials();
        let warnings = [
            check.history_file_warning(&settings),
            check
                .lowered_message_warning(&settings)
                .filter(|_| has_own_limit),
            budgets.and_then(|budgets| budgets.cramped_warning(&settings)),
        ];
        settings.warnings.extend(warnings.into_iter().flatten());
        settings
    }
}

impl Check {
    fn send_rate(&mut self) -> SendRate {
        let parse = |text: &str| rate::parse(text).map_err(|why| format!("'{text}': {why}"));
        let given = self.text("send-rate", parse, rate::write);
        given.unwrap_or_default()
    }

    fn log_format(&mut self) -> LogFormat {
        let parse = |text: &str| match &*text.to_ascii_lowercase() {
            "text" => Ok(LogFormat::Text),
            "json" => Ok(LogFormat::Json),
            _ => Err(format!("'{text}' is not a log format: give text or json")),
        };
        let show = |format: &LogFormat| format!("{format:?}").to_lowercase();
        self.text("log-format", parse, show)
            .unwrap_or(LogFormat::Text)
    }
}

/// The port with a certificate for others: that of HTTPS.
const TLS_PORT: u16 = 443;
