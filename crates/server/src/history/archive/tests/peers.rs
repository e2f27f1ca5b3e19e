//! What the archive tells a node about a channel that it shares with a peer.

use super::*;

fn id(server: u64, number: u64) -> EntryId {
    EntryId { server, number }
}

/// Server 1 has an expired message. Server 2 has the numbers 2, 3 and 7, and a hole up to 5.
fn fixture() -> (Fixture, u64) {
    let mut fixture = Fixture::new(&[("", "7d")], 1 << 30);
    let start = fixture.now - DAY;
    let mut messages = vec![message("room", (1, 4), start - 9 * DAY, 1)];
    messages.extend([2, 3, 7].map(|seq| message("room", (2, seq), start + seq, 1)));
    fixture.add(
        messages,
        vec![Loss::new("room".into(), origin(2), 5, start + 5)],
    );
    (fixture, start)
}

/// V5.6
#[test]
fn a_survey_includes_expired_origins() {
    let (fixture, start) = fixture();
    let fetch = Fetch::new("room".into());
    let survey = fixture.read("room", |it| it.survey(&fetch));
    let newest = survey.newest.iter().map(|it| (it.origin, it.seq));
    assert_eq!(Vec::from_iter(newest), [(origin(2), 7), (origin(1), 4)]);
    assert_eq!(survey.oldest, Some(start + 2));
    assert!(survey.created.abs_diff(fixture.now) < DAY);
    let later = fixture.restart().read("room", |it| it.survey(&fetch));
    assert_eq!(later.created, survey.created);
}

/// V5.7
#[test]
fn holes_and_messages_before_the_start_are_missing() {
    let (fixture, start) = fixture();
    let missing = |since: &[EntryId], floor| {
        let mut fetch = Fetch::new("room".into());
        fetch.since = since.to_vec();
        let missing = fixture.read("room", |it| it.missing(&fetch, (floor, 0)));
        let mut ids = Vec::from_iter(missing.into_iter().map(|(id, _)| id));
        ids.sort_unstable();
        ids
    };
    assert_eq!(missing(&[], 0), [id(1, 4), id(2, 5)]);
    assert_eq!(missing(&[id(1, 4)], start + 3), [id(2, 2), id(2, 5)]);
    assert_eq!(missing(&[id(1, 4), id(2, 5)], start + 3), []);
}

/// V5.7
#[test]
fn a_hole_is_missing_although_its_last_message_has_arrived() {
    let (mut fixture, start) = fixture();
    fixture.add(vec![message("room", (2, 5), start + 5, 1)], Vec::new());
    let mut fetch = Fetch::new("room".into());
    fetch.since = vec![id(1, 4), id(2, 3)];
    let missing = fixture.read("room", |it| it.missing(&fetch, (0, 0)));
    assert_eq!(missing, [(id(2, 5), start + 5)]);
}

/// V4.6, V5.7
#[test]
fn a_hole_of_unknown_messages_is_reported_for_each_server() {
    let mut fixture = Fixture::new(&[("", "forever")], 1 << 30);
    let messages = [(1, 4), (2, 8)].map(|id| message("room", id, fixture.now - DAY, 1));
    fixture.database.begin(&[]).unwrap();
    let turn = Turn {
        messages: messages.into(),
        has_unknown_hole: true,
        ..Turn::default()
    };
    fixture.database.apply(&turn, &Changes::default()).unwrap();
    fixture.database.commit().unwrap();
    let mut fetch = Fetch::new("room".into());
    fetch.since = vec![id(1, 4), id(2, 8)];
    let missing = fixture.read("room", |it| it.missing(&fetch, (0, 0)));
    let ids = missing.into_iter().map(|(id, _)| id);
    assert_eq!(Vec::from_iter(ids), [id(2, 9), id(1, 5)]);
}
