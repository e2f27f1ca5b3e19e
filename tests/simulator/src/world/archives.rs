//! Reads the archives with plain SQL, which no server notices.

use mles_sansio::Node;
use rusqlite::{Connection, OpenFlags};

use super::World;
use crate::ledger::archives::{Archive, Row};
use crate::ledger::{Id, Violation};
use crate::plan::CHANNELS;

impl World<'_> {
    pub(super) fn compare_archives(&self) -> Result<(), Violation> {
        if self.servers.len() == 1 {
            return Ok(());
        }
        let process =
            |server: usize| &self.processes[self.servers[server].process.expect("all servers run")];
        let archives = Vec::from_iter(
            (0..self.servers.len())
                .map(|server| self.read_archive(server).expect("the file is readable")),
        );
        for (server, own) in archives.iter().enumerate() {
            for (channel, archive) in own.iter().enumerate() {
                self.ledger.check_still_intact(channel, archive)?;
            }
            for (uid, is_above) in process(server)
                .inspect(|node| Vec::from_iter(node.links()))
                .unwrap_or_default()
            {
                // The link may lead to a process that is about to end.
                let Some(peer) =
                    (0..archives.len()).find(|peer| process(*peer).inspect(Node::uid) == Some(uid))
                else {
                    continue;
                };
                for (channel, pair) in own.iter().zip(&archives[peer]).enumerate() {
                    self.ledger
                        .compare_archives(channel, pair.into(), is_above, self.now())?;
                }
            }
        }
        Ok(())
    }

    /// Call it when a file is damaged.
    pub(super) fn note_intact_archives(&mut self) {
        for server in 0..self.servers.len() {
            // A server that is just starting may have no tables yet.
            if self.servers[server].process.is_some()
                && !self.ledger.has_had_fault(server)
                && let Ok(channels) = self.read_archive(server)
            {
                self.ledger
                    .intact_archives
                    .entry(server)
                    .or_insert(channels);
            }
        }
    }

    /// Call it when a message is reported as stored, because a peer can supply a missing payload before the audit.
    pub(super) fn check_payload(&self, server: usize, message: usize) {
        let may_omit = self.servers[server]
            .machine
            .has(|state| state.low_space.max(state.no_room));
        if !may_omit || self.setup.limits.archive_bytes.is_some() || self.ledger.has_damage() {
            return;
        }
        // A wiped disk has no file, although reports may still be on their way.
        if let Ok(archives) = self.read_archive(server) {
            let rows = &archives[self.ledger.channel_of(message)].rows;
            let is_stub = |id| rows.get(&id).is_some_and(|row| !row.has_payload);
            assert!(
                !self.ledger.ids_of(message).all(is_stub),
                "Violated: m{message} is reported as stored without its payload"
            );
        }
    }

    pub(super) fn read_archive(&self, server: usize) -> rusqlite::Result<Vec<Archive>> {
        let mut channels = Vec::from_iter((0..self.setup.channels).map(|_| Archive {
            server,
            ..Archive::default()
        }));
        if self.setup.servers[server]
            .keep
            .iter()
            .all(|keep| keep.is_empty())
        {
            return Ok(channels);
        }
        let file = Connection::open_with_flags(
            self.servers[server].machine.file(),
            OpenFlags::SQLITE_OPEN_READ_ONLY,
        )?;
        let mut select = file.prepare(
            "SELECT server, seq, ts, size IS NULL OR has_file IS 1, NULL, archived.id FROM archived JOIN kept ON kept.id = channel WHERE name = ?1 \
             UNION ALL SELECT server, seq, ts, 0, kind, 0 FROM hole WHERE channel IN (0, (SELECT id FROM kept WHERE name = ?1))",
        )?;
        for (archive, name) in channels.iter_mut().zip(CHANNELS) {
            let mut rows = select.query([name])?;
            while let Some(row) = rows.next()? {
                let number = |column| row.get(column).map(i64::unsigned_abs);
                let id = Id::new(number(0)?, number(1)?);
                match row.get::<_, Option<u8>>(4)? {
                    Some(kind) => _ = archive.holes[usize::from(kind)].insert(id, number(2)?),
                    None => {
                        _ = archive.rows.insert(
                            id,
                            Row {
                                position: number(2)?,
                                has_payload: row.get(3)?,
                                arrival: number(5)?,
                            },
                        )
                    }
                }
            }
        }
        Ok(channels)
    }
}
