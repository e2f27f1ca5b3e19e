//! Turns the event on a line into an input of the core.

use std::sync::Arc;

use mles_sansio::history::{self, Backlog};
use mles_sansio::{ConnId, DialFault, DialId, Ending, Event, Fault, Input, Nonces, PeerId};
use mles_sansio::{Role, Source, push};

use crate::connections::Behaviour;
use crate::fields::{Field, Object};
use crate::formats::{access, archive, message, subscription};
use crate::runtime::Runtime;
use crate::{Result, settings};

/// Limit on the different peers of a node.
const PEERS_MAX: usize = 1024;

/// Reads one kind of event from the value of its verb and the other fields of the line. It returns
/// `None` if the event concerns only the simulated clocks or sockets.
type Reader = fn(&mut Runtime, &Field, &mut Object) -> Result<Option<Input>>;

/// The events of traces, and the other events of connections and dials.
const NETWORK_EVENTS: &[(&str, Reader)] = &[
    ("opened", |runtime, name, line| {
        let role = line.get("nonces", nonces)?;
        open(runtime, name, role.map_or(Role::Accepted, Role::Peer), line)
    }),
    ("frame", |runtime, name, line| {
        let (conn, frame) = (conn(runtime, name)?, message::read_payload(line)?);
        let received = runtime.connections.receive(conn, frame);
        received.map(|()| None).map_err(|error| name.error(error))
    }),
    ("pong", |runtime, name, _| {
        let conn = conn(runtime, name)?;
        input(Event::Pong { conn })
    }),
    ("heard", |runtime, name, _| {
        let conn = conn(runtime, name)?;
        input(Event::Heard { conn })
    }),
    ("fault", |runtime, name, line| {
        let (conn, fault) = (conn(runtime, name)?, line.required("is")?.choice(FAULTS)?);
        input(Event::Faulted { conn, fault })
    }),
    ("closes", |runtime, name, line| {
        let code = line.get("code", |it| it.number_in(0..=u16::MAX))?;
        let (conn, how) = (
            conn(runtime, name)?,
            Ending::CloseFrame(code.unwrap_or(1000)),
        );
        input(Event::Closed { conn, how })
    }),
    ("lost", |runtime, name, _| {
        let (conn, how) = (conn(runtime, name)?, Ending::Lost);
        runtime.connections.end(conn)?;
        input(Event::Closed { conn, how })
    }),
    ("overrun", |runtime, name, _| {
        let conn = conn(runtime, name)?;
        input(Event::Overrun { conn })
    }),
    ("drained", |runtime, name, _| {
        let conn = conn(runtime, name)?;
        input(Event::Drained { conn })
    }),
    ("replayed", |runtime, name, _| {
        let conn = conn(runtime, name)?;
        input(Event::Replayed { conn })
    }),
    ("peers", |runtime, names, _| {
        let peers = names.list(|name| peer(runtime, name))?;
        input(Event::Peers { peers })
    }),
    ("dialed", |runtime, name, line| {
        let (peer, nonces) = (end_dial(runtime, name)?, nonces(&line.required("nonces")?)?);
        let name = line.required("connection")?;
        open(runtime, &name, Role::Dialed { peer, nonces }, line)
    }),
    ("fails", |runtime, name, line| {
        let (peer, why) = (end_dial(runtime, name)?, dial_fault(line, DIAL_FAULTS)?);
        input(Event::DialFailed { peer, why })
    }),
    ("bridged", |runtime, number, line| {
        let (dial, name) = (
            end_bridge_dial(runtime, number)?,
            line.required("connection")?,
        );
        open(
            runtime,
            &name,
            Role::Bridged {
                dial,
                marks_live: false,
            },
            line,
        )
    }),
    ("bridge_fails", |runtime, number, line| {
        let (dial, why) = (
            end_bridge_dial(runtime, number)?,
            dial_fault(line, BRIDGE_FAULTS)?,
        );
        input(Event::BridgeFailed { dial, why })
    }),
];

