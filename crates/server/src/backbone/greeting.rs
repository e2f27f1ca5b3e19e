//! What a new connection asks the engine before it is used.

use std::time::Instant;

use mles_common::io::random;
use mles_sansio::NodeId;

use crate::backbone::advice::{OTHER_SERVER, explain, lost};
use crate::backbone::connection::Connection;
use crate::backbone::requests::history::{DELETIONS_TOPIC, LOG_KEY, LOST_TOPIC};
use crate::backbone::requests::names::{CHANNELS_TOPIC, LIST_KEY};
use crate::backbone::requests::{CHECK, DELETIONS, SCRIPTS};
use crate::backbone::resp::{Value, request};
use crate::peers::backbone_address::EngineAddress;

/// What the engine answered.
#[derive(Debug)]
pub(crate) struct Greeting {
    /// The id that all servers on this engine share (G2.1).
    pub(crate) backbone: NodeId,
    /// Its clock, in microseconds since 1970.
    pub(crate) clock: u64,
    /// Which process it is.
    pub(crate) identity: String,
    /// The hashes of [`SCRIPTS`].
    pub(crate) scripts: [String; SCRIPTS.len()],
    /// Something that the operator should change.
    pub(crate) warning: Option<String>,
    /// The warning for the operator, if the user may not use the keys and topics for deletions and losses.
    pub(crate) without_history: Option<String>,
    /// The same for the list of channels.
    pub(crate) without_list: Option<String>,
}

/// Tells a primary from its successor: from the sections `server` and `replication` of `INFO`.
pub(crate) fn identity(info: &str) -> String {
    let values = ["run_id", "role"].map(|key| field(info, key).unwrap_or_default());
    values.join(" ")
}

/// The request whose answer [`identity`] reads.
pub(crate) const IDENTITY: &[&str] = &["INFO", "server", "replication"];

/// The key of the backbone's id.
const BACKBONE: &str = "mles:backbone";

/// A topic that no channel uses, because each has a name.
const TOPIC: &str = "{mles:}";

/// Logs in, and checks that the engine can be used.
///
/// # Errors
/// One line that says what to do.
pub(crate) fn greet(
    engine: &mut Connection,
    address: &EngineAddress,
    deadline: Instant,
) -> Result<Greeting, String> {
    let mut hello = vec!["HELLO", "3"];
    if let Some(password) = &address.password {
        let user = address.user.as_deref().unwrap_or("default");
        hello.extend(["AUTH", user, password]);
    }
    hello.extend(["SETNAME", "mles"]);
    let mut ask = |arguments: &[&str]| {
        request(&mut engine.output, arguments);
        loop {
            match engine.answer(deadline) {
                // Another server may publish a deletion while its topic is tried out.
                Ok(Value::Push(push)) if push.first().is_some_and(|it| it.text() == "smessage") => {
                }
                Ok(Value::Error(error)) => return Err(explain(&error)),
                Ok(value) => return Ok(value),
                Err(error) => return Err(lost(&error)),
            }
        }
    };
    ask(&hello)?;
    ask(&["SELECT", &address.database.to_string()])?;
    let info = ask(&["INFO"])?.text();
    let version = field(&info, "redis_version").and_then(|it| it.split('.').next()?.parse().ok());
    if version.is_none_or(|major: u32| major < 7) || field(&info, "redis_mode") == Some("cluster") {
        return Err(OTHER_SERVER.to_owned());
    }
    if field(&info, "role") != Some("master") {
        return Err(explain("READONLY role:slave"));
    }
    let mut scripts = SCRIPTS.map(str::to_owned);
    for script in &mut scripts {
        *script = ask(&["SCRIPT", "LOAD", script])?.text();
    }
    // A link needs these later. A missing command or permission shows now.
    ask(&["EVALSHA", &scripts[CHECK], "0", "0", "1"])?;
    ask(&["SSUBSCRIBE", TOPIC])?;
    ask(&["SUNSUBSCRIBE", TOPIC])?;
    let without_history = match try_history(&mut ask, &scripts[DELETIONS], address.database) {
        Ok(()) => None,
        Err(why) if why.contains("NOPERM") => Some(format!(
            "deletions and gap notices do not pass through the database, so deleted messages stay in it and on other \
             servers: {why}; then restart this server"
        )),
        Err(why) => return Err(why),
    };
    let without_list = match try_list(&mut ask, &scripts[DELETIONS], address.database) {
        Ok(()) => None,
        Err(why) if why.contains("NOPERM") => Some(format!(
            "the names of channels do not pass through the database, so feeds, silence alarms and the archive miss \
             channels of other servers: {why}; then restart this server"
        )),
        Err(why) => return Err(why),
    };
    let drawn = random::nonce().map_err(|error| error.to_string())? as u64;
    ask(&["SETNX", BACKBONE, &format!("{drawn:016x}")])?;
    let id = u64::from_str_radix(&ask(&["GET", BACKBONE])?.text(), 16);
    let id = id.map_err(
        |_| "its key mles:backbone has no id: delete that key, or give another database",
    )?;
    let Value::List(time) = ask(&["TIME"])? else {
        return Err(OTHER_SERVER.to_owned());
    };
    let mut time = time.iter().map(|part| part.text().parse().unwrap_or(0));
    let mut next = || time.next().unwrap_or(0);
    Ok(Greeting {
        backbone: NodeId::backbone(id),
        clock: next() * 1_000_000 + next(),
        identity: identity(&info),
        scripts,
        warning: eviction(&info),
        without_history,
        without_list,
    })
}

/// Tries out the keys and topics for deletions and losses. A user that was created for an older server may lack them.
fn try_history(
    mut ask: impl FnMut(&[&str]) -> Result<Value, String>,
    script: &str,
    database: u32,
) -> Result<(), String> {
    // The engine requires the permission to read and write each key that a script is given.
    ask(&[
        "EVALSHA",
        script,
        "2",
        LOG_KEY,
        &format!("{TOPIC}:lost"),
        "count",
    ])?;
    for end in [DELETIONS_TOPIC, LOST_TOPIC] {
        let topic = format!("{TOPIC}:{database}{end}");
        ask(&["SSUBSCRIBE", &topic])?;
        ask(&["SUNSUBSCRIBE", &topic])?;
    }
    Ok(())
}

/// Tries out the key and the topic for the names of channels. `script` is any script that ignores a second key.
fn try_list(
    mut ask: impl FnMut(&[&str]) -> Result<Value, String>,
    script: &str,
    database: u32,
) -> Result<(), String> {
    ask(&["EVALSHA", script, "2", LOG_KEY, LIST_KEY, "count"])?;
    let topic = format!("{TOPIC}:{database}{CHANNELS_TOPIC}");
    ask(&["SSUBSCRIBE", &topic])?;
    ask(&["SUNSUBSCRIBE", &topic]).map(drop)
}

/// Warns if a full engine evicts channels, which the servers would notice one after the other.
fn eviction(info: &str) -> Option<String> {
    let policy = field(info, "maxmemory_policy").filter(|policy| *policy != "noeviction")?;
    Some(format!(
        "its maxmemory-policy is {policy}, so that it deletes channels when its memory is full: set maxmemory-policy noeviction there"
    ))
}

/// A line of `INFO`.
fn field<'a>(info: &'a str, key: &str) -> Option<&'a str> {
    let mut lines = info.lines().filter_map(|line| line.split_once(':'));
    lines
        .find(|(name, _)| *name == key)
        .map(|(_, value)| value.trim())
}
