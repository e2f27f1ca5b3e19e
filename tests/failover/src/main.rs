//! Servers behind HAProxy share their channels through a database, while they and the database are killed at random.
//! Each member checks that it gets each message, once, and those of each sender in order.
//!
//! ```sh
//! FAILOVER_SECONDS=600 cargo test --profile dist -p failover -- --ignored --nocapture smol
//! ```
//!
//! Also: `FAILOVER_CHANNELS`, `FAILOVER_MEMBERS` of each channel, `FAILOVER_SEED`. It needs `haproxy` and `redis-server`.

#![expect(
    clippy::unwrap_used,
    reason = "a test that can't go on, or gets what it does not expect, fails"
)]

use std::time::{Duration, Instant};

use black_box::{Binary, Random};
use cluster::Cluster;
use members::Members;

mod cluster;
mod members;

black_box::suite! {
    #[ignore = "takes minutes, and needs haproxy and redis-server: run by .ci/run deep"]
    random_kills,
}

fn random_kills(binary: &Binary) {
    let seconds = number("FAILOVER_SECONDS", 60);
    let channels = number("FAILOVER_CHANNELS", 500);
    let members = number("FAILOVER_MEMBERS", 6);
    let seed = number("FAILOVER_SEED", 1);
    eprintln!("{channels} channels of {members} members for {seconds} s, seed {seed}");
    let mut random = Random(seed);
    let mut cluster = Cluster::start(binary);
    let members = Members::join(&cluster, channels as usize, members as usize);
    eprintln!("all have joined");
    members.start_sending();
    let end = Instant::now() + Duration::from_secs(seconds);
    while Instant::now() < end {
        std::thread::sleep(Duration::from_millis(3000 + random.below(7000)));
        cluster.kill(random.below(4) as usize);
        std::thread::sleep(Duration::from_millis(500 + random.below(2500)));
        cluster.restart();
    }
    let (sent, report) = members.finish();
    eprintln!("{sent} messages sent; {}; {report:?}", cluster.kills());
    assert_eq!(report.ended, 0, "clients gave up");
    assert!(
        report.missing == 0 || report.gaps > 0,
        "a gap was not reported"
    );
    assert!(
        report.missing * 1000 <= report.received,
        "too much is missing"
    );
    // What a server delivered just before it was killed is sent again, and the rest may come from its file later.
    let repeated = report.repeated + report.repeated_after_gap + report.disordered;
    assert!(repeated * 1000 <= report.received, "too much is repeated");
}

fn number(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}
