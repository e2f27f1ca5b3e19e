//! The metrics as text for Prometheus (exposition format 0.0.4). Labels have few values, and no client chooses them.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};
use std::sync::atomic::Ordering::Relaxed;

use mles_connection::http::STATUSES;
use mles_sansio::unstable::protection::Coverage;

use super::closes::CloseCause;
use super::{INFALLIBLE, Snapshot};
use crate::base::refusals::Cause;
use crate::replicas::protection::Report;

impl Snapshot {
    /// The text for Prometheus.
    #[rustfmt::skip] // One metric per line.
    pub(crate) fn exposition(&self) -> String {
        let (stats, counters, limits) = (&self.node.stats, &self.counters, &self.limits);
        let mut text = Exposition::default();
        text.labelled("mles_build_info", "The server's version.", "version", [(env!("CARGO_PKG_VERSION"), 1)]);
        text.single("process_start_time_seconds", "Start time of the server, in seconds since 1970.", self.started.as_secs_f64());
        let ends = self.certificates.iter().map(|(name, end)| (name, end.as_secs()));
        text.labelled("mles_certificate_end_seconds", "Expiry time of each certificate, in seconds since 1970, by host name.", "name", ends);
        if let Some(process) = self.process {
            text.single("process_cpu_seconds_total", "CPU time used.", process.cpu.as_secs_f64());
            text.single("process_resident_memory_bytes", "Memory in use.", process.resident);
        }

        text.single("mles_pending_connections", "Connections that are not WebSockets, or not yet.", self.pending);
        text.single("mles_pending_connections_limit", "The limit on connections that are not WebSockets (--max-pending-connections).", limits.max_pending);
        text.single("mles_opening_connections", "WebSockets that have not joined a channel yet.", stats.opening);
        text.single("mles_sessions", "Members of channels, including lagging ones.", stats.sessions);
        text.single("mles_sessions_limit", "The limit on WebSockets, with and without a channel (--max-sessions).", limits.max_sessions);
        text.single("mles_lagging_sessions", "Sessions that read too slowly and receive nothing more.", stats.lagging);
        let threads = self.threads.iter().enumerate();
        text.labelled("mles_thread_connections", "Connections of each thread (--threads).", "thread", threads);
        text.single("mles_channels", "Channels with members, history or subscriptions.", stats.channels);
        text.single("mles_history_bytes", "Size of the history of all channels.", stats.history_bytes);
        text.single("mles_history_limit_bytes", "The limit on the size of the history (--history-bytes).", self.history_limit);
        if let Some(file) = self.history_file {
            text.single("mles_history_file_bytes", "Size of the file with the history (--history-file).", file.bytes);
            text.single("mles_history_file_delay_seconds", "Age of the oldest message that is not in that file yet.", file.delay.as_secs_f64());
            text.single("mles_history_file_missed_messages_total", "Messages that could not be written to that file at first. They are added when it can be written again.", file.missed);
        }
        if let Some(storage) = &self.storage {
            text.single("mles_history_file_damaged", "1 while that file has damage that the server has not repaired yet.", u8::from(storage.health.damage.is_some()));
            text.single("mles_history_damaged_files", "Damaged files that the server has replaced, until you remove them.", storage.set_aside.len());
            if let Some(free) = storage.free_bytes {
                text.single("mles_history_disk_free_bytes", "Free space on the disk of the history file.", free);
            }
            if let Some(archive) = &storage.health.archive {
                text.single("mles_archive_bytes", "Size of the kept channels, including large payloads.", archive.bytes);
                text.single("mles_archive_limit_bytes", "The limit on the size of the archive (--keep-bytes).", archive.limit);
                if let Some(free) = storage.files_free_bytes.or(storage.free_bytes) {
                    text.single("mles_archive_disk_free_bytes", "Free space on the disk of the archive's payload files.", free);
                }
                text.single("mles_archive_holes", "Places where the archive lacks messages that have not expired.", archive.holes);
                text.single("mles_archive_missing_payloads", "Archived messages whose payload files are missing.", archive.missing_payloads);
                let repairs = self.node.repairs.iter();
                text.single("mles_archive_peers", "Linked peers whose archives repair this one.", repairs.len());
                text.labelled("mles_archive_compared_seconds", "End of the last complete comparison with a peer's archive, in seconds since 1970; 0 before the first.", "peer", repairs.clone().map(|repair| (repair.node, repair.compared_at.unwrap_or(0) / 1_000_000)));
                text.labelled("mles_archive_copied_messages_total", "Messages copied from a peer's archive.", "peer", repairs.map(|repair| (repair.node, repair.copied)));
                if let Some(oldest) = archive.oldest {
                    text.single("mles_archive_oldest_message_seconds", "Time of the oldest archived message, in seconds since 1970.", oldest / 1_000_000);
                }
            }
        }
        if let Some(report) = &self.protection {
            text.single("mles_replica_problems", "Warnings of mles status about replicas, or about the upstream of this replica.", report.warnings().len());
            text.labelled("mles_replica_linked", "1 while a replica or another server with an archive is connected.", "name", report.partners.iter().map(|partner| (&partner.name, u8::from(partner.is_linked))));
            text.copies("mles_replica_protected_seconds", "Time up to which the copy there or here is complete, except in lacking channels, in seconds since 1970; 0 if unknown.", report, |copy| Some(copy.and_then(|copy| copy.until).unwrap_or(0) / 1_000_000));
            text.copies("mles_replica_backlog_channels", "Channels with changes that the copy has not confirmed yet.", report, |copy| Some(copy?.backlog));
            text.copies("mles_replica_lacking_channels", "Channels that the copy cannot hold completely.", report, |copy| Some(copy?.lacking));
        }
        if let Some(backups) = &self.backups {
            text.single("mles_backup_last_good_seconds", "Start of the last backup without damage, in seconds since 1970; 0 before the first.", backups.last_good.as_ref().map_or(0, |backup| backup.time));
            text.single("mles_backup_failing", "1 while the daily backup has failed, or is overdue, missing or temporary (--backup).", u8::from(backups.problem.is_some()));
        }

        text.single("mles_connections_total", "Connections accepted, including those refused afterwards.", self.accepted);
        text.labelled("mles_refused_connections_total", "Connections and requests refused, by the limit or other cause. With filelimit, a new connection replaces an old one.", "reason", counters.refusals().into_iter().chain(Cause::ALL.map(|cause| (cause.label(), cause.tally().count))));
        text.single("mles_failed_connections_total", "Connections that ended without a response, such as failed TLS handshakes.", counters.failed);
        let mut answers: BTreeMap<u16, u64> = STATUSES.map(|status| (status, 0)).into();
        answers.extend(&counters.answers);
        text.labelled("mles_http_responses_total", "HTTP responses other than WebSocket upgrades, by status.", "code", answers);
        text.single("mles_joins_total", "Sessions that have joined a channel.", stats.joins);
        if let Some(keys) = &self.keys {
            let by_who = |column: usize| keys.by_who.iter().map(move |(who, counts)| (who, counts[column]));
            text.single("mles_keys", "Lines of the key file that are in use (--keys), and the shared key.", keys.rules);
            text.single("mles_keys_outdated", "1 while the key file has an error or can't be read.", u8::from(keys.is_outdated));
            text.labelled("mles_key_joins_total", "Sessions that have joined, by the first column of their line in the key file.", "who", by_who(0));
            text.labelled("mles_key_refusals_total", "Clients with a known key that were refused or disconnected, by the first column of their line.", "who", by_who(1));
        }
        text.single("mles_messages_total", "Messages accepted from clients.", stats.messages);
        text.single("mles_message_bytes_total", "Payload bytes of messages accepted from clients.", stats.message_bytes);
        text.single("mles_lagged_sessions_total", "Sessions that became lagging.", stats.lagged);
        text.family("mles_closes_total", "Sessions closed by the server or by the client, by close code and cause.");
        for cause in CloseCause::all() {
            let count = self.node.closes.get(&cause).copied().unwrap_or_default();
            text.sample(format_args!("{}", cause.labels()), count);
        }

        if let Some(push) = &self.push {
            text.single("mles_push_subscriptions", "Devices that get notifications, counted once per channel.", push.subscriptions.load(Relaxed));
            text.single("mles_push_file_outdated", "1 while the file with the subscriptions can't be written.", u8::from(push.is_file_outdated.load(Relaxed)));
            let results = [("sent", &push.sent), ("gone", &push.gone), ("retried", &push.retried), ("failed", &push.failed)];
            text.labelled("mles_push_attempts_total", "Attempts to send a notification, by result: accepted by the push service, the device is gone, to be repeated, or failed for good.", "result", results.map(|(result, count)| (result, count.load(Relaxed))));
        }

        if let Some(place) = self.node.place {
            text.family("mles_node_info", "The random ids of this server, its upstream (empty at the root) and the root. They change at every start.");
            let upstream = place.upstream.map(|node| node.to_string()).unwrap_or_default();
            text.sample(format_args!("{{node=\"{}\",upstream=\"{upstream}\",root=\"{}\"}}", place.node, place.root), 1);
        }
        let downstream = stats.links.saturating_sub(stats.upstreams);
        text.labelled("mles_links", "Links to other servers.", "to", [("upstream", stats.upstreams), ("downstream", downstream)]);
        text.single("mles_root_hops", "Links between this server and the root of the tree; 0 at the root.", stats.hops);
        text.single("mles_links_opened_total", "Links established.", stats.links_opened);
        text.labelled("mles_link_received_messages_total", "Messages received over links, by result: accepted, a duplicate, with a time too far in the future, or of a channel not joined there.", "result", [
            ("accepted", stats.link_accepted),
            ("duplicate", stats.link_duplicates),
            ("ahead", stats.link_ahead),
            ("not_joined", stats.link_ignored),
        ]);
        text.single("mles_link_sent_messages_total", "Messages sent over links, counted once per link.", stats.link_sent);
        text.labelled("mles_link_omitted_messages_total", "Messages not sent over a link: above the size limit of the other server, or no room in the queue. The other server cannot get them from here later.", "reason", [
            ("too_big", stats.link_too_big),
            ("no_room", stats.link_dropped),
        ]);
        text.labelled("mles_link_joins_total", "Channels joined at an upstream, by result: all missing messages received, or refused for lack of room.", "result", [
            ("synchronised", stats.link_resyncs),
            ("refused", stats.link_refusals),
        ]);
        text.single("mles_link_recovered_messages_total", "Missed messages received from an upstream later.", stats.link_recovered);

        text.single("mles_bridge_connections", "Connections to servers without peering, one per channel.", stats.bridge_connections);
        let known = stats.bridge_known + stats.bridge_repeats;
        text.labelled("mles_bridge_received_messages_total", "Messages received over bridges, by result: accepted, already known, or repeated too often.", "result", [
            ("accepted", stats.bridge_messages.saturating_sub(known)),
            ("known", stats.bridge_known),
            ("repeated", stats.bridge_repeats),
        ]);
        text.single("mles_bridge_sent_messages_total", "Messages sent over bridges, including repeated ones.", stats.bridge_sent);
        text.single("mles_bridge_omitted_messages_total", "Messages not sent over a bridge because its queue was full.", stats.bridge_dropped);
        text.single("mles_breaches_total", "Bugs of the server that it noticed: please report any.", stats.breaches);
        text.0
    }
}

