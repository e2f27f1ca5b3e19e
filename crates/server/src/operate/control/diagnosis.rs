//! Collects the figures of `mles status`, and finds the server's problems.

use std::collections::HashMap;
use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use mles_common::io::clock::Clock;
use mles_common::io::thread::lock;
use mles_connection::json::time;
use mles_sansio::Source;
use mles_sansio::control::{Filter, SlowedSender};
use mles_sansio::unstable::RepairStatus;

use super::alerts::tracker::{Finding, Findings};
use super::clock;
use super::lists::address;
use super::operator::Operator;
use super::protocol::ClientFilter;
use super::status::{
    ArchiveStatus, BackupStatus, BlockStatus, CertificateStatus, ComparisonStatus, KeyStatus,
    PeerStatus, Problem, PushStatus, Status,
};
use crate::base::node_handle::NodeHandle;
use crate::base::problem::{Code, Subject};
use crate::base::refusals::Cause;
use crate::history::base::location::{directory_of, folder_of};
use crate::keys::{Usage, rate};
use crate::operate::metrics::Snapshot;
use crate::settings::changes;
use crate::settings::warnings::former_address_warning;
use crate::tls::self_signed::lost_key_file;

const NODE_TIMEOUT: Duration = Duration::from_secs(2);

/// The time after the start in which the status waits for the archive's figures.
const FIRST_MEASUREMENT: Duration = Duration::from_secs(2);

/// A sender that is slowed for longer causes a warning.
const SLOWED_LONG: Duration = Duration::from_secs(60);

/// A message that waits longer for memory causes a warning.
const LONG_WAIT: Duration = Duration::from_secs(10);

/// A refusal causes a warning for this long.
const RECENT: Duration = Duration::from_secs(600);

const BLOCKS_SHOWN: usize = 100;
const SENDERS_SHOWN: usize = 10;

impl Status {
    fn add(&mut self, code: Code, text: impl Into<String>) {
        let severity = if code.is_error() { "error" } else { "warning" };
        if self.state != "error" {
            severity.clone_into(&mut self.state);
        }
        self.problems.push(Problem {
            code: code.name().to_owned(),
            severity: severity.to_owned(),
            text: text.into(),
        });
    }

    fn has(&self, code: Code) -> bool {
        self.problems.iter().any(|it| it.code == code.name())
    }
}

impl Operator {
    pub(super) fn status(&self) -> Status {
        if let Some(backups) = &self.meter.sources.backups {
            backups.look();
        }
        let (mut status, findings) = self.diagnose();
        for code in self.alerts.open_causes() {
            if findings[&code.subject()] == Finding::Unknown {
                let text = format!(
                    "{}. The server can't tell yet whether that has ended.",
                    code.title()
                );
                status.add(code, text);
            }
        }
        status
    }

    /// The status, and what it shows of each subject. This leaves the disk of the backups alone.
    pub(super) fn diagnose(&self) -> (Status, Findings) {
        let metrics = self.metrics_with_archive();
        let mut status = Status {
            state: "ok".to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            pid: std::process::id(),
            uptime_seconds: metrics.uptime.as_secs(),
            listen: self.addresses.iter().map(ToString::to_string).collect(),
            config: self.settings.file.as_deref().map(shown),
            channels: metrics.node.stats.channels,
            send_rate: rate::write(&self.settings.send_rate),
            problem_channel: self.settings.problem_channel.as_deref().map(str::to_owned),
            server_tag: Some(self.alerts.tag.clone()),
            is_invited_replica: self.settings.invitation.is_some(),
            ..Status::default()
        };
        self.check_node(&mut status);
        self.check_limits(&mut status, &metrics);
        self.check_history(&mut status, &metrics);
        self.check_replicas(&mut status);
        self.check_certificates(&mut status);
        self.check_peers(&mut status, &metrics);
        check_backups(&mut status, &metrics);
        check_push(&mut status, &metrics);
        if let Some(keys) = &metrics.keys {
            check_keys(&mut status, keys);
        }
        self.check_changes(&mut status);
        for (code, text) in self.start_problems.all() {
            status.add(code, text);
        }
        if let Some(count) = self.alerts.repeated_crashes() {
            let text = format!(
                "The server has stopped {count} times in 24 hours without a shutdown. Look for the cause in the \
                 system's log, such as a lack of memory or power."
            );
            status.add(Code::UncleanStops, text);
        }

        let finding = |subject| {
            let worst = Code::all().rfind(|code| code.subject() == subject && status.has(*code));
            match worst {
                Some(code) => Finding::Bad(code),
                None if self.is_known(subject, &status, &metrics) => Finding::Good,
                None => Finding::Unknown,
            }
        };
        let findings = Subject::all()
            .map(|subject| (subject, finding(subject)))
            .collect();
        (status, findings)
    }

