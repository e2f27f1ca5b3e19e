use super::*;

const NOW: u64 = 1_766_556_000_000_000;
const ID: EntryId = EntryId {
    server: 0xab,
    number: 7,
};

fn signer(key: &str) -> Signer {
    Signer::new(&Key::new(key.as_bytes()).unwrap())
}

fn messages() -> Vec<Archived> {
    let entry = Entry {
        origin: NodeId(0xab << 80 | 5),
        seq: 7,
        ts: NOW,
        uid: "alice".into(),
        frame: Frame::text("grüße"),
    };
    let sent = Sent::parse("0123456789abcdef.3");
    let text = Archived::from(Record {
        entry,
        sent,
        stamp: 0,
        other_date: None,
    });
    let mut stub = text.clone();
    (stub.record.entry.frame, stub.record.sent) = (Frame::binary(Vec::new()), None);
    (stub.stub, stub.follows_hole) = (Some(Stub::new(70_000, true)), true);
    vec![text, stub]
}

#[test]
fn each_query_arrives_unchanged() {
    let mut fetch = Fetch::new("family".into());
    (fetch.start, fetch.expired_before, fetch.is_first) = (3, 4, false);
    (fetch.since, fetch.unknown_id, fetch.last) = (vec![ID, ID], Some(ID), Some(9));
    for query in [
        Query::Scan {
            before: Position::new(1, ID),
            floor: 2,
            count: 3,
        },
        Query::Find(ID),
        Query::Load(ID),
        Query::Fetch(Box::new(fetch)),
        Query::Unseen(vec![ID]),
    ] {
        let request = signer("key").request(NOW, "family", &query);
        let parsed = signer("key").parse_request(NOW, &request);
        assert_eq!(parsed, Ok(("family".into(), query)));
    }
}

#[test]
fn a_request_needs_the_key_and_the_time() {
    let request = signer("key").request(NOW, "family", &Query::Find(ID));
    let refused = Err(BadRequest::Unauthorized);
    assert_eq!(signer("other").parse_request(NOW, &request), refused);
    let later = NOW + SKEW_MAX + 1;
    assert_eq!(signer("key").parse_request(later, &request), refused);
    for at in 0..request.len() {
        let mut changed = request.clone();
        changed[at] ^= 1;
        assert_eq!(signer("key").parse_request(NOW, &changed), refused);
        assert_eq!(signer("key").parse_request(NOW, &request[..at]), refused);
    }
}

#[test]
fn each_answer_arrives_unchanged_or_not_at_all() {
    for answer in [
        Answer::Scanned {
            messages: messages(),
            has_more: true,
            holes: vec![1, 2],
        },
        Answer::Found(Found::Message(Box::new(messages().remove(0)))),
        Answer::Found(Found::Gone { ts: 5 }),
        Answer::Found(Found::Unknown),
        Answer::Fetched {
            messages: messages(),
            has_more: false,
            has_hole: true,
            start: 8,
        },
        Answer::Unseen(vec![ID]),
    ] {
        let body = Bytes::from(compose_answer(&answer));
        for length in 0..body.len() {
            assert_eq!(parse_answer(body.slice(..length)), None);
        }
        assert_eq!(parse_answer(body), Some(answer));
    }
}

#[test]
fn a_huge_length_allocates_nothing() {
    let body = [6, u64::MAX].map(u64::to_be_bytes).concat();
    assert_eq!(parse_answer(body.into()), None);
}
