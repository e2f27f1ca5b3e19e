//! Programs that use the Rust client, with a stored position, as `mles pub` and `mles sub` do.

use mles_sansio::client::{
    Client, ClientConfig, ClientInput, ClientNotice, ClientOutput, End as Ended, Goodbye,
    HistoryOptions, Position,
};
use mles_sansio::{ConnId, Frame, Instant, Now, Role};

use super::network::{End, Packet};
use super::servers::secret;
use super::{Event, World, abort};
use crate::coverage::Rare;
use crate::ledger::{Id, payload};
use crate::plan::{CHANNELS, EPOCH, Kind, ReaderSetup, Time};
use crate::trace::Call;

pub(super) struct Member {
    pub(super) setup: ReaderSetup,
    /// Its index in the ledger.
    pub(super) reader: usize,
    pub(super) client: Option<Client>,
    pub(super) runs: usize,
    pub(super) offline_until: Time,
    /// The process of its last connection.
    process: usize,
    state_file: Option<Position>,
    /// The client's id of its connection, and the pipe.
    connection: Option<(ConnId, usize)>,
    /// The messages of this run, without those that the client has reported on.
    unreported: Vec<Option<usize>>,
}

impl World<'_> {
    pub(super) fn add_member(&mut self, setup: ReaderSetup) -> usize {
        let reader = self
            .ledger
            .add_reader(format!("Member {}", self.members.len()), setup);
        self.members.push(Member {
            setup,
            reader,
            client: None,
            runs: 0,
            offline_until: 0,
            process: setup.server,
            state_file: None,
            connection: None,
            unreported: Vec::new(),
        });
        self.members.len() - 1
    }

    pub(super) fn start_member(&mut self, index: usize) {
        self.invite(
            self.members[index].setup.key,
            self.members[index].setup.server,
        );
        let seed = self.seed(100 + index, self.members[index].runs);
        let member = &mut self.members[index];
        if member.client.is_some() {
            return;
        }
        let name = self.setup.name_on_stage(index);
        let is_patient = name.is_some() || index.is_multiple_of(2);
        let name = name.unwrap_or_else(|| format!("member{index}"));
        let mut config = ClientConfig::new(name, CHANNELS[member.setup.channel]);
        (config.key, config.patient) = (secret(member.setup.key), is_patient);
        member.runs += 1;
        member.unreported.clear();
        config.keep_alive = true;
        config.resend_after_crash = true;
        config.await_stored = true;
        let history = config.history.insert(HistoryOptions::default());
        history.send_only = member.setup.kind == Kind::SendOnly;
        history.start = (member.setup.kind == Kind::Everything).then_some(0);
        history.last = (member.setup.kind == Kind::Newest).then_some(2);
        member.state_file = member.state_file.take().map(|position| {
            Position::parse(&position.to_string()).expect("a position can be read")
        });
        history.position = member.state_file.clone();
        let resumes = history.position.is_some();
        member.client = Some(Client::new(config, &seed).expect("the names are valid"));
        self.count(Rare::MemberResumesFromFile, resumes);
        self.step_client(index, ClientInput::Timeout);
    }

    pub(super) fn quit_member(&mut self, index: usize) {
        self.members[index].client = None;
        self.hang_up(index);
    }

    fn hang_up(&mut self, index: usize) {
        if let Some((_, pipe)) = self.members[index].connection.take() {
            self.close(pipe, Packet::Reset);
        }
    }

    pub(super) fn send(&mut self, index: usize, size: usize, text: &str) {
        let member = &mut self.members[index];
        if member
            .client
            .as_ref()
            .is_some_and(|client| client.accepts(&Frame::text("")).is_ok())
        {
            let message = self.ledger.add_message(
                member.setup.channel,
                size,
                Some((member.reader, member.runs)),
            );
            member.unreported.push(Some(message));
            let frame = self.frame_of(message, [payload(message, size), text.into()].concat());
            self.step_client(index, ClientInput::Send { frame });
        }
    }

    /// In a random run with a port, half of the messages are binary. Some of those are valid UTF-8, so a port cannot
    /// infer the type from the payload.
    fn frame_of(&self, message: usize, payload: Vec<u8>) -> Frame {
        let uses_binary = self.setup.port.is_some() && self.setup.stage.is_none();
        match message % 4 {
            1 if uses_binary => Frame::binary(payload),
            3 if uses_binary => Frame::binary([&payload[..], b"\xff\0\x80"].concat()),
            _ => Frame::text(payload),
        }
    }

    pub(super) fn fire_member_timer(&mut self, index: usize) {
        self.step_client(index, ClientInput::Timeout);
    }

    pub(super) fn step_client(&mut self, index: usize, input: ClientInput) {
        let time = self.now();
        let Some(client) = &mut self.members[index].client else {
            return;
        };
        let recorded = (self.recording.is_some() && !matches!(input, ClientInput::Heard))
            .then(|| input.clone());
        let outputs = Vec::from_iter(client.step(
            Now {
                mono: Instant::from_micros(time),
                unix: EPOCH + time,
            },
            input,
        ));
        if let Some(at) = client.next_timeout() {
            self.schedule(at.as_micros().max(time), Event::MemberTimer(index));
        }
        if let Some(input) = recorded {
            self.record_call(Call::new(
                &self.name_of(End::Member(index)),
                input,
                &outputs,
            ));
        }
        let has_frames = outputs
            .iter()
            .any(|output| matches!(output, ClientOutput::Send { .. }));
        outputs
            .into_iter()
            .for_each(|output| self.execute_for_member(index, output));
        if has_frames {
            self.member_writes(index, Packet::Written);
        }
    }

    fn member_writes(&mut self, index: usize, packet: Packet) {
        if let Some((_, pipe)) = self.members[index].connection {
            self.write(pipe, packet);
        }
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the ledger needs no other outputs"
    )]
    fn execute_for_member(&mut self, index: usize, output: ClientOutput) {
        let (now, member) = (self.now(), &mut self.members[index]);
        let process = &self.processes[member.process];
        match output {
            ClientOutput::Dial { conn } => self.member_dials(index, conn),
            ClientOutput::Send { frame, .. } => self.member_writes(index, Packet::Frame(frame)),
            ClientOutput::Ping { .. } => self.member_writes(index, Packet::Ping),
            ClientOutput::Close { .. } => self.member_writes(index, Packet::Close(1000)),
            ClientOutput::Drop { .. } => self.hang_up(index),
            ClientOutput::Deliver { .. } if self.traffic.is_some() => {}
            ClientOutput::Deliver { delivery, envelope } if delivery.joined.is_none() => {
                let envelope = envelope.expect("the server supports entries");
                let id = Id::new(envelope.id.server, envelope.id.number);
                self.ledger.deliver(
                    member.reader,
                    now,
                    &delivery.frame.payload,
                    id,
                    [envelope.position, envelope.ts],
                );
            }
            ClientOutput::Stored(range) => {
                let messages = range.filter_map(|number| member.unreported[number as usize].take());
                for message in Vec::from_iter(messages) {
                    self.ledger
                        .promise(message, process.server, process.services.is_some());
                    self.check_payload(process.server, message);
                }
            }
            ClientOutput::NotStored(range) => {
                range.for_each(|number| member.unreported[number as usize] = None);
                assert!(
                    !self.ledger.is_undisturbed(),
                    "member {index} is warned without a fault"
                );
                self.count(Rare::SenderIsWarned, true);
            }
            ClientOutput::Advanced(advance) => {
                let empty = || Position::new(CHANNELS[member.setup.channel].into());
                member
                    .state_file
                    .get_or_insert_with(empty)
                    .advance(&advance);
            }
            ClientOutput::Notice(ClientNotice::Resumed { gap_possible: true }) => {
                let after = member.state_file.as_ref().and_then(first_id);
                self.ledger.report_gap(member.reader, now, after)
            }
            ClientOutput::Notice(ClientNotice::CaughtUp { .. }) => {
                self.ledger.catch_up(member.reader, now)
            }
            ClientOutput::Notice(ClientNotice::Ended(end)) => {
                for message in member
                    .unreported
                    .drain(..)
                    .flatten()
                    .filter(|_| end == Ended::Done)
                {
                    self.ledger
                        .imply_promise(message, process.server, process.services.is_some());
                }
                self.quit_member(index);
            }
            _ => {}
        }
    }

    fn member_dials(&mut self, index: usize, conn: ConnId) {
        let (now, member) = (self.now(), &self.members[index]);
        let Some(process) = self.servers[member.setup.server]
            .process
            .filter(|_| member.offline_until <= now)
        else {
            return self.step_client(
                index,
                ClientInput::Failed {
                    conn,
                    lasting: false,
                    retry_after: None,
                },
            );
        };
        self.ledger.connect(member.reader, member.setup.server, now);
        let pipe = self.connect(End::Member(index), process);
        self.opened(process, pipe ^ 1, Role::Accepted);
        self.members[index].connection = Some((conn, pipe));
        self.members[index].process = process;
        let ReaderSetup {
            server, channel, ..
        } = self.members[index].setup;
        if let Some(traffic) = &mut self.traffic {
            traffic.connect(pipe / 2, index, channel, process);
        }
        let features = self.setup.features_of(server);
        self.step_client(
            index,
            ClientInput::Opened {
                conn,
                features: Some(features),
            },
        );
    }

    pub(super) fn member_receives(&mut self, index: usize, pipe: usize, packet: Packet) {
        let (conn, _) = self.members[index]
            .connection
            .filter(|(_, own)| *own == pipe)
            .expect("the pipe is open");
        if let (Some(traffic), Packet::Frame(frame)) = (&mut self.traffic, &packet) {
            traffic.member_reads(pipe / 2, frame).unwrap_or_else(abort);
        }
        match packet {
            Packet::Frame(_) | Packet::Ping | Packet::Pong => {
                self.step_client(index, ClientInput::Heard)
            }
            Packet::Close(_) | Packet::Reset => self.hang_up(index),
            Packet::Written | Packet::Drained => {}
        }
        let input = match packet {
            Packet::Frame(frame) => ClientInput::Frame { conn, frame },
            Packet::Ping => ClientInput::Pinged,
            Packet::Pong => ClientInput::Pong { conn },
            Packet::Close(code) => ClientInput::Closed {
                conn,
                how: Goodbye::Close(code),
            },
            Packet::Reset => ClientInput::Closed {
                conn,
                how: Goodbye::Lost,
            },
            Packet::Written | Packet::Drained => ClientInput::Written { conn },
        };
        self.step_client(index, input);
    }
}

/// The id of the entry that a member has received last.
fn first_id(position: &Position) -> Option<Id> {
    let fields: serde_json::Value = serde_json::from_str(&position.to_string()).ok()?;
    Id::parse(fields["since"].as_str()?.split(' ').next()?)
}
