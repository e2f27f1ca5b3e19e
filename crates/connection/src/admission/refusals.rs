//! The log line for a refused client, `refused ADDRESS: REASON`, which fail2ban reads.
//!
//! It never contains data from the client. The rate limit on these lines is global, like the log.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_sansio::access::Denial;
use mles_sansio::{CloseReason, ConnId, Violation};
use rustls::PeerIncompatible;

use crate::admission::limits::{self, Refused};

/// Logs a connection that was refused before anything was read from it.
pub fn log_refusal(address: IpAddr, why: Refused) {
    log(address, why, None, false);
    // These limits may lock out legitimate users.
    let advice = match why {
        Refused::PerIp => {
            "connections refused: this address has reached --per-ip-limit; if many people or a proxy \
             share it, raise --per-ip-limit, or set it to 0"
        }
        Refused::Rate => {
            "connections refused: this address has reached --rate-limit; if many people or \
             a proxy share it, raise --rate-limit, or set it to 0"
        }
        Refused::Sessions | Refused::NotPending => return,
    };
    let source = limits::Source::of(address);
    if lock(&ADVICE).take(source, why, Instant::now()) {
        tracing::warn!("{source}: {advice}");
    }
}

/// Logs a client that has nothing in common with the server's TLS. Such a client is often a small device that shows no error
/// itself. Other failed handshakes, such as those of port scanners, appear only at debug level.
pub(crate) fn log_handshake(address: IpAddr, error: &rustls::Error) {
    let reason = if let rustls::Error::PeerIncompatible(incompatibility) = error {
        incompatibility_reason(incompatibility)
    } else if *error == rustls::Error::NoApplicationProtocol {
        "the client does not offer http/1.1 in ALPN"
    } else {
        return;
    };
    log(
        address,
        format_args!("TLS handshake: {reason}"),
        None,
        false,
    );
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "rustls knows many rare reasons"
)]
fn incompatibility_reason(incompatibility: &PeerIncompatible) -> &'static str {
    match incompatibility {
        PeerIncompatible::NoCipherSuitesInCommon | PeerIncompatible::NoSignatureSchemesInCommon => {
            "no cipher suite or signature algorithm in common; the client must support ECDHE with AES-GCM or \
             ChaCha20, and a client that supports only RSA needs an RSA certificate (--tls-cert)"
        }
        PeerIncompatible::NoKxGroupsInCommon => {
            "no key exchange in common; the client must support ECDHE with X25519, P-256 or P-384"
        }
        // Clients before TLS 1.2 do not know this extension.
        PeerIncompatible::SignatureAlgorithmsExtensionRequired
        | PeerIncompatible::Tls12NotOffered
        | PeerIncompatible::Tls12NotOfferedOrEnabled => "the client must support TLS 1.2 or 1.3",
        _ => "the client lacks a feature that the server requires; RUST_LOG=debug names it",
    }
}

/// The advice given within the last hour.
#[derive(Debug)]
struct AdviceLog(BTreeMap<(limits::Source, bool), Instant>);

impl AdviceLog {
    /// Whether to log the advice again.
    fn take(&mut self, source: limits::Source, why: Refused, now: Instant) -> bool {
        let recent = |at: &Instant| now.saturating_duration_since(*at) < ADVICE_INTERVAL;
        let key = (source, why == Refused::Rate);
        if self.0.get(&key).is_some_and(recent) {
            return false;
        }
        self.0.retain(|_, at| recent(at));
        let has_room = self.0.len() < ADVISED_SOURCES_MAX;
        if has_room {
            self.0.insert(key, now);
        }
        has_room
    }
}

