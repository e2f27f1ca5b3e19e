//! Three servers behind HAProxy share their channels through a database, and read the archive of a fourth server. All of
//! them are killed or restarted at random, while people with two devices each send messages and a moderator deletes some.
//!
//! Each device must get each message once, and those of each sender in order. In the end, each server must return every
//! message that was not deleted, and no other.
//!
//! ```sh
//! FAILOVER_SECONDS=600 cargo test -p failover -- --ignored --nocapture smol
//! ```
//!
//! Also: `FAILOVER_CHANNELS`, `FAILOVER_SEED`. It needs `haproxy` and `redis-server`.

#![expect(
    clippy::unwrap_used,
    reason = "a test that can't go on, or gets what it does not expect, fails"
)]

use std::time::{Duration, Instant};

use black_box::{Binary, Random};
use cluster::{Cluster, PROCESSES};
use members::{MEMBERS, Members, SEND_INTERVAL};
use moderator::Moderator;

mod cluster;
mod members;
mod moderator;

/// The time allowed for a message to get from its first server to the others.
const TRANSIT: Duration = Duration::from_millis(100);

black_box::suite! {
    #[ignore = "takes minutes, and needs haproxy and redis-server: run by .ci/run deep"]
    random_kills,
}

fn random_kills(binary: &Binary) {
    let seconds = number("FAILOVER_SECONDS", 60);
    let channels = number("FAILOVER_CHANNELS", 100) as usize;
    let seed = number("FAILOVER_SEED", 1);
    eprintln!("{channels} channels for {seconds} s, seed {seed}");
    let mut random = Random(seed);
    let mut cluster = Cluster::start(binary);
    let members = Members::join(&cluster, channels);
    let mut moderator = Moderator::default();
    eprintln!("all have joined");
    members.start_sending();
    let end = Instant::now() + Duration::from_secs(seconds);
    while Instant::now() < end {
        std::thread::sleep(Duration::from_millis(3000 + random.below(7000)));
        // The next kill may come before the deletions have reached the other servers.
        moderator.delete_some(&cluster, channels, &mut random);
        match random.below(PROCESSES as u64 + 1) as usize {
            PROCESSES => cluster.restart_in_turn(),
            process => {
                cluster.kill(process);
                std::thread::sleep(Duration::from_millis(500 + random.below(2500)));
                cluster.restart(process);
            }
        }
    }
    let report = members.finish(&moderator.deleted);
    eprintln!("{}; {report:?}", cluster.failures());
    let archives = moderator.check(&cluster, &members.sent());
    eprintln!("{} deleted; {archives:?}", moderator.deleted.len());
    assert!(report.received > 0 && !moderator.deleted.is_empty());
    assert_eq!(report.ended, 0, "clients gave up");
    assert_eq!((report.missing, archives.missing), (0, 0), "lost");
    assert_eq!((report.repeated, report.own), (0, 0), "repeated");
    assert_eq!(report.disordered, 0, "disordered");
    assert_eq!(archives.revived, 0, "revived");
    assert_eq!(archives.different, 0, "the servers return different pages");
    assert_eq!(archives.disguised, 0, "copies differ in sent");

    // A fault affects only the messages in transit. Each of them can be accepted a second time, and its first id can
    // count as a gap: once in the pages, and once for each member of its channel.
    let in_transit = (TRANSIT.div_duration_f64(SEND_INTERVAL) * (channels * MEMBERS) as f64).ceil();
    let affected = in_transit as usize * cluster.faults() as usize;
    assert!(archives.copies <= affected, "too many copies");
    assert!(archives.gaps <= affected, "too many gaps in pages");
    assert!(
        report.gaps <= (affected * MEMBERS) as u64,
        "too many gap notices"
    );
}

fn number(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}
