//! Executes the outputs of the core, and writes them as actions.

use std::fmt::Debug;

use mles_sansio::{CloseReason, ConnId, Event, Frame, GroupId, Notice, Output, history, push};
use serde_json::{Value, json};

use crate::connections::{Reading, Sending};
use crate::formats::{access, archive, message, subscription};
use crate::runtime::Runtime;
use crate::{Detail, Result};

/// Limit on an output line, in bytes.
const ANSWER_MAX: usize = 64 << 20;

/// The error for a variant that was added to the core, but not to this program. Clippy warns of
/// the `match` that lacks it.
pub(crate) fn unsupported(output: &impl Debug) -> String {
    format!("the core has an output that this program cannot print: {output:?}")
}

pub(crate) fn execute_all(runtime: &mut Runtime, outputs: Vec<Output>) -> Result<()> {
    let mut outputs = outputs.into_iter().peekable();
    while let Some(output) = outputs.next() {
        // The decision precedes all that the close of a refused client causes.
        let is_discard = matches!(output, Output::Discard { .. });
        let close = outputs.next_if(|next| is_discard && matches!(next, Output::Close { .. }));
        if let Output::Close {
            conn,
            why: CloseReason::Denied(refusal),
        } = close.as_ref().unwrap_or(&output)
            && runtime.has_rules
        {
            write_for(runtime, "decision", *conn, access::write_refusal(refusal)?)?;
        }
        [output]
            .into_iter()
            .chain(close)
            .try_for_each(|output| execute(runtime, output))?;
    }
    Ok(())
}

fn execute(runtime: &mut Runtime, output: Output) -> Result<()> {
    match output {
        Output::Send { conn, frames } => send(runtime, conn, frames.iter()),
        Output::Broadcast {
            group,
            except,
            frames,
        } => {
            let members = runtime.connections.members(group).into_iter();
            let mut recipients = members.filter(|conn| Some(*conn) != except);
            recipients.try_for_each(|conn| send(runtime, conn, frames.iter()))
        }
        Output::Replay { conn, frames } => {
            if !runtime.connections.get(conn)?.behaviour.is_slow {
                runtime.reactions.push_back(Event::Replayed { conn });
            }
            write_detail(runtime, "replay", conn, json!({"frames": frames.len()}))?;
            send(runtime, conn, frames.iter())
        }
        Output::Join { conn, group } => {
            runtime.connections.set_group(conn, Some(group))?;
            write_detail(runtime, "join", conn, group_field(group))
        }
        Output::Leave { conn, group } => {
            runtime.connections.set_group(conn, None)?;
            write_detail(runtime, "leave", conn, group_field(group))
        }
        Output::Resume { conn, link } => {
            runtime.connections.get(conn)?.reading = Reading::Running;
            write_detail(runtime, "resume", conn, json!({"link": link}))
        }
        Output::Ping { conn } if runtime.connections.get(conn)?.behaviour.answers => {
            runtime.reactions.push_back(Event::Pong { conn });
            write_detail(runtime, "ping_answered", conn, Value::Null)
        }
        Output::Ping { conn } => write_for(runtime, "ping", conn, Value::Null),
        Output::Discard { conn } => write_detail(runtime, "discard", conn, Value::Null),
        Output::Close { conn, why } => {
            runtime.connections.end(conn)?;
            let reason = (runtime.detail == Detail::All).then(|| why.reason());
            write_for(
                runtime,
                "close",
                conn,
                json!({"code": why.code(), "reason": reason}),
            )
        }
        Output::Dial { peer } => {
            runtime.dials.push(peer);
            let name = runtime.peers.get(peer.0 as usize);
            let name = json!(**name.ok_or_else(|| unsupported(&output))?);
            write(runtime, "dial", name, Value::Null)
        }
        Output::DialBridge { bridge, dial } => {
            runtime.bridge_dials.push(dial);
            let address = runtime.node.config().bridges.get(bridge.0 as usize);
            let address = json!({"address": **address.ok_or_else(|| unsupported(&output))?});
            write(runtime, "dial_bridge", json!(dial.0), address)
        }
        Output::Store { .. } if !runtime.reports_stores => Ok(()),
        Output::Store {
            channel,
            record,
            who,
        } => {
            let fields = json!({"channel": *channel, "who": who.as_deref()});
            write(runtime, "store", message::write_record(&record), fields)
        }
        Output::Admitted { conn, who } => {
            let fields = json!({"who": *who, "refused": null, "member": false});
            write_for(runtime, "decision", conn, fields)
        }
        Output::Identified(result) => {
            let answer = result.map(|identity| access::write_identity(&identity));
            write_answer(
                runtime,
                "identified",
                answer.map_err(|it| access::write_rejection(&it)),
            )
        }
        Output::Published(result) => {
            let answer = result.map(|published| access::write_published(&published));
            write_answer(
                runtime,
                "published",
                answer.map_err(|it| access::write_rejection(&it)),
            )
        }
        Output::Push(output) => execute_push(runtime, output),
        Output::History(output) => execute_history(runtime, output),
        Output::Notice(Notice::Breach { rule }) => {
            Err(format!("breaks a rule of the core: {rule}"))
        }
        Output::Notice(notice) if runtime.detail == Detail::All => {
            write(runtime, "notice", json!(notice.to_string()), Value::Null)
        }
        Output::Notice(_) => Ok(()),
        other @ (Output::Control(_) | _) => Err(unsupported(&other)),
    }
}