/// Logs a session that the node closes: refusals at info level, other violations at debug level. `client` is `None` if
/// this server dialed.
pub fn log_close(conn: ConnId, client: Option<mles_sansio::Source>, why: &CloseReason) {
    let address = client.map(|client| Ipv6Addr::from_bits(client.0).to_canonical());
    if let (CloseReason::Denied(refusal), Some(address)) = (why, address) {
        return log_denial(
            address,
            refusal.denial,
            refusal.who.as_deref(),
            refusal.was_member,
        );
    }
    let &CloseReason::Violation(violation) = why else {
        return;
    };
    match (reason(violation), address) {
        (Some(reason), Some(address)) => {
            let is_guess = violation == Violation::AuthMismatch;
            log(address, reason, Some(violation.code()), is_guess);
        }
        (None, Some(address)) => {
            tracing::debug!("{conn} from {address} closed: {violation} ({})", why.code());
        }
        (_, None) => tracing::debug!("{conn} closed: {violation} ({})", why.code()),
    }
}

/// Logs which line of the key file has admitted a client.
pub fn log_admission(client: mles_sansio::Source, who: &str) {
    let address = Ipv6Addr::from_bits(client.0).to_canonical();
    log_member(address, format_args!("admitted {address}: {who}"));
}

/// Logs why a client is kept out, or put out if it `was_member`. `who` names its line in the file of keys.
/// Only a missing or wrong key gets the code that fail2ban counts.
pub fn log_denial(address: IpAddr, denial: Denial, who: Option<&str>, was_member: bool) {
    let key = match who {
        Some(who) => format!("the key of {who}"),
        None => "a client without a key".to_owned(),
    };
    let reason = match denial {
        Denial::NoKey if !was_member => return log(address, "no key", Some(4001), false),
        Denial::UnknownKey if !was_member => return log(address, "wrong key", Some(4001), true),
        Denial::NoKey => "the channel is not open any more".to_owned(),
        Denial::NameTaken => format!("{key} can't use a name that belongs to another key"),
        Denial::Expired => format!("{key} has expired"),
        Denial::OtherName => format!("{key} is for another name"),
        Denial::OtherChannel => format!("{key} is not for this channel"),
        Denial::ReadOnly => format!("{key} may only read"),
        Denial::WriteOnly => format!("{key} may only write"),
        Denial::Blocked => match who {
            Some(who) => format!("the operator has blocked this client (key {who})"),
            None => "the operator has blocked this client".to_owned(),
        },
        Denial::TooManyChannels => format!("{key} has reached the limit of --private-channels"),
        Denial::NoList => format!("{key} may not list channels"),
        Denial::NotAdmitted => "the application has refused the client".to_owned(),
        Denial::TooManyFeeds | Denial::UploadEnded | Denial::Undecided | Denial::AdmittedToRead => {
            denial.reason().to_owned()
        }
        Denial::RateExceeded => return, // See `log_slowed`.
        Denial::Withdrawn | Denial::UnknownKey | _ => format!("{key} was withdrawn"),
    };
    match was_member {
        true => log_member(address, format_args!("closed {address}: {reason}")),
        false => log(address, reason, None, false),
    }
}

/// Logs a client that has reached its send rate.
pub fn log_slowed(client: mles_sansio::Source, who: Option<&str>) {
    let address = Ipv6Addr::from_bits(client.0).to_canonical();
    let who = who.unwrap_or("a client without a personal key");
    log_member(address, format_args!("slowed {address}: {who}"));
}

/// These lines have a window of their own, so that they hide no refusals.
fn log_member(address: IpAddr, line: impl Display) {
    let now = Instant::now();
    let mut window = lock(&MEMBER_WINDOW);
    let omitted = window.end(now);
    let is_logged = window.take(limits::Source::of(address), false, now);
    drop(window);
    log_omitted_count(omitted, MEMBER_LINES);
    match is_logged {
        true => tracing::info!("{line}"),
        false => tracing::debug!("{line}"),
    }
}

/// Logs how many lines were omitted if the window is over. Call it every few seconds.
pub fn log_omitted() {
    for (window, what) in [(&WINDOW, REFUSALS), (&MEMBER_WINDOW, MEMBER_LINES)] {
        let omitted = lock(window).end(Instant::now());
        log_omitted_count(omitted, what);
    }
}

/// Logs how many lines were omitted. Call it at exit.
pub fn log_remaining() {
    let omitted = std::mem::take(&mut *lock(&WINDOW)).omitted;
    log_omitted_count(omitted, REFUSALS);
}

