//! Executes the steps of a plan.

use mles_sansio::client::ClientInput;
use mles_server::history::contents;
use mles_server::history::contents::check::check;

use super::network::End;
use super::{Detail, Event, World};
use crate::coverage::Rare;
use crate::ledger::Amnesia;
use crate::machine::{State, empty, lock};
use crate::plan::{Action, Key, SECOND, Step, Time};

impl World<'_> {
    pub(super) fn act(&mut self, step: &Step) {
        let Step {
            target,
            channel,
            choice,
            ..
        } = *step;
        let (first, until) = (self.ledger.message_count(), self.now() + step.lasts);
        let setup = self.setup;
        self.tell(Detail::Steps, || match step.action {
            action if action <= Action::Finish && action != Action::Join => {
                format!("{step} The first is m{first}.")
            }
            _ => setup.describe(step),
        });
        self.coverage.count_action(step.action);
        self.ledger.note_step(Step {
            at: self.now(),
            ..*step
        });
        match step.action {
            Action::Send | Action::Finish => {
                self.start_member(target);
                (0..step.count).for_each(|_| self.send(target, step.size, ""));
                if step.action == Action::Finish {
                    self.step_client(target, ClientInput::Finish);
                }
            }
            Action::Post => (0..step.count).for_each(|_| self.post(target, channel, step.size)),
            Action::Join => self.start_member(target),
            Action::Quit => self.quit_member(target),
            Action::Watch => self.watch(target, step.lasts),
            Action::ReadPages => {
                let key = [Key::Operator, Key::Operator, Key::Guest, Key::Revocable][choice % 4];
                self.read_pages(target, channel, key, 3 * step.count);
            }
            Action::Offline => {
                self.members[target].offline_until = until;
                // In half of the cases, the server does not notice.
                self.cut(End::Member(target), step.lasts * (choice % 2) as Time);
            }
            Action::Move => {
                self.members[target].setup.server = choice % self.servers.len();
                self.cut(End::Member(target), 0);
            }
            Action::Cut => self
                .processes_of(target)
                .into_iter()
                .for_each(|process| self.cut(End::Process(process), 0)),
            Action::Partition => self.change(target, |state| state.partition = until),
            Action::SlowLines => {
                self.change(target, |state| state.slow_lines = until);
                if step.lasts == crate::plan::mesh::MESH_TIME {
                    self.await_tree();
                }
            }
            Action::FullDisk => self.change(target, |state| {
                (state.full_disk, state.file_limit) = (until, [0, 0, 40_000, 120_000][choice % 4])
            }),
            Action::LowSpace => self.change(target, |state| state.low_space = until),
            Action::FailedSync => {
                self.note_unwritable_disk(step);
                self.change(target, |state| state.failing_syncs = until);
            }
            Action::NoRoom => {
                self.note_unwritable_disk(step);
                self.change(target, |state| state.no_room = until);
            }
            Action::SlowDisk => self.change(target, |state| state.slow_disk = until),
            Action::StalledDisk => self.change(target, |state| state.stalled_disk = until),
            Action::ClockAhead | Action::ClockBehind => {
                let sign = if step.action == Action::ClockAhead {
                    1
                } else {
                    -1
                };
                self.change(target, |state| {
                    (state.wrong_clock, state.clock_error) =
                        (until, sign * step.clock_error() as i64)
                });
            }
            Action::Erase => self.erase(step),
            Action::Delete => self.delete(step),
            Action::Revoke => {
                self.ledger.revoked_at.get_or_insert(self.clock.now());
                (0..self.processes.len()).for_each(|process| self.input(process, self.rules()));
            }
            Action::Restart | Action::Start => self.restart(target, until),
            Action::Crash | Action::PowerCut => self.crash(step),
            Action::RollingUpdate => self.begin_update(step),
            Action::Backup => self.back_up(target),
            Action::Restore => self.restore(target),
            Action::Wipe => {
                self.restart(target, self.now());
                self.servers[target].machine.wipe();
                self.ledger.forget(target, 0, Amnesia::Disk);
            }
            Action::Damage => self.damage(step),
            Action::DamagePayload => self.damage_payload(step),
            Action::DamageLog => self.damage_log(step),
            Action::Downgrade => self.downgrade(step),
            Action::ToggleKeep => {
                self.restart(target, self.now());
                self.servers[target].is_keep_off ^= true;
            }
            Action::AddServer => self.start_process(target),
            Action::AddPeer if self.servers[target].peers.contains(&choice) => {}
            Action::AddPeer => {
                self.servers[target].peers.push(choice);
                if let Some(process) = self.servers[target].process {
                    self.list_peers(process);
                }
            }
            Action::Say => {
                let stage = setup.stage.as_ref().expect("only a stage has texts");
                self.start_member(target);
                self.send(target, 0, &stage.texts[choice]);
            }
            Action::CutLine => self.cut_line(target, choice),
            Action::HealLine => {
                self.servers[target].cut_lines.remove(&choice);
                self.servers[choice].cut_lines.remove(&target);
            }
            Action::Kill => {
                if let Some(process) = self.servers[target].process {
                    self.kill_process(process, 0);
                }
            }
        }
    }

    fn change(&self, server: usize, change: impl FnOnce(&mut State)) {
        change(&mut lock(&self.servers[server].machine.state));
    }

    pub(super) fn restart(&mut self, server: usize, at: Time) {
        self.note_stop(server);
        self.processes_of(server)
            .into_iter()
            .for_each(|process| self.stop_process(process));
        self.schedule(at, Event::Start(server));
    }

    pub(super) fn note_stop(&mut self, server: usize) {
        self.count(
            Rare::StopWithFullDisk,
            self.servers[server].machine.has(|state| state.full_disk),
        );
    }

    fn crash(&mut self, step: &Step) {
        let (server, is_power_cut) = (step.target, step.action == Action::PowerCut);
        for process in self.processes_of(server) {
            self.kill_process(process, if is_power_cut { step.lasts } else { 0 });
        }
        // These are the times that the manual promises.
        let (span, amnesia) = if is_power_cut {
            (10 * SECOND, Amnesia::Cache)
        } else {
            (2 * SECOND, Amnesia::Memory)
        };
        self.ledger.forget(
            server,
            self.ledger.unsaved_since(server, self.now(), span, amnesia),
            amnesia,
        );
        if is_power_cut {
            self.cut_power(step);
        }
        self.schedule(self.now() + step.lasts, Event::Start(server));
    }

    fn back_up(&mut self, index: usize) {
        let since = self
            .ledger
            .unsaved_since(index, self.now(), 2 * SECOND, Amnesia::Disk);
        let server = &mut self.servers[index];
        let folder = server.machine.folder.with_extension("backup");
        empty(&folder);
        let (file, copy) = (server.machine.file(), folder.join("history.db"));
        // A server that has never had room on its disk has no file to copy.
        let has_damage = self.ledger.has_damage() || !self.ledger.damaged_payloads.is_empty();
        let original = check(&file, &drop)
            .ok()
            .filter(|found| !has_damage || found.problems.is_empty());
        server.backup = original.map(|original| {
            contents::back_up(&file, &copy).expect("a readable file can be backed up");
            let copied = check(&copy, &drop).expect("the backup can be opened");
            assert!(copied.problems.is_empty(), "{copied:?}");
            assert_eq!(
                (copied.archived, copied.files),
                (original.archived, original.files)
            );
            since
        });
    }

    fn restore(&mut self, server: usize) {
        let Some(since) = self.servers[server].backup.take() else {
            return;
        };
        self.restart(server, self.now());
        let machine = &self.servers[server].machine;
        let folder = &machine.folder;
        machine.wipe();
        std::fs::rename(folder.with_extension("backup"), folder).expect("the backup exists");
        machine.sync_all_folders();
        self.ledger.forget(server, since, Amnesia::Disk);
        self.count(Rare::BackupIsRestored, true);
    }
}