fn execute_push(runtime: &mut Runtime, output: push::Output) -> Result<()> {
    use push::Output;
    let (verb, device, fields) = match output {
        Output::Subscribed(it) => ("subscribed", it, Value::Null),
        Output::Renewed(it) => ("renewed", it, Value::Null),
        Output::Expiring(it) => ("expiring", it, Value::Null),
        Output::Resumed(it) => ("resumed", it, Value::Null),
        Output::Dormant(it, cause) => ("dormant", it, subscription::write_cause(cause)?),
        Output::Ended(it, cause) => {
            let cause = subscription::write_cause(cause)?;
            return write(runtime, "ended", subscription::write(&it), cause);
        }
        Output::Notify(it) => {
            let content = subscription::write_notification(&it);
            return write(
                runtime,
                "notify",
                subscription::write(&it.subscription),
                content,
            );
        }
        Output::UnknownService(host) => {
            return write(runtime, "unknown_service", json!(*host), Value::Null);
        }
        other => return Err(unsupported(&other)),
    };
    write(runtime, verb, subscription::write_stored(&device), fields)
}

fn execute_history(runtime: &mut Runtime, output: history::Output) -> Result<()> {
    use history::Output;
    match output {
        Output::Deleted(it) => write(
            runtime,
            "deleted",
            archive::write_deletion(&it)?,
            Value::Null,
        ),
        Output::Hole { loss, was_followed } => {
            let fields = json!({"followed": was_followed});
            write(runtime, "hole", archive::write_loss(&loss), fields)
        }
        Output::Fetch(fetch) => {
            runtime.fetch_count += 1;
            let (number, fields) = (runtime.fetch_count, archive::write_fetch(&fetch));
            runtime.fetches.insert(number, *fetch);
            write(runtime, "fetch", json!(number), fields)
        }
        Output::Answer(result) => {
            let answer = result.map(|()| Value::Null);
            write_answer(
                runtime,
                "delete_answer",
                answer.map_err(|it| archive::write_refusal(&it)),
            )
        }
        Output::Evicted(channel) => write(runtime, "evicted", json!(*channel), Value::Null),
        Output::Pause(conn) => {
            runtime.connections.get(conn)?.reading = Reading::Stopped;
            write_for(runtime, "pause", conn, Value::Null)
        }
        Output::Unpause(conn) => {
            runtime.connections.get(conn)?.reading = Reading::Running;
            write_for(runtime, "unpause", conn, Value::Null)
        }
        other @ (Output::Commit(_) | _) => Err(unsupported(&other)),
    }
}

fn send<'a>(
    runtime: &mut Runtime,
    conn: ConnId,
    frames: impl Iterator<Item = &'a Frame>,
) -> Result<()> {
    if runtime.connections.get(conn)?.reading == Reading::Ended {
        return Ok(()); // The socket no longer exists.
    }
    for frame in frames {
        let next = &mut runtime.connections.get(conn)?.next_sent;
        let fields = match *next {
            Sending::ClientMessage => message::write_sent(frame),
            Sending::LinkPayload => {
                *next = Sending::LinkFrame;
                message::write_sent(frame)
            }
            Sending::LinkFrame => {
                let parsed = serde_json::from_slice::<Value>(&frame.payload);
                let parsed = parsed.map_err(|_| unsupported(frame))?;
                if parsed.get("node").is_some() {
                    *next = Sending::LinkPayload; // F1.3
                }
                json!({"frame": parsed})
            }
        };
        write_for(runtime, "send", conn, fields)?;
    }
    Ok(())
}

/// Group ids exceed 2^53, so they are strings.
fn group_field(group: GroupId) -> Value {
    json!({"group": format!("{:x}", group.0)})
}

/// Writes the answer to a request: whether it was granted, and the fields of either result.
fn write_answer(
    runtime: &mut Runtime,
    verb: &str,
    answer: std::result::Result<Value, Result<Value>>,
) -> Result<()> {
    match answer {
        Ok(fields) => write(runtime, verb, json!(true), fields),
        Err(refusal) => write(runtime, verb, json!(false), refusal?),
    }
}

fn write_detail(runtime: &mut Runtime, verb: &str, conn: ConnId, fields: Value) -> Result<()> {
    match runtime.detail {
        Detail::All => write_for(runtime, verb, conn, fields),
        Detail::Required => Ok(()),
    }
}

fn write_for(runtime: &mut Runtime, verb: &str, conn: ConnId, fields: Value) -> Result<()> {
    let name = json!(*runtime.connections.get(conn)?.name);
    write(runtime, verb, name, fields)
}

/// Adds an action to the answer: its verb first, then those of `fields` that are not null.
fn write(runtime: &mut Runtime, verb: &str, subject: Value, fields: Value) -> Result<()> {
    let answer = &mut runtime.answer;
    if !answer.is_empty() {
        answer.push(',');
    }
    *answer += &format!("{{\"{verb}\":{subject}");
    for (name, value) in fields.as_object().into_iter().flatten() {
        if !value.is_null() {
            *answer += &format!(",\"{name}\":{value}");
        }
    }
    answer.push('}');
    match answer.len() > ANSWER_MAX {
        true => Err(format!("the answer is longer than {ANSWER_MAX} bytes")),
        false => Ok(()),
    }
}
