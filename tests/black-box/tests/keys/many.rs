//! What 10,000 keys cost. Run it against the program as it is shipped:
//! `cargo test --profile dist -p black-box -- keys::many:: --ignored --nocapture --test-threads 1`. It prints what it measures.

#![expect(clippy::print_stdout, reason = "what is measured is for people")]

use std::hash::Hasher;
use std::time::{Duration, Instant};

use black_box::{Binary, Client, Server, TempDir, header_with_auth, heavy, suite};
use siphasher::sip::SipHasher24;

suite! {
    #[ignore = "a measurement: thousands of handshakes"]
    a_crowd_does_not_hold_up_messages,
}

const KEYS: usize = 10_000;
const CROWD: usize = 3_000;

fn key(number: usize) -> String {
    format!("{number:026}")
}

fn header(uid: &str, channel: &str, key: &str) -> String {
    let mut hasher = SipHasher24::new();
    hasher.write([uid, channel, key].concat().as_bytes());
    header_with_auth(uid, channel, &format!("{:016x}", hasher.finish()))
}

/// A4.5: the headers of a crowd arrive at once, while two members talk.
fn a_crowd_does_not_hold_up_messages(binary: &Binary) {
    let _heavy = heavy();
    let [one, many] = [1, KEYS].map(|keys| crowd(binary, keys));
    let more = many.cpu.saturating_sub(one.cpu) / CROWD as u32;
    println!("{}: a join costs {more:.0?} more", binary.name);
    // Without turns, one message would wait for nearly all checks.
    assert!(many.slowest < many.all_joined / 4);
}

struct Measured {
    cpu: Duration,
    all_joined: Duration,
    slowest: Duration,
}

fn crowd(binary: &Binary, keys: usize) -> Measured {
    let dir = TempDir::new();
    let line = |number| format!("guest{number} {} read+write *\n", key(number));
    let file = dir.file("keys", (0..keys).map(line).collect::<Vec<_>>().concat());
    let options = format!(
        "RUST_LOG=warn,mles_server=info --keys {file} --metrics 127.0.0.1:0 --header-timeout 10m --ping-interval 1h"
    );
    let server = Server::start(binary, &options);
    let metric = |name: &str| -> f64 {
        let response = server.ask_metrics("GET /metrics");
        let mut lines = response.text().lines();
        let value = lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.unwrap().parse().unwrap()
    };
    let [mut alice, mut bob] =
        ["alice", "bob"].map(|uid| server.join_with(header(uid, "talk", &key(0))));
    bob.recv_until_settled();
    let mut crowd: Vec<Client> = (0..CROWD).map(|_| server.open()).collect();

    let (began, cpu) = (Instant::now(), metric("process_cpu_seconds_total"));
    let mut delays = Vec::new();
    std::thread::scope(|scope| {
        let joining = scope.spawn(|| {
            for (number, client) in crowd.iter_mut().enumerate() {
                client.send(header("u", &number.to_string(), &key(number % keys)));
            }
            crowd.iter_mut().for_each(Client::settle);
        });
        while !joining.is_finished() {
            let sent = Instant::now();
            alice.send("hello");
            bob.expect(["hello"]);
            delays.push(sent.elapsed());
            // The pace of the talk, which is to cost little beside the joins.
            std::thread::sleep(Duration::from_millis(10));
        }
    });
    let all_joined = began.elapsed();
    let cpu = Duration::from_secs_f64(metric("process_cpu_seconds_total") - cpu);
    assert_eq!(metric("mles_sessions") as usize, CROWD + 2);
    delays.sort();
    let (median, slowest) = (delays[delays.len() / 2], delays[delays.len() - 1]);
    println!(
        "{}, {keys} keys: {CROWD} joins in {all_joined:.2?}; messages took {median:.1?}, at most {slowest:.1?}",
        binary.name
    );
    Measured {
        cpu,
        all_joined,
        slowest,
    }
}
