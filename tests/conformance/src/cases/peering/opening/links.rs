//! How many links there may be, and of whom (peering.md, section 2).

use std::time::{Duration, Instant};

use serde_json::json;

use crate::case::{Case, Isolation, Judged, Stop, case};
use crate::link::{Link, Said, random_uid};
use crate::server_test::{ServerTest, skip_if};
use crate::session::missed;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("O1.5/takes-no-peers", takes_no_peers).title(
            "a server that takes no peers refuses a handshake with 4011, however wrong it is",
        ),
        case("O1.9/64-links", links_64)
            .title("a server takes 64 links, and refuses a further one with 4004")
            .connections(68)
            .isolation(Isolation::Disruptive),
        case("O1.9/no-room-needed", no_room_needed)
            .title(
                "a server that has 64 links replies to a probe, and takes a node that comes again",
            )
            .connections(68)
            .isolation(Isolation::Disruptive),
    ]
}

fn takes_no_peers(test: &mut ServerTest) -> Judged {
    skip_if(test.peer_key().is_ok(), "the server takes peers")?;
    let upgraded = test.with_nonces("peer", &[&random_uid()]);
    let (mut session, response) = upgraded.map_err(Stop::on_the_way)?;
    let (uid, path) = (
        random_uid(),
        json!(Vec::from_iter((0..65).map(|_| random_uid()))),
    );
    session.say(&format!(r#"{{"uid":"{uid}","channel":"conformance","peer":true,"path":{path},"ts":1,"max":1048576}}"#))?;
    let expected = "peer is closed with 4011";
    let close = session.close_frame(expected)?;
    match close.code {
        Some(4011) => Ok(()),
        // Only one that takes peers has to give a nonce.
        Some(4001) if response.field("Mles-Nonce").is_some() => Err(Stop::Skip(
            "the server seems to accept peers; add --peer-key-file or --peering".into(),
        )),
        _ => Err(Stop::fail(expected, close.to_string())),
    }
}

/// All links that the server takes, and one that it has refused with 4004.
fn all_links(test: &ServerTest) -> Judged<Vec<Link>> {
    test.peer_key()?;
    let is_near = test.target().is_near();
    let limits = test.limits();
    let why = "the server takes too few connections from here (--set per-ip-limit)";
    let is_limited = limits.per_ip_limit.is_some_and(|limit| limit < 68) && !is_near;
    skip_if(is_limited, why)?;
    let why = "the server takes too few connections a minute from here (--set rate-limit)";
    skip_if(limits.rate_limit.is_some_and(|limit| limit < 100), why)?;
    let mut links: Vec<Link> = Vec::new();
    let mut heard = Instant::now();
    let mut retries = 0;
    loop {
        // So that none is closed because it does not answer pings.
        if heard.elapsed() > Duration::from_secs(3) {
            for link in &mut links {
                link.next(Duration::ZERO)?;
            }
            heard = Instant::now();
        }
        let mut link = test.peer("peer")?;
        link.say(link.handshake())?;
        let expected = match links.len() {
            64.. => "the 65th link is refused with 4004",
            _ => "a reply, or 4004",
        };
        match link.next(test.patience())? {
            Some(Said::Frame(_)) if links.len() < 64 => links.push(link),
            Some(Said::Close(close)) if close.code == Some(4004) => {
                if links.len() == 64 || retries == 4 {
                    return Ok(links);
                }
                // The server may not have noticed yet that the links of earlier cases have ended.
                retries += 1;
                std::thread::sleep(test.patience() / 4);
            }
            other => return Err(missed(expected, other, test.patience())),
        }
    }
}

/// Ends all links, and waits until the server has room for those of the next case.
fn release(mut links: Vec<Link>) {
    links.truncate(4);
    links.into_iter().for_each(Link::leave);
}

fn links_64(test: &mut ServerTest) -> Judged {
    let mut links = all_links(test)?;
    // One that is there is not disturbed.
    if let Some(link) = links.first_mut() {
        link.still_works()?;
    }
    let count = links.len();
    release(links);
    match count {
        64 => Ok(()),
        _ => Err(Stop::Inconclusive(format!(
            "the server took {count} links; it may have others, of which it cannot be known here"
        ))),
    }
}

fn no_room_needed(test: &mut ServerTest) -> Judged {
    let mut links = all_links(test).map_err(Stop::on_the_way)?;
    test.peer("probe")?.probe()?;
    let Some(former) = links.first_mut() else {
        return Err(Stop::Inconclusive("the server takes no link".into()));
    };
    let mut again = test.peer("again")?;
    again.uid.clone_from(&former.uid);
    again.shake()?;
    former.closed(4002)?;
    links[0] = again;
    release(links);
    Ok(())
}