const SERVER_EVENTS: &[(&str, Reader)] = &[
    ("passes", |runtime, millis, _| {
        let passed = runtime.advance(millis.number()?);
        passed.map(|()| None).map_err(|error| millis.error(error))
    }),
    ("clock", |runtime, seconds, _| {
        let shifted = runtime.shift_wall_clock(seconds.number_in(i64::MIN..=i64::MAX)?);
        shifted.map(|()| None).map_err(|error| seconds.error(error))
    }),
    ("shutdown", |_, value, _| match value.value == true {
        true => input(Event::Shutdown),
        false => Err(value.error("expected true")),
    }),
    ("restarts", |runtime, settings, _| {
        let former = std::mem::take(&mut runtime.answer);
        *runtime = Runtime::new(settings::read(settings)?, runtime.detail);
        runtime.answer = former;
        Ok(None)
    }),
    ("restore", |_, stored, line| {
        let channel = line.required("channel")?.name()?;
        let record = stored.object(message::read_record)?;
        input(Input::Restore { channel, record })
    }),
    ("rules", |_, rules, _| {
        input(Input::SetRules(Arc::new(access::read_rules(rules)?)))
    }),
    ("identify", |_, caller, line| {
        let caller = access::read_caller(caller)?;
        let needs = access::read_rights(&line.required("needs")?)?;
        input(Input::Identify { caller, needs })
    }),
    ("publish", |_, caller, line| {
        let (caller, frame) = (access::read_caller(caller)?, message::read_payload(line)?);
        input(Input::Publish { caller, frame })
    }),
];

const PUSH_EVENTS: &[(&str, Reader)] = &[
    ("enable_push", |_, settings, _| {
        input(settings.object(subscription::read_enable)?)
    }),
    ("delivered", |_, device, _| {
        input(push::Input::Delivered(
            device.object(subscription::read)?.subscription,
        ))
    }),
    ("gone", |_, endpoint, _| {
        input(push::Input::Gone(endpoint.name()?))
    }),
];

const HISTORY_EVENTS: &[(&str, Reader)] = &[
    ("enable_history", |runtime, rules, _| {
        runtime.enable_history(archive::read_retentions(rules)?)?;
        Ok(None)
    }),
    ("restore_deletion", |_, deletion, _| {
        input(history::Input::RestoreDeletion(archive::read_deletion(
            deletion,
        )?))
    }),
    ("restore_loss", |_, loss, _| {
        input(history::Input::RestoreLoss(archive::read_loss(loss)?))
    }),
    ("delete", |_, caller, line| {
        input(history::Input::Delete {
            caller: access::read_caller(caller)?,
            message: line
                .required("message")?
                .object(message::read_record)?
                .into(),
            token: line.get("token", Field::text)?.map(str::to_owned),
        })
    }),
    ("erase", |_, deletion, _| {
        input(history::Input::Erase(archive::read_deletion(deletion)?))
    }),
    ("fetched", |runtime, number, line| {
        let fetch = runtime.fetches.remove(&number.number()?);
        let fetch = fetch.ok_or_else(|| number.error(NO_REQUEST))?;
        input(history::Input::Fetched(
            archive::read_fetched(&fetch, line)?.into(),
        ))
    }),
    ("backlog", |_, level, _| {
        input(history::Input::Backlog(level.choice(BACKLOGS)?))
    }),
];

const FAULTS: &[(&str, Fault)] = &[
    ("protocol", Fault::Protocol),
    ("not_utf8", Fault::NotUtf8),
    ("too_big", Fault::TooBig),
    ("no_room", Fault::NoRoom),
];

const DIAL_FAULTS: &[(&str, DialFault)] = &[
    ("no_peering", DialFault::NoPeering),
    ("unreachable", DialFault::Unreachable),
    ("untrusted", DialFault::Untrusted),
    ("not_mles", DialFault::NotMles),
];