/// Adds address, reason and code as separate fields, for JSON.
pub fn add_json_fields() {
    FIELDS.store(true, Ordering::Relaxed);
}

static FIELDS: AtomicBool = AtomicBool::new(false);
static WINDOW: LazyLock<Mutex<LogWindow>> = LazyLock::new(Mutex::default);
static MEMBER_WINDOW: LazyLock<Mutex<LogWindow>> = LazyLock::new(Mutex::default);
static ADVICE: Mutex<AdviceLog> = Mutex::new(AdviceLog(BTreeMap::new()));

/// `is_guess` is for wrong keys.
fn log(address: IpAddr, reason: impl Display, code: Option<u16>, is_guess: bool) {
    let now = Instant::now();
    let mut window = lock(&WINDOW);
    let omitted = window.end(now);
    let is_logged = window.take(limits::Source::of(address), is_guess, now);
    drop(window);
    log_omitted_count(omitted, REFUSALS);
    let line = || refusal_line(address, &reason, code);
    if !is_logged {
        tracing::debug!("{}", line());
    } else if FIELDS.load(Ordering::Relaxed) {
        tracing::info!(%address, %reason, code, "{}", line());
    } else {
        tracing::info!("{}", line());
    }
}

fn log_omitted_count(count: u64, what: &str) {
    if count > 0 {
        tracing::info!(
            "omitted {count} more {what}: the log has at most {LINES_PER_SOURCE} a minute for one address, and {LINES_PER_WINDOW} in total"
        );
    }
}

/// A stable format: fail2ban (`examples/fail2ban`) and the operators' own filters parse it.
fn refusal_line(address: IpAddr, reason: &dyn Display, code: Option<u16>) -> String {
    match code {
        Some(code) => format!("refused {address}: {reason} ({code})"),
        None => format!("refused {address}: {reason}"),
    }
}

/// The reason for a refusal; `None` for violations after the join, and for those that are normal between peers.
fn reason(violation: Violation) -> Option<&'static str> {
    Some(match violation {
        Violation::AuthMissing => "no key",
        Violation::AuthMalformed => "malformed auth",
        Violation::AuthMismatch => "wrong key",
        Violation::Duplicate => "name in use",
        Violation::HeaderTimeout => "no header in time",
        Violation::HeaderTooBig => "bad header: too big",
        Violation::HeaderNotText => "bad header: not text",
        Violation::HeaderNotJson => "bad header: not one JSON object",
        Violation::HeaderTooDeep => "bad header: nested too deep",
        Violation::HeaderRepeatedMember => "bad header: repeats a member",
        Violation::HeaderMissingMember => "bad header: no name or no channel",
        Violation::HeaderWrongType => "bad header: member of wrong type",
        Violation::HeaderEmptyName => "bad header: empty name or channel",
        Violation::HeaderBadName => "bad header: character that no name may have",
        Violation::PeerRefused => "peers are not accepted: no peer key is set",
        Violation::PeerWithoutNonce => "peering handshake without Mles-Nonce",
        Violation::PeerAuth => "wrong peer key",
        Violation::PeerClockBehind => "peer whose clock is more than ten minutes behind",
        Violation::PeerClockAhead => "peer whose clock is more than ten minutes ahead",
        Violation::PathTooLong => "peer with a path of more than 64 servers",
        Violation::TooManyLinks => "limit on links reached",
        Violation::Protocol
        | Violation::NotUtf8
        | Violation::MessageTooBig
        | Violation::NoRoom
        | Violation::NoAnswer
        | Violation::Lagging
        | Violation::PeerLoop
        | Violation::TurnTimeout
        | Violation::LinkReplaced
        | Violation::LinkFrame
        | Violation::LinkUid
        | Violation::LinkPayloadTooBig
        | Violation::LinkTime
        | Violation::LinkFlood => return None,
    })
}

/// The lines of the current minute.
#[derive(Debug, Default)]
struct LogWindow {
    /// Time of its first refusal.
    start: Option<Instant>,
    /// Lines by source. Wrong keys count apart, so that no other refusal hides them from fail2ban.
    sources: BTreeMap<(limits::Source, bool), u32>,
    lines: u32,
    omitted: u64,
}

