//! No case passes against a server that says nothing, however far it lets the tester get.

use std::cmp::Reverse;
use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use mles_conformance::report::Status;
use mles_conformance::wire::{Request, Response, complete, server_config};
use mles_conformance::{Case, Subject, run_one};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::choice::chosen;
use crate::right::{limits, target};
use crate::{assert_none, at_a_time, passed, server_cases};

/// Where a server stops to say anything.
#[derive(Clone, Copy, Debug)]
enum Silent {
    /// It accepts connections.
    FromTheStart,
    /// It completes the handshake of TLS.
    AfterTls,
    /// It upgrades, and reads whatever comes.
    AfterTheUpgrade,
}

fn serve(tcp: TcpStream, silent: Silent, tls: Arc<ServerConfig>) -> std::io::Result<()> {
    let mut bytes = Vec::new();
    let mut buffer = vec![0; 1 << 16];
    match silent {
        Silent::FromTheStart => {
            let mut tcp = tcp;
            while tcp.read(&mut buffer)? > 0 {}
        }
        Silent::AfterTls | Silent::AfterTheUpgrade => {
            let mut stream = StreamOwned::new(ServerConnection::new(tls).unwrap(), tcp);
            let mut upgraded = matches!(silent, Silent::AfterTls);
            loop {
                let count = stream.read(&mut buffer)?;
                if count == 0 {
                    return Ok(());
                }
                bytes.extend(&buffer[..count]);
                if !upgraded && complete(&bytes).is_some() {
                    upgraded = true;
                    let Ok(Some((request, _))) = Request::parse(&bytes) else {
                        continue;
                    };
                    stream.write_all(&Response::upgraded(&request).encode())?;
                    stream.flush()?;
                }
                if upgraded {
                    bytes.clear();
                }
            }
        }
    }
    Ok(())
}

fn listen(silent: Silent) -> SocketAddr {
    let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    let key = pair.signing_key.serialize_der();
    let config = server_config(
        pair.cert.der().clone(),
        key,
        rustls::ALL_VERSIONS,
        &["http/1.1"],
    );
    let config = Arc::new(config.unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for tcp in listener.incoming().map_while(Result::ok) {
            let config = config.clone();
            thread::spawn(move || serve(tcp, silent, config));
        }
    });
    address
}

/// The times are short: most cases wait for something until they are over.
const SET: &str =
    "probe-timeout=1s header-timeout=1s handshake-timeout=1s ping-interval=1s replay-timeout=1s";

#[test]
fn nothing_passes_with_a_silent_server() {
    const TOGETHER: usize = 150;
    const ALL: [Silent; 3] = [
        Silent::FromTheStart,
        Silent::AfterTls,
        Silent::AfterTheUpgrade,
    ];
    let servers = ALL.map(|silent| {
        let address = listen(silent);
        let subject = |key: Option<&str>| {
            let mut target = target(address, SET);
            target.patience = Duration::from_millis(300);
            target.key = key.map(str::to_owned);
            target.peer_key = key.map(str::to_owned);
            target.shutdown = Some("true".to_owned());
            Subject::Server(Arc::new(target))
        };
        (silent, [subject(Some("key")), subject(None)])
    });
    let limits = limits(SET);
    let lasts = |case: &Case| (case.lasts)(&limits);
    let mut cases = chosen(server_cases(), |case| (case, lasts(case)));
    cases.sort_by_key(|case| Reverse(lasts(case)));
    let each = |case| servers.iter().map(move |server| (case, server));
    let trials: Vec<_> = cases.iter().flat_map(each).collect();
    let wrong = at_a_time(TOGETHER, &trials, |(case, (silent, subjects))| {
        let verdicts = subjects.iter().map(|subject| run_one(subject, case));
        let mut said = verdicts.filter(|verdict| verdict.status() != Status::Skip);
        passed(
            &said.next()?,
            &format!("a server that is silent {silent:?}"),
        )
    });
    assert_none(&wrong);
}
