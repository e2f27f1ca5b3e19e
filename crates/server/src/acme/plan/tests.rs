use super::*;

const NOW: u64 = RELEASED + 400 * DAY;

/// A certificate for this many hours that begins now.
fn hours(hours: u64) -> Range<u64> {
    NOW..NOW + hours * HOUR
}

fn advice(validity: &Range<u64>, at: u64) -> Record {
    Record {
        renewal: Some(Renewal {
            ends: validity.end,
            at: Some(at),
            ask: NOW + ASK,
        }),
        ..Record::default()
    }
}

#[test]
fn renews_by_share_of_the_life() {
    for (life, renewal) in [
        (90 * 24, 60 * 24),
        (64 * 24, 1024),
        (45 * 24, 30 * 24),
        (240, 160),
        (160, 80),
    ] {
        let validity = hours(life);
        let own = Record::default().renewal_time(&validity);
        assert_eq!(own, NOW + renewal * HOUR, "{life}");
        assert_eq!(
            advice(&validity, NOW + 50 * HOUR).renewal_time(&validity),
            NOW + 50 * HOUR
        );
        assert_eq!(advice(&validity, u64::MAX).renewal_time(&validity), own);
        // Advice for the certificate before.
        assert_eq!(advice(&hours(life + 1), 0).renewal_time(&validity), own);
    }
}

#[test]
fn orders_what_is_missing_or_due() {
    let new = Record::default();
    let validity = hours(90 * 24);
    assert_eq!(new.next(None, NOW), Step::Order);
    assert_eq!(new.next(Some(&validity), NOW), Step::Ask);
    assert_eq!(new.next(Some(&validity), NOW + 60 * DAY), Step::Order);
    assert_eq!(new.next(Some(&validity), NOW + 1000 * DAY), Step::Order);
    let asked = advice(&validity, u64::MAX);
    assert_eq!(asked.next(Some(&validity), NOW), Step::Wait(NOW + ASK));
    assert_eq!(asked.next(Some(&validity), NOW + ASK), Step::Ask);
    // The clock was fast when it asked.
    assert_eq!(asked.next(Some(&validity), NOW - DAY), Step::Ask);
}

#[test]
fn waits_longer_after_each_failure() {
    for (cause, last) in [
        (Cause::Validation(1), DAY),
        (Cause::Refused, DAY),
        (Cause::Authority, 100 * MINUTE),
    ] {
        let mut record = Record::default();
        for wait in [MINUTE, 10 * MINUTE, 100 * MINUTE, last, last] {
            record.failed(NOW, cause, None, String::new());
            assert_eq!(record.next(None, NOW + wait - 1), Step::Wait(NOW + wait));
            assert_eq!(record.next(None, NOW + wait), Step::Order);
        }
    }
    // That the authority was away says nothing about the name.
    let mut record = Record::default();
    for cause in [Cause::Authority; 5].into_iter().chain([Cause::Refused]) {
        record.failed(NOW, cause, None, String::new());
    }
    assert_eq!(record.next_order(None), NOW + MINUTE);
    let mut record = Record::default();
    for (asked, wait) in [
        (5 * HOUR, 5 * HOUR),
        (MINUTE, 10 * MINUTE),
        (u64::MAX, 7 * DAY),
    ] {
        record.failed(NOW, Cause::Refused, Some(asked), String::new());
        assert_eq!(record.next_order(None), NOW + wait);
    }
}

#[test]
fn a_short_life_leaves_time_for_several_tries() {
    let mut record = Record::default();
    for _ in 0..5 {
        record.failed(NOW, Cause::Refused, None, String::new());
    }
    for (life, wait) in [(24, 3 * HOUR), (160, 20 * HOUR), (90 * 24, DAY)] {
        // It has expired.
        let validity = NOW - life * HOUR..NOW;
        assert_eq!(record.next_order(Some(&validity)), NOW + wait, "{life}");
    }
    record.failed(NOW, Cause::Refused, Some(5 * HOUR), String::new());
    assert_eq!(record.next_order(Some(&(NOW - DAY..NOW))), NOW + 5 * HOUR);
}