impl LogWindow {
    /// Resets the window when it is over; returns the number of omitted lines.
    fn end(&mut self, now: Instant) -> u64 {
        match self.start {
            Some(start) if now.saturating_duration_since(start) >= WINDOW_LENGTH => {
                std::mem::take(self).omitted
            }
            Some(_) | None => 0,
        }
    }

    /// Whether this refusal gets a line.
    fn take(&mut self, source: limits::Source, is_guess: bool, now: Instant) -> bool {
        let source = (source, is_guess);
        self.start.get_or_insert(now);
        let has_room = self.lines < LINES_PER_WINDOW
            && self
                .sources
                .get(&source)
                .is_none_or(|lines| *lines < LINES_PER_SOURCE);
        match has_room {
            true => {
                self.lines += 1;
                *self.sources.entry(source).or_default() += 1;
            }
            false => self.omitted += 1,
        }
        has_room
    }
}

const REFUSALS: &str = "refusals";
const MEMBER_LINES: &str = "lines about keys";

const WINDOW_LENGTH: Duration = Duration::from_secs(60);
/// For one IPv4 address or IPv6 /64; as many as `packaging/jail.conf` takes to ban one.
const LINES_PER_SOURCE: u32 = 10;
/// For all sources together.
const LINES_PER_WINDOW: u32 = 100;

/// Between two pieces of advice about one source.
const ADVICE_INTERVAL: Duration = Duration::from_secs(3600);
/// Bounds the log during an attack from many sources.
const ADVISED_SOURCES_MAX: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;

    fn source(last: u32) -> limits::Source {
        limits::Source::of(IpAddr::V4(last.into()))
    }

    #[test]
    fn lines_are_limited_per_source_and_in_total() {
        let start = Instant::now();
        let mut window = LogWindow::default();
        let taken = |window: &mut LogWindow, source, count| -> usize {
            (0..count)
                .filter(|_| window.take(source, false, start))
                .count()
        };
        assert_eq!(taken(&mut window, source(0), 250), 10);
        assert!(window.take(source(0), true, start), "a wrong key is logged");
        assert_eq!(taken(&mut window, source(1), 2), 2);
        assert_eq!(window.end(start + Duration::from_secs(59)), 0);
        let others: usize = (2..1000)
            .map(|last| taken(&mut window, source(last), 1))
            .sum();
        assert_eq!((others, window.sources.len()), (87, 90), "100 in all");
        // 240 of the first source, 911 of the others.
        assert_eq!(window.end(start + Duration::from_secs(60)), 240 + 911);
        assert!(window.take(source(0), false, start));
        assert_eq!(window.omitted, 0);
    }

    #[test]
    fn advice_is_rate_limited() {
        let mut advised = AdviceLog(BTreeMap::new());
        let start = Instant::now();
        let later = |seconds| start + Duration::from_secs(seconds);
        for (last, why, at, expected) in [
            (0, Refused::PerIp, 0, true),
            (0, Refused::PerIp, 3599, false),
            (0, Refused::Rate, 3599, true),
            (1, Refused::PerIp, 3599, true),
            (0, Refused::PerIp, 3600, true),
        ] {
            assert_eq!(advised.take(source(last), why, later(at)), expected, "{at}");
        }
        let taken =
            (10..1000).filter(|last| advised.take(source(*last), Refused::PerIp, later(3600)));
        assert_eq!(taken.count(), ADVISED_SOURCES_MAX - 3);
    }

    #[test]
    fn refusal_line_format() {
        let line = |address: &str, reason: &dyn Display, code| {
            refusal_line(address.parse().unwrap(), reason, code)
        };
        let wrong_key = &reason(Violation::AuthMismatch).unwrap();
        assert_eq!(
            line("203.0.113.9", wrong_key, Some(4001)),
            "refused 203.0.113.9: wrong key (4001)"
        );
        assert_eq!(
            line("2001:db8::9", &Refused::Rate, None),
            "refused 2001:db8::9: too many new connections from its source (--rate-limit)"
        );
    }
}
