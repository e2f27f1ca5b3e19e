//! Errors of the engine as one line that says what to do.

use std::io::{self, ErrorKind};

use rustls::{AlertDescription, Error};

/// Explains an error reply. `text` begins with a code, by which the engine's own documentation names the error.
pub(crate) fn explain(text: &str) -> String {
    // An unknown command is shown with its arguments, and one of them may be the password.
    let text = text.split(", with args").next().unwrap_or_default();
    let code = text.split(' ').next().unwrap_or_default();
    let unknown = text.split_once("unknown command ");
    // All but the first command are in every version that `greet` accepts.
    if let Some((_, command)) = unknown.filter(|(_, command)| !command.contains("HELLO")) {
        return format!("it does not allow {command}: remove its rename-command there");
    }
    let advice = match code {
        "WRONGPASS" => "user or password is wrong: correct them in the address",
        "NOAUTH" => "it wants a password: give it in the address, as in rediss://:PASSWORD@HOST",
        "NOPERM" => {
            "the user lacks a permission: give it the commands of docs/scaling.md, and the keys and channels *mles:*"
        }
        "READONLY" => "it is a replica: give the address of the primary",
        "OOM" => "its memory is full: raise maxmemory there, or lower --limit here",
        "LOADING" => "it is still loading its data: wait for that",
        "NOSCRIPT" => "its scripts were removed: this server loads them again",
        "BUSY" => "another script keeps it busy: end that with SCRIPT KILL",
        "MISCONF" => "it can't save its data: see its log, and whether its disk is full",
        "NOREPLICAS" => "it has too few replicas for min-replicas-to-write: start them",
        "NOPROTO" | "CLUSTERDOWN" | "MOVED" | "CROSSSLOT" => OTHER_SERVER,
        _ if unknown.is_some() => OTHER_SERVER,
        _ if text.contains("max number of clients") => {
            "it has no room for one more client: raise maxclients there"
        }
        _ if text.contains("DB index") => "it has no database of that number: correct the address",
        _ => "see its log",
    };
    let shown = text.chars().filter(|c| !c.is_control()).take(200);
    let text = shown.collect::<String>();
    format!("{advice} ({text})")
}

/// Explains the end of a connection.
pub(crate) fn lost(error: &io::Error) -> String {
    use ErrorKind::{BrokenPipe, ConnectionReset, InvalidData, TimedOut, UnexpectedEof};
    let kind = error.kind();
    let tls: Option<&Error> = error.get_ref().and_then(|error| error.downcast_ref());
    if tls == Some(&Error::AlertReceived(AlertDescription::CertificateRequired)) {
        "it wants a certificate from its clients, and this server has none: set tls-auth-clients no there".to_owned()
    } else if kind == TimedOut {
        "it does not answer: see whether it hangs or is overloaded".to_owned()
    } else if matches!(kind, BrokenPipe | ConnectionReset | UnexpectedEof) {
        "it closed the connection: unless it was restarted, see its log, and raise client-output-buffer-limit pubsub there"
            .to_owned()
    } else if kind == InvalidData && tls.is_none() {
        format!("{error}: check the port, and whether it wants TLS")
    } else {
        format!("the connection is lost ({error}): see whether it runs, and the network")
    }
}

/// No version of this server can use it.
pub(crate) const OTHER_SERVER: &str = "it can't be used: give a primary of Valkey, or of Redis 7 or later, that is not part of a cluster";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_database_wants_to_be_changed() {
        let unknown = |name| {
            explain(&format!(
                "ERR unknown command '{name}', with args beginning with: 'x' "
            ))
        };
        assert_eq!(
            unknown("SCRIPT"),
            "it does not allow 'SCRIPT': remove its rename-command there"
        );
        assert!(unknown("HELLO").starts_with(OTHER_SERVER));
        let alert = Error::AlertReceived(AlertDescription::CertificateRequired);
        assert!(lost(&io::Error::other(alert)).contains("set tls-auth-clients no"));
    }
}