/// A bridged server needs no peering.
const BRIDGE_FAULTS: &[(&str, DialFault)] = DIAL_FAULTS.split_at(1).1;

const BACKLOGS: &[(&str, Backlog)] = &[
    ("low", Backlog::Low),
    ("high", Backlog::High),
    ("full", Backlog::Full),
];

const NO_REQUEST: &str = "no such request of the node waits for an answer";

/// Handles a line with an event, and everything that is due at once after it.
pub(crate) fn handle(runtime: &mut Runtime, line: &Field) -> Result<()> {
    let events = [NETWORK_EVENTS, SERVER_EVENTS, PUSH_EVENTS, HISTORY_EVENTS];
    let mut events = events.into_iter().flatten();
    let input = line.object(|fields| {
        if let Some(at) = fields.optional("at") {
            let wait = at.number()?.checked_sub(runtime.elapsed());
            let is_past = || format!("the time is already {}", runtime.elapsed());
            let wait = wait.ok_or_else(is_past).map_err(|error| at.error(error))?;
            runtime.advance(wait).map_err(|error| at.error(error))?;
        }
        let verbs = events.clone().map(|(verb, _)| *verb);
        let event = events.find_map(|(verb, read)| Some((fields.optional(verb)?, read)));
        let (value, read) = event.ok_or_else(|| {
            format!(
                "expected one of the fields {}",
                Vec::from_iter(verbs).join(", ")
            )
        })?;
        read(runtime, &value, fields)
    })?;
    if let Some(input) = input {
        runtime.step(input)?;
    }
    runtime.advance(0)
}

fn input(input: impl Into<Input>) -> Result<Option<Input>> {
    Ok(Some(input.into()))
}

fn conn(runtime: &Runtime, name: &Field) -> Result<ConnId> {
    let conn = runtime.connections.find(name.text()?);
    conn.map_err(|error| name.error(error))
}

fn open(
    runtime: &mut Runtime,
    name: &Field,
    role: Role,
    line: &mut Object,
) -> Result<Option<Input>> {
    let behaviour = Behaviour {
        answers: line.flag("answers")?,
        is_slow: line.flag("slow")?,
    };
    let conn = runtime.connections.open(name.name()?, role, behaviour);
    let (conn, source) = (conn.map_err(|error| name.error(error))?, Source::default());
    input(Event::Opened { conn, role, source })
}

fn nonces(field: &Field) -> Result<Nonces> {
    field.object(|it| {
        Ok(Nonces {
            dialer: it.required("dialer")?.id()?,
            acceptor: it.required("acceptor")?.id()?,
        })
    })
}

fn peer(runtime: &mut Runtime, field: &Field) -> Result<PeerId> {
    let name = field.name()?;
    let known = runtime.peers.iter().position(|peer| *peer == name);
    let index = known.unwrap_or(runtime.peers.len());
    if index == PEERS_MAX {
        return Err(field.error(format!("more than {PEERS_MAX} different peers")));
    }
    runtime.peers.extend(known.is_none().then_some(name));
    Ok(PeerId(index as u32))
}

fn end_dial(runtime: &mut Runtime, name: &Field) -> Result<PeerId> {
    let peer = peer(runtime, name)?;
    take(&mut runtime.dials, &peer).ok_or_else(|| name.error(NO_REQUEST))
}

fn end_bridge_dial(runtime: &mut Runtime, number: &Field) -> Result<DialId> {
    let dial = DialId(number.number()?);
    take(&mut runtime.bridge_dials, &dial).ok_or_else(|| number.error(NO_REQUEST))
}

fn take<T: PartialEq>(requests: &mut Vec<T>, request: &T) -> Option<T> {
    let index = requests.iter().position(|it| it == request)?;
    Some(requests.remove(index))
}

fn dial_fault(line: &mut Object, choices: &[(&str, DialFault)]) -> Result<DialFault> {
    let why = line.get("why", |it| it.choice(choices))?;
    Ok(why.unwrap_or(DialFault::Unreachable))
}
