//! What a server reads from other programs, apart from sessions, links and the HTTP API.

use mles_connection::admission::proxies::Proxies;
use mles_connection::http::parse_head;
use mles_server::fuzz;

use crate::memory_file;
use crate::parsers::{Check, Parsers};

/// The parsers of this target.
pub const PARSERS: Parsers = Parsers(&[
    ("archive request", Check::Bytes(fuzz::archive_request)),
    ("archive answer", Check::Bytes(fuzz::archive_answer)),
    ("backbone stream", Check::Bytes(fuzz::backbone_stream)),
    ("backbone record", Check::Bytes(fuzz::backbone_record)),
    ("control", Check::Bytes(fuzz::control_request)),
    ("forwarded", Check::Text(forwarded)),
    ("handover letter", Check::Bytes(fuzz::handover_letter)),
    ("handover blocks", Check::Bytes(handover_blocks)),
    ("replica copy", Check::Bytes(fuzz::replica_copy)),
    ("replica invitation", Check::Bytes(fuzz::replica_invitation)),
    ("replica list", Check::Bytes(fuzz::replica_list)),
    ("replica message", Check::Bytes(fuzz::replica_message)),
    ("site", Check::Bytes(fuzz::site_request)),
    ("upstream", Check::Bytes(fuzz::upstream_response)),
]);

fn handover_blocks(content: &[u8]) -> bool {
    let (_file, path) = memory_file::create(content);
    fuzz::handover_blocks(std::fs::File::open(path).expect("our file"))
}

/// Nothing that a client writes into `X-Forwarded-For` hides the address that its proxy appends.
fn forwarded(claim: &str) -> bool {
    let client = |appended: &str| {
        let claim = claim.replace('\n', "");
        let request =
            format!("GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: {claim}{appended}\r\n\r\n");
        let (head, _) = parse_head(request.as_bytes()).ok()??;
        Some(Proxies::default().client(&head))
    };
    if let Some(found) = client(", 192.0.2.7") {
        assert_eq!(found, Some([192, 0, 2, 7].into()));
    }
    client("").flatten().is_some()
}
