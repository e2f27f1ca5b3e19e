//! `mles trust-clock`

use std::process::ExitCode;

use mles_connection::json::time;
use mles_server::base::terminal::{confirm, say};
use mles_server::operate::control::Client;
use mles_server::operate::control::clock::{read_clock, trust_clock};
use serde_json::json;

use super::output::{duration, report};

pub(crate) fn trust(
    server: &Client,
    is_confirmed: bool,
    is_json: bool,
) -> Result<ExitCode, String> {
    let on_wait = || say("Waiting for the server.");
    let mut reading = read_clock(server, on_wait)?;
    if let Some(lag) = reading.lag_seconds {
        let (clock, lag) = (time(reading.time), duration(lag));
        say(&format!(
            "The server's clock shows {clock}, which is {lag} behind the dates of its history."
        ));
        if !is_confirmed {
            confirm("Trust this clock, and permanently redate the messages that are ahead of it?")
                .map_err(|why| format!("nothing was changed, because {why}"))?;
        }
        reading = trust_clock(server, on_wait)?;
    }
    let is_changed = reading.lag_seconds.is_some();
    let text = match is_changed {
        true => {
            "The server now trusts its clock, and has redated the messages that were ahead of it."
        }
        false => "Nothing was changed, because the server does not doubt its clock.",
    };
    let object = json!({"changed": is_changed, "clock": time(reading.time), "lag_seconds": reading.lag_seconds});
    report(is_json, &object, text);
    Ok(ExitCode::SUCCESS)
}