/// The text, and the name of the current metric.
#[derive(Default)]
struct Exposition(String, &'static str);

impl Exposition {
    /// Starts a metric; its samples follow. Counters end in `_total`.
    fn family(&mut self, name: &'static str, help: &str) {
        let is_counter = name.ends_with("_total");
        let kind = if is_counter { "counter" } else { "gauge" };
        self.1 = name;
        write!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}\n").expect(INFALLIBLE);
    }

    fn sample(&mut self, labels: impl Display, value: impl Display) {
        writeln!(self.0, "{}{labels} {value}", self.1).expect(INFALLIBLE);
    }

    fn single(&mut self, name: &'static str, help: &str, value: impl Display) {
        self.family(name, help);
        self.sample("", value);
    }

    /// A metric with two samples for each server with an archive.
    fn copies(
        &mut self,
        name: &'static str,
        help: &str,
        report: &Report,
        value: fn(Option<&Coverage>) -> Option<u64>,
    ) {
        self.family(name, help);
        for partner in &report.partners {
            let there = partner.state.as_ref().map(|state| &state.there);
            let here = partner.state.as_ref().map(|state| &state.here);
            for (copy, coverage) in [("there", there), ("here", here)] {
                if let Some(value) = value(coverage) {
                    self.sample(
                        format_args!("{{name=\"{}\",copy=\"{copy}\"}}", partner.name),
                        value,
                    );
                }
            }
        }
    }

    /// A metric with one sample per value of `label`. The values need no escaping.
    fn labelled(
        &mut self,
        name: &'static str,
        help: &str,
        label: &str,
        samples: impl IntoIterator<Item = (impl Display, impl Display)>,
    ) {
        self.family(name, help);
        for (which, value) in samples {
            self.sample(format_args!("{{{label}=\"{which}\"}}"), value);
        }
    }
}
