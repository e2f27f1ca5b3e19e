//! The options of the control commands.

use std::ffi::OsString;

use clap::{Args, Parser};

use crate::config::server_location::ServerLocation;

// A doc comment on this struct or the next would replace the description of each command that uses it.
#[derive(Args)]
pub(super) struct Common {
    /// Print one JSON object per line.
    #[arg(long)]
    pub(super) json: bool,

    #[command(flatten)]
    pub(super) server: ServerLocation,
}

#[derive(Args)]
pub(super) struct Clients {
    /// Select clients that use a key of WHO (the first column of the key file).
    #[arg(value_name = "WHO")]
    pub(super) who: Option<String>,

    /// Select clients with this name. Codes such as \u{200b} are accepted.
    #[arg(long, value_name = "NAME")]
    pub(super) name: Option<String>,

    /// Select clients with this IP address, or in a network such as 2001:db8::/64.
    #[arg(long, value_name = "ADDRESS")]
    pub(super) address: Option<String>,

    /// Select clients on this channel.
    #[arg(short, long, value_name = "CHANNEL")]
    pub(super) channel: Option<String>,
}

/// Check the running server.
///
/// The command shows the server's figures, and lists its warnings and errors. The exit status is 0
/// if all is well, 1 if there are warnings, and 2 if there are errors or no server answers.
///
/// The command looks for the server in your data directory and in /var/lib/mles. Run it as the
/// server's user, or with sudo.
#[derive(Parser)]
#[command(name = "mles status", verbatim_doc_comment)]
pub(super) struct Status {
    #[command(flatten)]
    pub(super) common: Common,
}

/// List the connected clients.
///
/// The list contains sessions, followers, and the 256 latest HTTP senders. Clients that have sent
/// the most messages come first. The state is slowed if a client's next message has to wait, and
/// lagging if the client reads too slowly.
#[derive(Parser)]
#[command(name = "mles who", verbatim_doc_comment)]
pub(super) struct Who {
    #[command(flatten)]
    pub(super) clients: Clients,

    #[command(flatten)]
    pub(super) common: Common,
}

/// List the channels in the server's memory.
///
/// The messages and bytes do not include the archive. To list the channels of the archive, use
/// mles history.
#[derive(Parser)]
#[command(name = "mles channels", verbatim_doc_comment)]
pub(super) struct Channels {
    #[command(flatten)]
    pub(super) common: Common,
}

/// List a channel's latest messages, each with the key that sent it.
///
/// WHO is empty for a message that was sent without a key, or to another server.
#[derive(Parser)]
#[command(name = "mles messages", verbatim_doc_comment)]
pub(super) struct Messages {
    /// Select messages that were sent with a key of WHO (the first column of the key file).
    #[arg(value_name = "WHO")]
    pub(super) who: Option<String>,

    /// Select messages that were sent under this name. Codes such as \u{200b} are accepted.
    #[arg(long, value_name = "NAME")]
    pub(super) name: Option<String>,

    /// The channel whose messages are listed.
    #[arg(short, long, value_name = "CHANNEL", required = true)]
    pub(super) channel: Option<String>,

    /// The number of messages, at most 1000.
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub(super) last: u16,

    #[command(flatten)]
    pub(super) common: Common,
}

/// Disconnect clients for a while.
///
/// The command closes the sessions that match all given conditions, and blocks such clients for
/// 10 minutes. Blocked clients keep trying, and return by themselves when the block ends. Blocks
/// survive mles restart, but end when the server stops. To remove a key for good, use mles revoke.
#[derive(Parser)]
#[command(name = "mles kick", verbatim_doc_comment)]
pub(super) struct Kick {
    #[command(flatten)]
    pub(super) clients: Clients,

    /// Block the clients for this time, such as 30s, 2h or 7d. With 0, only close their sessions.
    #[arg(long = "for", value_name = "TIME", default_value = "10m")]
    pub(super) duration: String,

    /// End the blocks that have all given conditions. Without conditions, end all blocks.
    #[arg(long, conflicts_with = "duration")]
    pub(super) lift: bool,

    #[command(flatten)]
    pub(super) common: Common,
}

/// Revoke the keys of a person or a device.
///
/// The command sets the expiry date of the keys to 1969-12-31 in the key file, and waits until the
/// server has closed their sessions. Bound names stay reserved. Messages stay in the history; to
/// delete them, use mles erase.
///
/// The exit status is 1 if the file was not changed, and 3 if the file was changed but no server
/// has confirmed that it uses the new file.
#[derive(Parser)]
#[command(name = "mles revoke", verbatim_doc_comment)]
pub(super) struct Revoke {
    /// The first column of the key file.
    #[arg(value_name = "WHO")]
    pub(super) who: String,

    /// Revoke only the key on this line of the key file.
    #[arg(long, value_name = "N")]
    pub(super) line: Option<usize>,

    /// The server's configuration file, which names the key file. You can also set MLES_CONFIG.
    /// [default: /etc/mles/mles.toml, unless --keys is given]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    pub(super) config: Option<OsString>,

    /// Key file, if the configuration does not name one. You can also set MLES_KEYS.
    #[arg(long, value_name = "FILE")]
    pub(super) keys: Option<OsString>,

    #[command(flatten)]
    pub(super) common: Common,
}

/// Restart the server without closing its port.
///
/// Use this command after you upgrade the program or change its settings. The server first checks
/// the program on disk with the current settings. If the check fails, the server keeps running.
/// Otherwise it replaces itself, and keeps its process ID. New connections wait meanwhile, and
/// sessions are asked to reconnect.
///
/// The exit status is 1 if the restart fails, and 2 if no server that supports it answers.
#[derive(Parser)]
#[command(name = "mles restart", verbatim_doc_comment)]
pub(super) struct Restart {
    /// Only run the check.
    #[arg(long)]
    pub(super) check: bool,

    #[command(flatten)]
    pub(super) common: Common,
}

/// Confirm that the server's clock is right.
///
/// If the clock is far behind the dates of the history, mles status reports a problem. If the clock
/// is wrong, set it. If the clock is right, run this command. The server then redates all messages
/// that are more than an hour ahead of the clock, also in the archive. You cannot undo this.
#[derive(Parser)]
#[command(name = "mles trust-clock", verbatim_doc_comment)]
pub(super) struct TrustClock {
    /// Do not ask for confirmation.
    #[arg(short, long)]
    pub(super) yes: bool,

    #[command(flatten)]
    pub(super) common: Common,
}
