//! The start of a replay, gaps, deletion and the archive (history.md).

mod deletion;
mod gaps;
mod kept;
mod links;
mod pages;
mod replay;

use serde_json::{Value, json};

use super::plain_http::member::{Conversation, Member};
use super::plain_http::{detection_channel, has_history};
use crate::case::{Case, Judged, Stop, case};
use crate::server_test::{ServerTest, skip_if};

pub(crate) const DELETIONS_LIMITED: &str =
    "the server limits deletions (V3.2): try again in a minute";

pub(super) fn cases() -> Vec<Case> {
    [
        replay::cases(),
        gaps::cases(),
        deletion::cases(),
        kept::cases(),
        links::cases(),
        pages::cases(),
    ]
    .concat()
}

const NO_EXTENSION: &str = "the server does not have the history extension, which is optional: \
                            its answer to a header with last has neither start nor keep";

const NO_ARCHIVE: &str = "the server does not have an archive, which is optional: \
                          the retention of the tester's channels is off or latest";

/// A case that is skipped unless the server has the history extension.
fn history_case(name: &str, run: fn(&mut ServerTest) -> Judged) -> Case {
    case(name, move |test| {
        detect(test)?;
        run(test)
    })
}

/// A case that is skipped unless the server archives the tester's channels. It gets the retention.
fn archive_case(name: &str, run: fn(&mut ServerTest, &str) -> Judged) -> Case {
    case(name, move |test| {
        let retention = retention(test)?;
        run(test, &retention)
    })
}

/// The retention of the tester's channels. Skips the case unless the server archives them.
pub(crate) fn retention(test: &ServerTest) -> Judged<String> {
    let answer = detect(test)?;
    let retention = answer["keep"].as_str().unwrap_or("off");
    skip_if(matches!(retention, "off" | "latest"), NO_ARCHIVE)?;
    Ok(retention.to_owned())
}

/// The cases that expect a server to lose interest in a channel without members.
const NEED_UNUSED_CHANNELS: [&str; 6] = [
    "F1.4/done-of-a-channel-left",
    "C1.3/interest-first",
    "C1.3/left-when-synchronised",
    "C1.7/sent-first",
    "C1.7/synchronised-first",
    "G1.8/joins-anew",
];

/// Skips one of those cases if the server has an archive, and therefore stays interested (V5.5).
pub(super) fn skip_if_it_stays_joined(test: &ServerTest, case: &str) -> Judged {
    let answer = NEED_UNUSED_CHANNELS.contains(&case).then(|| detect(test));
    let answer = answer.and_then(Result::ok).unwrap_or_default();
    let why = "the server has an archive, so it stays joined to channels without members (V5.5)";
    skip_if(answer["keep"].as_str().is_some_and(|it| it != "off"), why)
}

/// Returns the answer to a header with `last` (V1.4), or skips the case.
pub(crate) fn detect(test: &ServerTest) -> Judged<Value> {
    let upgraded = test.upgrade(test.tls("detector")?, &test.upgrade_request());
    let (session, response) = upgraded.map_err(Stop::on_the_way)?;
    skip_if(!response.lists("Mles-Entries", "1"), NO_EXTENSION)?;
    let header = test.header_on("detector", &detection_channel());
    let detector = Member::over(session, &header, json!({"last": 0}));
    let Member {
        session, answer, ..
    } = detector.map_err(Stop::on_the_way)?;
    session.leave();
    skip_if(
        answer["start"].is_null() && answer["keep"].is_null(),
        NO_EXTENSION,
    )?;
    test.members_live().map(|()| answer)
}

/// Joins the channel of the case as `carol`, with these further header fields.
fn carol(test: &ServerTest, fields: Value) -> Judged<Member> {
    Member::with(test, "carol", fields)
}

/// Lets alice send two messages more than the window keeps, so that it evicts the first two.
fn overflow(test: &ServerTest) -> Judged<Conversation> {
    const LIMIT_MAX: u64 = 2000;
    let limit = test.limits().limit;
    let why = format!("a history keeps more than {LIMIT_MAX} messages, too many to evict one");
    skip_if(limit > LIMIT_MAX, why)?;
    has_history(test, limit, limit * 16)?;
    Conversation::of_any_length(test, limit + 2)
}
