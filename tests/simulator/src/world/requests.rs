//! HTTP requests, and the operator's commands for messages.

use mles_sansio::history::Position;
use mles_sansio::publish::Caller;
use mles_sansio::unstable::PageRequest;
use mles_sansio::{EntryId, Frame};
use mles_server::history::contents::export::export;
use mles_server::run::stepped::Services;

use super::World;
use super::servers::secret;
use crate::coverage::Rare;
use crate::ledger::{Erasure, Id, number_in, payload};
use crate::plan::{CHANNELS, Key, Kind, ReaderSetup, SECOND, Step};

pub(super) fn caller(channel: usize, key: Key) -> Caller {
    let mut caller = Caller::new(CHANNELS[channel].into());
    caller.key = secret(key);
    caller
}

impl World<'_> {
    /// `None` if the server is down, or refuses. `request` also gets the number of channels.
    pub(super) fn request<T>(
        &mut self,
        server: usize,
        request: impl FnOnce(&Services, usize) -> Option<T>,
    ) -> Option<T> {
        let process = self.servers[server].process?;
        let result = request(
            self.processes[process].services.as_ref()?,
            self.setup.channels,
        );
        self.settle(process);
        result
    }

    pub(super) fn post(&mut self, server: usize, channel: usize, size: usize) {
        if let Some(process) = self.servers[server].process {
            self.post_to(process, channel, size);
        }
    }

    pub(super) fn post_to(&mut self, process: usize, channel: usize, size: usize) {
        let server = self.processes[process].server;
        let message = self.ledger.add_message(channel, size, None);
        let (frame, receipt) = (
            Frame::text(payload(message, size)),
            self.receipt(process, message),
        );
        let had_errors = !self.errors(process).is_empty();
        let machine = self.servers[server].machine.clone();
        let before = machine.snapshot();
        let services = self.processes[process].services.as_ref();
        let result =
            services.and_then(|services| services.publish(caller(channel, Key::Operator), frame));
        self.settle(process);
        let (id, position, is_stored) = result.expect("the operator may publish");
        self.ledger.accept(
            message,
            Id::new(id.server, id.number),
            [position, machine.date()],
            receipt,
        );
        self.count(Rare::PostIsNotStored, !is_stored);
        // An archive that works can still drop a payload because of its size limit.
        let may_be_evicted = self.ledger.may_fill_archive((server, self.now()))
            && machine.has_written_without_error_since(&before);
        // As with little free space, the archive leaves out a large payload, and the status only warns.
        let is_left_out = size > 16 << 10 && machine.has(|state| state.no_room);
        if is_stored {
            self.ledger.promise(message, server, true);
        } else if receipt.is_kept && !may_be_evicted && !is_left_out {
            self.check_status_of_failed_write(process, had_errors);
        }
    }

    /// Reads all pages of a channel, with `last` messages each. Returns the reader in the ledger.
    pub(super) fn read_pages(
        &mut self,
        server: usize,
        channel: usize,
        key: Key,
        last: usize,
    ) -> Option<usize> {
        self.invite(key, server);
        let (mut pages, mut next, now) = (Vec::new(), Some(Position::END), self.now());
        let mut ends_with_gap = false;
        while let Some(before) = next {
            let request = PageRequest {
                before,
                last,
                stubs: None,
                search: None,
            };
            let page = self.request(server, |services, _| {
                services.page(caller(channel, key), request)
            })?;
            assert!(page.next < next, "pages make progress");
            next = page.next;
            ends_with_gap |= page.precedes_hole;
            pages.push(page.messages);
        }
        let reader = self.ledger.add_snapshot(
            ReaderSetup {
                kind: Kind::Pages,
                server,
                channel,
                key,
            },
            now,
        );
        for message in pages.into_iter().rev().flatten() {
            let (record, id) = (&message.record, message.record.id());
            self.count(Rare::PayloadHasExpired, message.stub.is_some());
            if message.follows_hole {
                self.ledger.report_gap(reader, now, None);
            }
            if message.stub.is_some() {
                self.ledger
                    .deliver_stub(reader, Id::new(id.server, id.number));
            } else {
                self.ledger.deliver(
                    reader,
                    now,
                    &record.frame.payload,
                    Id::new(id.server, id.number),
                    [record.ts, record.date()],
                );
            }
        }
        if ends_with_gap {
            self.ledger.report_gap(reader, now, None);
        }
        Some(reader)
    }

    pub(super) fn export(&mut self, server: usize, channel: usize) -> usize {
        let now = self.now();
        let reader = self.ledger.add_snapshot(
            ReaderSetup {
                kind: Kind::Export,
                server,
                channel,
                key: Key::Operator,
            },
            now,
        );
        let exported = export(
            &self.servers[server].machine.file(),
            CHANNELS[channel],
            |entry| {
                if number_in(&entry.frame.payload).is_some() {
                    self.ledger.deliver(
                        reader,
                        now,
                        &entry.frame.payload,
                        Id::new(entry.id().server, entry.seq),
                        [entry.ts, entry.date()],
                    );
                }
                true
            },
        );
        // A window can lose a whole channel. If the pages show messages, the ledger misses them in this reader.
        if let Err(error) = exported {
            assert!(
                error.contains("has no channel"),
                "the export fails: {error}"
            );
        }
        reader
    }

    /// Looks at the pages, and then erases the channel, its last seconds, or the messages of a member.
    pub(super) fn erase(&mut self, step: &Step) {
        let Some(pages) = self.read_pages(step.target, step.channel, Key::Operator, 1000) else {
            return;
        };
        let (member, date) = (
            step.choice / 3 % self.setup.members.len(),
            self.servers[step.target].machine.date() - 10 * SECOND,
        );
        let (erasure, name, since) = match step.choice % 3 {
            0 => (Erasure::Since(0), None, None),
            1 => (Erasure::Since(date), None, Some(date)),
            _ => (
                Erasure::Sender(self.members[member].reader),
                Some(format!("member{member}")),
                None,
            ),
        };
        if let Some(is_stored) = self.request(step.target, |services, _| {
            services.erase(CHANNELS[step.channel], name, since)
        }) {
            self.check_deletion(step.target, is_stored);
            self.ledger.erase(pages, erasure, is_stored, self.now());
        }
    }

    pub(super) fn delete(&mut self, step: &Step) {
        let pages = self.read_pages(step.target, step.channel, Key::Operator, 1000);
        let Some((pages, id)) =
            pages.and_then(|pages| Some((pages, self.ledger.pick(pages, step.choice)?)))
        else {
            return;
        };
        let entry = EntryId {
            server: id.origin,
            number: id.number,
        };
        if let Some(is_stored) = self.request(step.target, |services, _| {
            services.delete(caller(step.channel, Key::Operator), entry)
        }) {
            self.check_deletion(step.target, is_stored);
            self.ledger
                .erase(pages, Erasure::One(id), is_stored, self.now());
        }
    }
}