    /// Whether the absence of a problem shows that this subject is good.
    fn is_known(&self, subject: Subject, status: &Status, metrics: &Snapshot) -> bool {
        let archive = &self.settings.archive;
        let is_measured = status.archive.is_some()
            || archive.retentions.keeps_nothing()
            || archive.server.is_some();
        let unknown = [
            (Subject::Archive, !is_measured),
            (Subject::Disk, !is_measured),
            (
                Subject::Backup,
                metrics.backups.as_ref().is_some_and(|it| it.is_pending),
            ),
            (
                Subject::Certificates,
                lock(&self.orders).iter().any(|it| !it.has_certificate),
            ),
            (
                Subject::Push,
                !self.meter.sources.push.refusing().is_empty(),
            ),
        ];
        // Most figures come from the node.
        !status.has(Code::NotResponding) && !unknown.contains(&(subject, true))
    }

    /// Just after the start, the writer has not measured the archive yet.
    fn metrics_with_archive(&self) -> Snapshot {
        let has_archive = !self.settings.archive.retentions.keeps_nothing();
        loop {
            let metrics = self.meter.snapshot_with_storage();
            let storage = metrics.storage.as_ref();
            let is_unmeasured = storage.is_some_and(|report| report.health.archive.is_none());
            if !has_archive || !is_unmeasured || metrics.uptime > FIRST_MEASUREMENT {
                return metrics;
            }
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    fn check_node(&self, status: &mut Status) {
        let node = NodeHandle {
            patience: NODE_TIMEOUT,
            ..self.node.clone()
        };
        let found = node.inspect(|node, now| {
            let blocks = node.blocks(now).take(BLOCKS_SHOWN);
            let slowed = node.internals().slowed_senders(now);
            let slowed = slowed.filter(|it| it.duration > SLOWED_LONG);
            (
                Vec::from_iter(blocks.map(block_status)),
                Vec::from_iter(slowed.take(SENDERS_SHOWN)),
                clock::problems(node, now),
            )
        });
        match found {
            Err(why) => status.add(
                Code::NotResponding,
                format!("No messages are delivered: {why}."),
            ),
            Ok((blocks, slowed, of_clocks)) => {
                for (code, text) in of_clocks {
                    status.add(code, text);
                }
                status.blocks = blocks;
                for sender in &slowed {
                    status.add(Code::SenderSlowed, describe_slowed(sender));
                }
            }
        }
    }

    fn check_limits(&self, status: &mut Status, metrics: &Snapshot) {
        status.sessions = metrics.node.stats.sessions;
        status.max_sessions = metrics.limits.max_sessions.into();
        status.memory_bytes = metrics.process.map(|it| it.resident);
        status.memory_limit_bytes = crate::settings::memory::group_limit();
        if is_nearly_full(status.sessions, status.max_sessions) {
            let text = "More than 90 % of the sessions are in use. Raise --max-sessions, or the limit on open files.";
            status.add(Code::SessionsHigh, text);
        }
        let memory = status.memory_bytes.zip(status.memory_limit_bytes);
        if memory.is_some_and(|(used, limit)| is_nearly_full(used, limit)) {
            let text = "The server uses more than 90 % of its memory limit. Raise the limit, or lower --history-bytes.";
            status.add(Code::MemoryHigh, text);
        }
        // Without the setting, the warning is only an estimate for overload.
        if self.settings.memory.is_some()
            && let Some(limit) = status.memory_limit_bytes
            && let Some(warning) = crate::settings::memory::warning(&self.settings, limit)
        {
            status.add(
                Code::MemoryAboveLimit,
                format!("--memory is too high; {warning}."),
            );
        }
        if self.incoming.longest_wait() > LONG_WAIT {
            let text = "A large message has waited for memory for over 10 s. If that happens often, raise --memory.";
            status.add(Code::UploadsWaiting, text);
        }
        let refusal = self.admission.last_refusal();
        if let Some((at, why)) = refusal.filter(|(at, _)| at.elapsed() < RECENT) {
            let seconds = at.elapsed().as_secs();
            let text = format!("A limit refused a connection {seconds} s ago: {why}.");
            status.add(Code::ConnectionsRefused, text);
        }
        for cause in Cause::ALL {
            if let Some(at) = cause.tally().last.filter(|at| at.elapsed() < RECENT) {
                let seconds = at.elapsed().as_secs();
                let text = format!(
                    "A request was refused {seconds} s ago: {}.",
                    cause.description()
                );
                status.add(Code::ConnectionsRefused, text);
            }
        }
    }

    fn check_history(&self, status: &mut Status, metrics: &Snapshot) {
        status.history.bytes = metrics.node.stats.history_bytes;
        status.history.limit_bytes = metrics.history_limit;
        let Some(path) = &self.settings.history.file else {
            return;
        };
        status.history.file = Some(shown(path));
        status.history.file_bytes = metrics.history_file.map(|it| it.bytes);
        let queue = self.history.file.as_ref().map(|(queue, _)| queue);
        let report = metrics.storage.clone().unwrap_or_default();
        status.history.is_damaged = report.health.damage.is_some();
        status.history.damaged_files = report
            .set_aside
            .iter()
            .map(|(file, _)| shown(file))
            .collect();
        status.archive = report.health.archive.as_ref().map(|archive| ArchiveStatus {
            bytes: archive.bytes,
            limit_bytes: archive.limit,
            oldest: archive.oldest.map(time),
            holes: archive.holes,
            peers: metrics.node.repairs.iter().map(comparison).collect(),
            copies: Vec::new(),
            missing_payloads: archive.missing_payloads,
        });
        let has_failed = queue.is_none_or(|queue| queue.has_failed());
        for (code, text) in report.problems(queue.map(|queue| &**queue)) {
            status.add(code, text);
        }
        if !has_failed && queue.and_then(|it| it.paused_for()) > Some(SLOWED_LONG) {
            let text = "The disk has slowed senders for over a minute. Run 'mles who' to find the busiest.";
            status.add(Code::DiskSlow, text);
        }
        status.history.disk_free_bytes = report.free_bytes;
        status.history.files_disk_free_bytes = report.files_free_bytes;
        let mut places = vec![("the history file", directory_of(path))];
        if report.files_free_bytes.is_some() {
            places.push(("the photos and files", folder_of(path)));
        }
        for (contents, folder) in places {
            let Ok(disk) = rustix::fs::statvfs(folder) else {
                continue;
            };
            // As in df, blocks that are reserved for root count neither way.
            let used = disk.f_blocks.saturating_sub(disk.f_bfree);
            if is_nearly_full(used, used.saturating_add(disk.f_bavail)) {
                let archived = status.archive.as_ref().map_or(0, |archive| archive.bytes);
                let remedy = match archived > used.saturating_mul(disk.f_frsize) / 10 {
                    true => "Free some space, or lower --keep-bytes.",
                    false => "Most of that is not the archive, so remove other files.",
                };
                let text = format!("The disk of {contents} is more than 90 % full. {remedy}");
                status.add(Code::DiskHigh, text);
            }
        }
    }

    fn check_replicas(&self, status: &mut Status) {
        if !status.has(Code::NotResponding)
            && let Some(monitor) = &self.meter.sources.replication.monitor
            && let Err(why) = monitor.refresh()
        {
            status.add(
                Code::NotResponding,
                format!("The state of the replicas is unknown: {why}."),
            );
        }
        let report = self.meter.sources.replication.report().unwrap_or_default();
        for (name, state) in report.settings_copies() {
            status.settings_copies.push(state.status(name));
        }
        if let Some(archive) = &mut status.archive {
            archive.copies = report.copies();
        }
        for (code, text) in report.warnings() {
            status.add(code, text);
        }
    }

    fn check_certificates(&self, status: &mut Status) {
        if let Some(warning) = former_address_warning(&self.settings) {
            status.add(Code::AddressChanged, format!("Invitation {warning}"));
        }
        let directory = self.settings.inventory.data_directory.as_deref();
        if let Some(file) = directory
            .filter(|_| self.settings.local_mode())
            .and_then(lost_key_file)
        {
            let text = format!(
                "The self-signed certificate was damaged, so it has a new key, and links with the old pin fail. Restore \
                 the file from a backup and restart the server, or send new links from 'mles invite LABEL --show'. \
                 Then remove '{}'.",
                file.display()
            );
            status.add(Code::CertificateKeyLost, text);
        }
        let certificates = &self.meter.sources.certificates;
        let file_errors = lock(&certificates.file_errors).clone();
        for error in file_errors {
            status.add(
                Code::CertificateFileFailed,
                format!("A certificate file is unusable: {error}."),
            );
        }
        for order in lock(&self.orders).iter() {
            let code = match order.has_certificate {
                true => Code::CertificateOrderFailed,
                false => Code::CertificateMissing,
            };
            if let Some(failure) = &order.failure {
                status.add(
                    code,
                    format!("The certificate for {} is {failure}.", order.name),
                );
            }
        }
        let now = SystemTime::now();
        for (name, end, warning) in certificates.expiries(now) {
            let text = warning.map(|it| format!("The certificate for {name} {it}."));
            match text {
                Some(text) if end < now => status.add(Code::CertificateExpired, text),
                Some(text) => status.add(Code::CertificateExpiring, text),
                None => {}
            }
            let end = end.duration_since(UNIX_EPOCH).unwrap_or_default();
            let expires = time(end.as_micros() as u64);
            status
                .certificates
                .push(CertificateStatus { name, expires });
        }
    }

    fn check_peers(&self, status: &mut Status, metrics: &Snapshot) {
        let (peering, stats) = (&self.settings.peering, &metrics.node.stats);
        status.peers = peering.is_on().then_some(PeerStatus {
            links: stats.links,
            has_upstream: stats.upstreams > 0,
        });
        // The root of servers that list each other has links, but no upstream.
        let needs_upstream = peering.backbone.is_some() && peering.peers.is_empty();
        let links = if needs_upstream {
            stats.upstreams
        } else {
            stats.links
        };
        if peering.dials() && links == 0 {
            let text = "No peer or shared database is connected. The server's log says why.";
            status.add(Code::PeerUnreachable, text);
        }
        let repairs = &metrics.node.repairs;
        let has_original = repairs
            .iter()
            .any(|repair| repair.is_upstream || stats.upstreams == 0);
        if self.settings.archive.is_replica && links > 0 && !has_original {
            let text =
                "This replica can't copy the archive of its peer. Set --keep on that server.";
            status.add(Code::ReplicaUnsupported, text);
        }
        for repair in repairs.iter().filter(|repair| repair.is_incomplete) {
            let text = format!(
                "The comparison with the archive of {} was incomplete, so messages may be missing here. The server \
                 will try again. Run 'mles status' on both servers, and fix any problem with a disk or a clock.",
                address(repair.source)
            );
            status.add(Code::RepairIncomplete, text);
        }
    }

    fn check_changes(&self, status: &mut Status) {
        let Some(restarter) = &self.restarter else {
            return;
        };
        if restarter.has_program_changed() {
            let text = "The program has changed since the start. Run 'mles restart' to use it.";
            status.add(Code::ProgramChanged, text);
        }
        if let Some(change) = changes::describe() {
            status.add(Code::SettingsChanged, format!("The {change}."));
        }
    }
}

fn comparison(repair: &RepairStatus) -> ComparisonStatus {
    ComparisonStatus {
        node: repair.node.to_string(),
        address: address(repair.source).to_string(),
        compared: repair.compared_at.map(time),
        is_running: repair.is_running,
        copied: repair.copied,
    }
}

fn check_backups(status: &mut Status, metrics: &Snapshot) {
    let Some(backups) = &metrics.backups else {
        return;
    };
    let good = backups.last_good.as_ref();
    status.backup = Some(BackupStatus {
        last_good: good.map(|backup| time((backup.time as u64).saturating_mul(1_000_000))),
        folder: good.map(|backup| shown(&backup.folder)),
        shares_disk: good.is_some_and(|backup| backup.shares_disk),
        is_temporary: good.is_some_and(|backup| backup.is_temporary),
        is_missing: backups.is_missing,
        daily: backups.daily.as_deref().map(shown),
    });
    if let Some((code, text)) = &backups.problem {
        status.add(*code, text);
    }
}

fn check_push(status: &mut Status, metrics: &Snapshot) {
    let Some(push) = &metrics.push else {
        return;
    };
    status.push = Some(PushStatus {
        subscriptions: push.subscriptions.load(Relaxed),
        failures: push.failed.load(Relaxed),
    });
    for service in push.refusing() {
        let text = format!(
            "The push service {service} accepts no notifications. The server's log says why."
        );
        status.add(Code::PushRefused, text);
    }
    if push.is_file_outdated.load(Relaxed) {
        let text = "The server can't write its push subscriptions, so a stop would lose new ones. Its log says why.";
        status.add(Code::PushFileFailed, text);
    }
}

fn check_keys(status: &mut Status, keys: &Usage) {
    let (unix, mut is_valid) = (Clock::new().now().unix, HashMap::new());
    for rule in keys.applied.iter().filter(|rule| rule.key.is_some()) {
        *is_valid.entry(&rule.key).or_insert(false) |= !rule.is_expired(unix);
    }
    let valid = is_valid.values().filter(|it| **it).count() as u64;
    let expired = is_valid.len() as u64 - valid;
    status.keys = Some(KeyStatus { valid, expired });
    if keys.is_outdated {
        let text = "The key file has an error, so changes to it can only remove access. Run 'mles --check-config' with \
                    the server's settings to find it.";
        status.add(Code::KeyFileInvalid, text);
    }
}

fn describe_slowed(sender: &SlowedSender) -> String {
    let (name, filter) = match &sender.who {
        Some(who) => (format!("The key '{who}'"), who.to_string()),
        None => {
            let address = address(sender.source);
            (
                format!("The address {address}"),
                format!("--address {address}"),
            )
        }
    };
    let time = match sender.duration.as_secs() / 60 {
        ..2 => "over a minute".to_owned(),
        minutes => format!("{minutes} minutes"),
    };
    format!(
        "{name} has been at its send rate for {time}. Run 'mles who {filter}' or 'mles kick {filter}'."
    )
}

fn block_status((filter, remaining): (&Filter, Duration)) -> BlockStatus {
    let network = |(first, last): (Source, Source)| {
        let (free, first) = ((last.0 - first.0).count_ones(), address(first));
        match (free, first.is_ipv4()) {
            (0, _) => first.to_string(),
            (_, true) => format!("{first}/{}", 32 - free),
            (_, false) => format!("{first}/{}", 128 - free),
        }
    };
    BlockStatus {
        filter: ClientFilter {
            who: filter.who.as_deref().map(str::to_owned),
            name: filter.uid.as_deref().map(str::to_owned),
            address: filter.sources.map(network),
            channel: filter.channel.as_deref().map(str::to_owned),
        },
        remaining_seconds: remaining.as_secs(),
    }
}

fn is_nearly_full(used: u64, limit: u64) -> bool {
    u128::from(used) * 10 > u128::from(limit) * 9
}

fn shown(path: &Path) -> String {
    let absolute = std::path::absolute(path);
    absolute.as_deref().unwrap_or(path).display().to_string()
}
