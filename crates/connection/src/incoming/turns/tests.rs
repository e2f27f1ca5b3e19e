//! M4.6, in virtual time.

use super::*;

const MIB: usize = 1 << 20;
const MOST: usize = 16 * MIB;
const SECOND: Duration = Duration::from_secs(1);

struct Sender {
    arrival: Arrival,
    length: usize,
    bytes_per_second: usize,
    stops_at: usize,
}

/// A server with room for two of the largest messages.
struct Server {
    turns: Turns,
    now: Instant,
    senders: BTreeMap<ConnId, Sender>,
    arrived: Vec<u64>,
    evicted: Vec<u64>,
}

impl Server {
    fn new() -> Self {
        Self {
            turns: Turns::new(2 * MOST),
            now: Instant::now(),
            senders: BTreeMap::new(),
            arrived: Vec::new(),
            evicted: Vec::new(),
        }
    }

    fn start(&mut self, ticket: u64, length: usize, bytes_per_second: usize) -> &mut Sender {
        let arrival = Arrival {
            received: SMALL_MESSAGE,
            length: Some(length),
            most: MOST,
            is_paused: false,
            is_relayed: false,
        };
        self.senders.entry(ConnId(ticket)).or_insert(Sender {
            arrival,
            length,
            bytes_per_second,
            stops_at: length,
        })
    }

    fn run(&mut self, seconds: u32) {
        const TICKS: u32 = 50;
        let has_link = self
            .senders
            .values()
            .any(|sender| sender.arrival.is_relayed);
        let overdraft = if has_link { MOST } else { 0 };
        for _ in 0..seconds * TICKS {
            self.now += SECOND / TICKS;
            self.senders.retain(|&ticket, sender| {
                if self.evicted.contains(&ticket.0) {
                    return false;
                }
                let evicted = self.turns.update(self.now, ticket, sender.arrival);
                self.evicted.extend(evicted.iter().map(|ticket| ticket.0));
                assert!(self.turns.used <= 2 * MOST + overdraft);
                if !self.turns.is_waiting(ticket) {
                    let sent = sender.arrival.received + sender.bytes_per_second / TICKS as usize;
                    sender.arrival.received =
                        sent.min(sender.stops_at).min(self.turns.room(ticket));
                }
                let has_arrived = sender.arrival.received == sender.length;
                if has_arrived {
                    self.turns.remove(ticket);
                    self.arrived.push(ticket.0);
                }
                !has_arrived
            });
        }
    }
}

#[test]
fn simultaneous_messages_arrive_faster_than_one_by_one() {
    let mut server = Server::new();
    for ticket in 0..16 {
        server.start(ticket, MOST, 2 * MIB);
    }
    // Each needs 8 s.
    server.run(16 * 8 * 3 / 4);
    assert_eq!(server.arrived.len(), 16);
}

#[test]
fn messages_of_all_lengths_and_speeds_arrive() {
    let mut server = Server::new();
    for ticket in 0..60 {
        let sender = server.start(ticket, MOST >> (ticket % 5), (8 * MIB) >> (ticket % 7));
        sender.arrival.length.take_if(|_| ticket % 3 == 0);
    }
    server.run(1000);
    assert_eq!(server.arrived.len(), 60);
    assert_eq!(server.turns.used, 0);
}

#[test]
fn a_photo_passes_videos_that_wait() {
    let mut server = Server::new();
    for ticket in 0..8 {
        server.start(ticket, MOST, MIB);
    }
    server.run(4);
    server.start(8, MIB, MIB);
    server.run(2);
    assert_eq!(server.arrived, [8]);
}

#[test]
fn slow_and_silent_senders_take_only_what_they_have_sent() {
    let mut server = Server::new();
    for ticket in 0..100 {
        server.start(ticket, MOST, if ticket < 4 { 20_000 } else { 0 });
    }
    server.start(100, MOST, 8 * MIB);
    server.run(6);
    assert_eq!(server.arrived, [100]);
    assert_eq!(server.evicted, [0; 0]);
}

#[test]
fn a_stalled_sender_loses_its_room_only_if_another_needs_it() {
    let mut server = Server::new();
    server.start(0, MOST, 8 * MIB).stops_at = 15 * MIB;
    server.start(1, MOST, 8 * MIB).stops_at = 14 * MIB;
    server.run(60);
    assert_eq!(server.evicted, [0; 0]);
    server.start(2, MOST, 8 * MIB);
    server.run(4);
    assert_eq!((server.evicted, server.arrived), (vec![0], vec![2]));
}

#[test]
fn a_trickle_is_a_stall_but_a_pause_of_the_server_is_not() {
    let mut server = Server::new();
    server.start(0, MOST, 8 * MIB).stops_at = 15 * MIB;
    server.start(1, MOST, 8 * MIB).stops_at = 14 * MIB;
    server.run(4);
    server
        .senders
        .get_mut(&ConnId(0))
        .unwrap()
        .arrival
        .is_paused = true;
    let trickling = server.senders.get_mut(&ConnId(1)).unwrap();
    (trickling.stops_at, trickling.bytes_per_second) = (MOST, 100);
    server.run(10);
    server.start(2, MOST, 8 * MIB);
    server.run(4);
    assert_eq!((server.evicted, server.arrived), (vec![1], vec![2]));
}

#[test]
fn a_relayed_message_does_not_wait_for_slow_clients() {
    let mut server = Server::new();
    for ticket in [1, 2] {
        server.start(ticket, MOST, 10_000).arrival.received = MOST - MIB;
        server.run(2);
    }
    server.start(3, MOST, 10 * MIB);
    server.start(4, 3 * MIB, 10 * MIB).arrival.is_relayed = true;
    server.run(5);
    assert_eq!((server.arrived, server.evicted), (vec![4], vec![]));
    assert!(server.turns.longest_wait(server.now) > 4 * SECOND);
}

#[test]
fn a_short_message_of_unknown_length_passes_slow_senders_and_a_long_one() {
    let mut server = Server::new();
    for ticket in [1, 2] {
        server.start(ticket, MOST, 50_000).arrival.received = 12 * MIB;
        server.run(2);
    }
    for (ticket, length) in [(3, MOST), (4, MIB / 2)] {
        server.start(ticket, length, 10 * MIB).arrival.length = None;
        server.run(1);
    }
    assert_eq!(server.arrived, [4]);
    server.run(200);
    assert_eq!(server.arrived.len(), 4);
}

#[test]
fn messages_of_unknown_length_never_block_each_other() {
    let mut server = Server::new();
    for ticket in 0..100 {
        server.start(ticket, MOST, 8 * MIB).arrival.length = None;
    }
    // Each needs 2 s, and a little more for its steps.
    server.run(100 * 3);
    assert_eq!(server.arrived.len(), 100);
}
