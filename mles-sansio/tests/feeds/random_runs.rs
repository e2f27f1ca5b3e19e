//! A feed that comes and goes receives every message once and in order, or is told of a gap.

use std::time::Duration;

use mles_sansio::Seed;
use serde_json::json;

use super::harness::{Server, config};

const CHANNELS: [&str; 5] = ["h.a", "h.b", "h.c", "garden", "other"];
const LIST: &str = "h.*,garden";

/// Z2.1, Z3.1, Z3.2, Z3.3
#[test]
fn a_feed_that_resumes_misses_nothing_silently() {
    let (mut complete, mut gaps) = (0, 0);
    for run in 0..100 {
        let mut server = Server::new(config([2, 5, 200][usize::from(run % 3)]));
        let mut cursor = server.replay(LIST, json!({})).1;
        let (mut conn, mut expected) = (None, Vec::new());
        for step in 0..150 {
            let random = Seed([run; 32]).block("step", step);
            if !random.is_multiple_of(8) {
                // While the history has the cursor's message, even equal times keep their order.
                let pause = if run % 3 < 2 { 1 } else { (random >> 8) % 2 };
                server.world.advance(Duration::from_micros(pause));
                let word = format!("{}={step}", CHANNELS[(random >> 16) as usize % 5]);
                server.post_at_once(&word);
                expected.extend((!word.starts_with("other")).then_some(word));
                continue;
            }
            let expected = std::mem::take(&mut expected).join(" ");
            if let Some(live) = conn.take() {
                assert_eq!(server.take(live), expected, "run {run}, step {step}");
                cursor = server.cursors[&live].clone();
                server.leave(live);
                continue;
            }
            let resumed = *conn.insert(server.feed("all", LIST, json!({"cursor": cursor})));
            let replay = server.take(resumed);
            if let Some(words) = replay.strip_prefix("ok") {
                complete += 1;
                assert_eq!(words.trim(), expected, "run {run}, step {step}");
            } else {
                gaps += 1;
                assert!(replay.starts_with("gap") && run % 3 < 2, "run {run}");
            }
        }
    }
    assert!(complete > 300 && gaps > 30, "{complete} {gaps}");
}
