//! Channels on a link (peering.md, section 4).

use std::time::{Duration, Instant};

use serde_json::json;

use crate::case::{Case, Isolation, Judged, Stop, case};
use crate::link::{Kind, Link, Said};
use crate::server_test::{ServerTest, random_digits, skip_if};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("C1.8/too-many-channels", too_many_channels)
            .title("a peer can join 65536 channels at most: beyond that, joins are refused")
            .connections(4)
            .isolation(Isolation::Disruptive),
        case("C1.2/many-channels", many_channels)
            .title("with more than 4096 channels joined, those that nobody is interested in are left at once")
            .connections(4)
            .isolation(Isolation::Disruptive),
    ]
}

fn too_many_channels(test: &mut ServerTest) -> Judged {
    const MOST: usize = 65_536;
    let mut link = test.link("peer")?;
    link.minds_all = true;
    let name = random_digits();
    let mut joined = 0;
    loop {
        // A thousand at a time: one may not have answers of more than 4 MiB coming that one does not read.
        let names: Vec<_> = (0..1000)
            .map(|number| format!("{name} {joined} {number}"))
            .collect();
        let joins = names.iter().map(|name| link.join_of(name, &json!({})));
        let joins: Vec<_> = joins.map(crate::wire::Frame::text).collect();
        link.session.send_together(&joins)?;
        for _ in &names {
            let (_, answer) = link.until("the answer to a join", |heard| {
                matches!(heard.kind, Kind::Join | Kind::Leave)
            })?;
            if answer.kind == Kind::Leave {
                // Until the server has released these channels, it may refuse the next case's joins.
                link.leave();
                return Ok(());
            }
            joined += 1;
            if joined > MOST {
                let expected = format!("the join of more than {MOST} channels is refused");
                return Err(Stop::fail(expected, format!("{joined} are joined")));
            }
        }
    }
}

fn many_channels(test: &mut ServerTest) -> Judged {
    const MANY: usize = 4200;
    let why = "the server has no room for so many channels";
    skip_if(test.limits().history_bytes < 32 << 20, why)?;
    test.beneath(|test, upstream| {
        let mut crowd = test.link("crowd")?;
        let name = test.another_channel();
        let channels: Vec<_> = (0..MANY).map(|number| format!("{name} {number}")).collect();
        let before = (upstream.served, upstream.left);
        let deadline = Instant::now() + test.patience() + Duration::from_secs(20);
        for (number, channel) in channels.iter().enumerate() {
            crowd.say(crowd.join_of(channel, &json!({})))?;
            if number % 100 != 99 {
                continue;
            }
            while upstream.served - before.0 <= number {
                attend(&mut crowd, upstream)?;
                if Instant::now() > deadline {
                    let why = format!("only {} joins came in time", upstream.served - before.0);
                    return Err(Stop::Inconclusive(why));
                }
            }
        }
        // All of them are synchronised, which the lower end is told behind it.
        crowd.still_works().map_err(Stop::on_the_way)?;
        for channel in &channels {
            crowd.say(crowd.leave_of(channel))?;
        }
        let deadline = Instant::now() + test.patience();
        while upstream.left - before.1 < MANY - 4096 {
            attend(&mut crowd, upstream)?;
            if Instant::now() > deadline {
                let left = upstream.left - before.1;
                let expected = format!("at least {} of {MANY} channels are left", MANY - 4096);
                return Err(Stop::fail(expected, format!("{left} are left")));
            }
        }
        Ok(())
    })
}

/// Answers what comes on both links for a moment.
fn attend(crowd: &mut Link, upstream: &mut Link) -> Judged {
    const MOMENT: Duration = Duration::from_millis(5);
    for link in [crowd, upstream] {
        while let Some(said) = link.next(MOMENT)? {
            if let Said::Close(_) | Said::End(_) = said {
                return Err(Stop::Inconclusive(format!("a link has ended: {said}")));
            }
        }
    }
    Ok(())
}