#[test]
fn asks_for_renewal_information_when_the_authority_says() {
    let validity = hours(90 * 24);
    for (said, wait) in [
        (None, 6 * HOUR),
        (Some(2 * HOUR), 2 * HOUR),
        (Some(0), MINUTE),
        (Some(u64::MAX), DAY),
    ] {
        let mut record = Record::default();
        record.advised(&validity, NOW, None, said);
        assert_eq!(record.next(Some(&validity), NOW), Step::Wait(NOW + wait));
    }
}

#[test]
fn methods_take_turns_after_a_failure() {
    use Method::{Http01, TlsAlpn01};
    let mut record = Record::default();
    record.failed(NOW, Cause::Authority, None, String::new());
    let mut tried = Vec::new();
    for _ in 0..4 {
        let (methods, failures) = record.methods();
        let cause = Cause::Validation(failures);
        record.failed(NOW, cause, None, String::new());
        tried.push((methods[0], failures));
    }
    let expected = [(TlsAlpn01, 2), (TlsAlpn01, 1), (Http01, 1), (TlsAlpn01, 1)];
    assert_eq!(tried, expected);
    record = Record {
        method: Some(Http01),
        ..Record::default()
    };
    assert_eq!(record.methods(), ([Http01, TlsAlpn01], 2));
}

#[test]
fn the_time_in_the_window_is_spread() {
    let window = 1000..3000;
    assert_eq!(in_window(&window, 0), Some(1000));
    assert_eq!(in_window(&window, 1 << 31), Some(2000));
    assert_eq!(in_window(&window, u32::MAX), Some(2999));
    assert!(in_window(&(0..u64::MAX), u32::MAX) > Some(u64::MAX / 2));
    assert_eq!(in_window(&Range { start: 2, end: 1 }, 0), None);
}

#[test]
fn an_impossible_clock() {
    assert!(is_plausible(NOW, &[]));
    assert!(!is_plausible(0, &[]));
    assert!(is_plausible(NOW, &[hours(1), NOW + MINUTE..NOW + DAY]));
    assert!(!is_plausible(NOW, &[hours(1), NOW + DAY..NOW + 2 * DAY]));
}

#[test]
fn records_of_version_1() {
    let kept = r#"{
        "version": 1, "method": "http-01", "unknown": {},
        "failure": { "count": 2, "validations": 3, "at": 1800000000, "retry": 1800086400, "not_before": 1800086400, "error": "x" },
        "renewal": { "ends": 1805000000, "at": 1803000000, "ask": 1800040000 }
    }"#;
    let mut record: Record = serde_json::from_str(kept).unwrap();
    // That version could wait for a day where the authority had not asked for it.
    record.upgrade();
    assert_eq!(record.next_order(None), 1_800_000_000 + VALIDATION_EVERY);
    assert_eq!(record.method, Some(Method::Http01));
    let failure = record.failure.unwrap();
    assert_eq!((failure.count, failure.validations), (2, 3));
    assert_eq!(failure.at, 1_800_000_000);
    let renewal = record.renewal.unwrap();
    assert_eq!(renewal.at, Some(1_803_000_000));
}

#[test]
fn a_failure_is_forgotten_when_nothing_is_due() {
    let mut record = Record::default();
    record.failed(NOW + 70 * DAY, Cause::Authority, None, String::new());
    let validity = hours(90 * 24);
    record.correct(Some(&validity), NOW + 65 * DAY);
    // The clock was five days fast.
    assert_eq!(record.next_order(Some(&validity)), NOW + 65 * DAY + MINUTE);
    record.correct(Some(&validity), NOW + 10 * DAY);
    assert_eq!(record.failure, None);
}

#[test]
fn a_request_shortens_the_wait() {
    for (cause, wait) in [
        (Cause::Authority, MINUTE),
        (Cause::Validation(1), 12 * MINUTE),
    ] {
        let mut record = Record::default();
        for _ in 0..4 {
            record.failed(NOW, cause, None, String::new());
        }
        record.requested();
        assert_eq!(record.next_order(None), NOW + wait);
        record.failed(NOW, cause, Some(HOUR), String::new());
        record.requested();
        assert_eq!(record.next_order(None), NOW + HOUR);
    }
}
