//! Fuzzing of the requests of the control socket.

use serde_json::json;

use super::protocol::{EraseOutcome, Request};
use super::{operator, requests};

/// A request survives a round trip, cannot forge a log line, and deletes nothing without a condition.
pub fn control_request(line: &[u8]) -> bool {
    let Ok(request) = serde_json::from_slice::<Request>(line) else {
        return false;
    };
    let again = serde_json::from_value::<Request>(json!(request)).expect("a valid request");
    assert_eq!(format!("{again:?}"), format!("{request:?}"));
    let mut logged = String::new();
    if let Request::Count { filter }
    | Request::Erase { filter, .. }
    | Request::Messages { filter, .. } = request
    {
        let Ok(filter) = requests::checked(filter, None) else {
            return false;
        };
        logged =
            requests::log_line(&filter, &Ok(EraseOutcome::default())).expect("nothing has failed");
        assert!(logged.contains('='), "no condition: {logged}");
    } else if let Request::Who { filter }
    | Request::Kick { filter, .. }
    | Request::Lift { filter } = request
    {
        let Ok(checked) = operator::checked(&filter) else {
            return false;
        };
        assert_eq!(
            checked.sources.is_some_and(|(first, last)| first <= last),
            filter.address.is_some()
        );
        logged = operator::describe(&filter);
    }
    assert!(!logged.contains(char::is_control), "{logged:?}");
    true
}
