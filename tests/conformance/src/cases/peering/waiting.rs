//! What a joining client waits for (peering.md, section 6): the tester is the server's upstream.

use std::time::Instant;

use super::WAIT;
use crate::case::{Case, Judged, Stop, case};
use crate::server_test::{ServerTest, skip_if};
use crate::session::Message;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("W1.5/too-much", too_much)
            .title("the wait is over when what is kept for it exceeds the channel's bound")
            .connections(4)
            .alone(),
    ]
}

fn too_much(test: &mut ServerTest) -> Judged {
    test.keeps(4, 2048)?;
    let limits = test.limits().clone();
    let bound = limits.history_channel_bytes;
    let why = "history-channel-bytes is too high for the tester to reach";
    skip_if(bound == 0 || bound > 8 << 20, why)?;
    let channel = test.channel.clone();
    let (mut alice, mut dave) = test.pair()?;
    test.beneath(|test, upstream| {
        upstream.joined(&channel).map_err(Stop::on_the_way)?;
        let mut carol = test.join("carol")?;
        let began = Instant::now();
        carol.say("waiting")?;
        dave.until("waiting").map_err(Stop::on_the_way)?;
        // What is kept for her is what the history has lost: it takes twice the bound, and a bit.
        let size = (bound / 4).clamp(1, limits.max_message.min(1 << 19));
        let payload = Message::filler(size);
        for _ in 0..2 * bound / size + 2 {
            alice.send(&payload.frame())?;
            dave.hears_message(&payload).map_err(Stop::on_the_way)?;
        }
        let why = "the connection is too slow to send the case's messages within 2 s";
        skip_if(began.elapsed() >= WAIT * 9 / 10, why)?;
        // It is over before it would be.
        let left = (WAIT * 95 / 100).saturating_sub(began.elapsed());
        let mut carol = carol.patient_for(left);
        let replay = carol.message("the replay before the 2 s are over");
        if replay.is_err() && left < WAIT / 2 {
            // With so little time left, the network may have delayed a timely replay.
            let late = carol.patient_for(test.patience()).message("the replay");
            skip_if(late.is_ok(), why)?;
        }
        replay.map(drop)
    })
}
