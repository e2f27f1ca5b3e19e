//! Clauses that apply only after an operator has acted: blocks, removed peers and redirects.

use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use super::access::replace_file;
use super::plain_http::call::{Call, has_field, has_status};
use super::plain_http::has_http;
use crate::case::{Case, Judged, Stop, case, dialer_case};
use crate::dialer_test::free_address;
use crate::process::broken;
use crate::{DialerTest, Kind, ServerTest};

/// How long a server may take to notice a changed file, in addition to the patience.
const RELOAD: Duration = Duration::from_secs(5);

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("A9.2/blocked", blocked)
            .title("a blocked client is closed with 4004, and its requests get 429")
            .connections(4),
        dialer_case("U1.5/removed", removed)
            .title("a server closes its link with 1000 when the peer is removed from its list")
            .lasts(|_| RELOAD),
        dialer_case("Q1.3/not-redirected", not_redirected)
            .title("a port that redirects to TLS refuses messages and keys with 403"),
    ]
}

fn blocked(test: &mut ServerTest) -> Judged {
    let why = "the case needs --block-command";
    let command = test.target().block.clone().ok_or(Stop::Skip(why.into()))?;
    let (mut alice, _bob) = test.pair()?;
    test.note(format!("runs {command}"));
    let mut shell = Command::new("sh");
    shell
        .args(["-c", &command])
        .env("MLES_CHANNEL", &test.channel);
    let output = shell.output().map_err(broken(&command))?;
    if !output.status.success() {
        let error = String::from_utf8_lossy(&output.stderr);
        return Err(Stop::Inconclusive(format!(
            "--block-command has failed ({}): {}",
            output.status,
            error.trim()
        )));
    }
    alice.closed(4004)?;
    test.join("carol")?.closed(4004)?;
    if has_http(test).is_ok() {
        let response = Call::post(&test.channel, "blocked").gets(test, &[429])?;
        let has_delay = response.field("Retry-After").is_some();
        has_field(&response, "Retry-After", has_delay, "any value")?;
    }
    Ok(())
}

fn removed(dialer: &mut DialerTest) -> Judged {
    dialer.has_peers_file = true;
    let test = dialer.start(1, 0)?;
    let why = "the server does not dial the peers in the file MLES_PEERS_FILE";
    let accepted = dialer
        .process
        .accept(test.patience())?
        .ok_or(Stop::Skip(why.into()))?;
    let dial = accepted.shake().and_then(|tls| tls.request());
    let (mut upstream, _) = dialer.greeted(dial.map_err(Stop::on_the_way)?)?;
    upstream.welcome()?;
    let _alice = test.join("alice")?;
    upstream
        .hears(Kind::Join, &test.channel, "a join")
        .map_err(Stop::on_the_way)?;
    test.note("the peer is removed from the file");
    replace_file(&dialer.process.peers_file(), "# no peers\n")?;
    upstream
        .session
        .patient_for(RELOAD + test.patience())
        .closed(1000)
        .map(drop)
}

fn not_redirected(dialer: &mut DialerTest) -> Judged {
    let address = free_address().map_err(broken("no port for redirects"))?;
    dialer.variables.extend([
        ("MLES_REDIRECT", "true".into()),
        ("MLES_REDIRECT_PORT", address.port().to_string()),
    ]);
    let test = dialer.start(0, 0)?;
    has_http(&test)?;
    for call in [
        Call::post("garden", "hello"),
        Call::new("PUT", "/mles/garden").body("hello"),
        Call::read("garden").query("key=example"),
    ] {
        let connection = test.on("client", connect(address, test.patience())?)?;
        let response = call.open_on(&test, connection)?.response()?;
        has_status(&response, &[403], call)?;
    }
    Ok(())
}

/// A server may open this port after its main port.
fn connect(address: SocketAddr, within: Duration) -> Judged<TcpStream> {
    let deadline = Instant::now() + within;
    while Instant::now() < deadline {
        match TcpStream::connect_timeout(&address, within) {
            Ok(tcp) => return Ok(tcp),
            Err(_) => thread::sleep(Duration::from_millis(20)),
        }
    }
    Err(Stop::Skip(
        "the server does not listen on MLES_REDIRECT_PORT".into(),
    ))
}
