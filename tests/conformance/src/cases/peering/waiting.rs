//! What a joining client waits for (peering.md, section 6): the tester is the server's upstream.

use std::time::Instant;

use super::{WAIT, keeps_history};
use crate::case::{Case, Judged, Stop, case};
use crate::server_test::ServerTest;
use crate::session::Message;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("W1.5/too-much", too_much)
            .title("the wait is over when what is kept for it exceeds the channel's bound")
            .connections(4)
            .alone(),
    ]
}

fn too_much(test: &mut ServerTest) -> Judged {
    keeps_history(test)?;
    let limits = test.limits().clone();
    let bound = usize::try_from(limits.history_channel_bytes).unwrap_or(usize::MAX);
    if bound == 0 || bound > 8 << 20 {
        return Err(Stop::Skip(
            "the channel's bound is too great to be tried".into(),
        ));
    }
    let channel = test.channel.clone();
    let (mut alice, mut dave) = test.pair()?;
    test.beneath(&[], |test, upstream| {
        upstream.joined(&channel).map_err(Stop::on_the_way)?;
        let mut carol = test.join("carol")?;
        let began = Instant::now();
        carol.say("waiting")?;
        dave.until("waiting").map_err(Stop::on_the_way)?;
        // What is kept for her is what the history has lost: it takes twice the bound, and a bit.
        let most = usize::try_from(limits.max_message).unwrap_or(usize::MAX);
        let size = (bound / 4).clamp(1, most.min(1 << 19));
        let payload = Message::binary(vec![7; size]);
        let frame = Frame::binary(payload.payload.clone());
        for _ in 0..2 * bound / size + 2 {
            alice.send(&frame)?;
            dave.hears_message(&payload).map_err(Stop::on_the_way)?;
        }
        if began.elapsed() >= WAIT * 9 / 10 {
            let why = "the server is too far away, or too slow, to say so much to it in 2 s";
            return Err(Stop::Skip(why.into()));
        }
        // It is over before it would be.
        let left = (WAIT * 95 / 100).saturating_sub(began.elapsed());
        let mut carol = carol.patient_for(left);
        carol
            .message("the replay before the 2 s are over")
            .map(drop)
    })
}
