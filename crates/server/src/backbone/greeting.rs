//! What a new connection asks the engine before it is used.

use std::time::Instant;

use crate::backbone::address::EngineAddress;
use mles_common::io::random;
use mles_sansio::NodeId;

use crate::backbone::advice::{OTHER_SERVER, explain, lost};
use crate::backbone::connection::Connection;
use crate::backbone::requests::{CHECK, SCRIPTS};
use crate::backbone::resp::{Value, request};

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
    pub(crate) scripts: [String; 4],
    /// Something that the operator should change.
    pub(crate) warning: Option<String>,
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
        match engine.answer(deadline) {
            Ok(Value::Error(error)) => Err(explain(&error)),
            Ok(value) => Ok(value),
            Err(error) => Err(lost(&error)),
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
    ask(&["EVALSHA", &scripts[CHECK], "0", "0"])?;
    ask(&["SSUBSCRIBE", TOPIC])?;
    ask(&["SUNSUBSCRIBE", TOPIC])?;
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
    })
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
