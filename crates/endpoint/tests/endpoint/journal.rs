//! The host stores the changes of the history.

use std::future::{pending, ready};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_endpoint::{Change, Config, Endpoint, Error, Event, Frame, Limits};
use smol::channel::{Sender, unbounded};

use crate::host::Host;

/// A table of a database.
#[derive(Clone, Default)]
struct Table {
    rows: Arc<Mutex<Vec<Vec<u8>>>>,
    written: Arc<Mutex<usize>>,
    is_away: Arc<AtomicBool>,
}

impl Table {
    fn bytes(&self) -> Vec<u8> {
        self.rows.lock().unwrap().concat()
    }

    fn contains(&self, text: &str) -> bool {
        String::from_utf8_lossy(&self.bytes()).contains(text)
    }

    fn take_written(&self) -> usize {
        std::mem::take(&mut self.written.lock().unwrap())
    }

    /// A failure leaves half of the bytes behind.
    fn apply(&self, change: Change) -> Result<(), &'static str> {
        let mut rows = self.rows.lock().unwrap();
        if self.is_away.load(Ordering::Relaxed) {
            if let Change::Append(bytes) = change {
                rows.push(bytes[..bytes.len() / 2].to_vec());
            }
            return Err("the database is away");
        }
        if matches!(change, Change::Replace(_)) {
            rows.clear();
        }
        let (Change::Append(bytes) | Change::Replace(bytes)) = change;
        *self.written.lock().unwrap() += bytes.len();
        rows.push(bytes);
        Ok(())
    }

    fn serve(&self, mut host: Host) -> Result<Host, Error> {
        let table = self.clone();
        let store = move |change| ready(table.apply(change));
        smol::block_on(host.endpoint.keep_history(&self.bytes(), store))?;
        Ok(host)
    }

    fn start(&self) -> Host {
        self.serve(Host::usual()).unwrap()
    }
}

fn say(host: &mut Host, frame: impl Into<Frame>) -> mles_endpoint::EntryId {
    let id = host.endpoint.publish("lobby", "bot", frame.into()).unwrap();
    host.settle();
    id
}

fn stop(mut host: Host) {
    host.endpoint.input(Event::Shutdown);
    host.settle();
    assert!(host.has_stopped);
}

fn has_gap(host: &mut Host, since: mles_endpoint::EntryId) -> bool {
    let fields = format!(r#""entries":"x","sent":0,"notices":"","since":"{since}""#);
    host.join_with("resumer", &fields).texts()[1].contains(r#""gap":true"#)
}

/// A host whose timers all expire when the test says so, and tell how far away they were.
fn with_timers() -> (Host, Sender<()>, Arc<Mutex<Vec<Duration>>>) {
    let (expire, expiries) = unbounded();
    let delays = Arc::new(Mutex::new(Vec::new()));
    let noted = delays.clone();
    let sleep = move |at: Instant| {
        noted
            .lock()
            .unwrap()
            .push(at.saturating_duration_since(Instant::now()));
        let expiries = expiries.clone();
        async move {
            if at < Instant::now() + Duration::from_secs(120) {
                expiries.recv().await.unwrap();
            } else {
                pending::<()>().await;
            }
        }
    };
    let endpoint = Endpoint::new(Config::default(), Limits::default(), sleep).unwrap();
    (Host::of(endpoint), expire, delays)
}

#[test]
fn a_message_a_restart_and_a_deletion_until_its_purge_cost_only_their_own_bytes() {
    let table = Table::default();
    let mut host = table.start();
    let photos = [0; 7].map(|_| say(&mut host, Frame::binary(vec![7; 1_000_000])));
    assert!(table.take_written() < 3 * 7_000_000);

    say(&mut host, "nine byte");
    stop(host);
    let mut host = table.start();
    assert!(host.endpoint.delete("lobby", photos[0]));
    host.settle();
    assert!(table.take_written() < 500);

    assert_eq!(table.start().join("bob").receive().len(), 7);
}

#[test]
fn the_stored_bytes_stay_bounded_while_the_window_evicts() {
    let table = Table::default();
    let mut host = table.start();
    for _ in 0..1000 {
        say(&mut host, "x".repeat(5000));
        // The window has 200 messages.
        let stored: usize = table.rows.lock().unwrap().iter().map(Vec::len).sum();
        assert!(stored < 2 * 200 * 5100 + (1 << 20), "{stored}");
    }
    assert!(table.take_written() < 2 * 1000 * 5100);
}

#[test]
fn a_kill_at_any_byte_loses_nothing_that_was_stored() {
    let table = Table::default();
    let mut host = table.start();
    let (mut ends, texts) = (vec![table.bytes().len()], ["one", "two", "three"]);
    for text in texts {
        say(&mut host, text);
        ends.push(table.bytes().len());
    }

    let bytes = table.bytes();
    for cut in ends[0]..=bytes.len() {
        let remains = Table::default();
        remains.rows.lock().unwrap().push(bytes[..cut].to_vec());
        say(&mut remains.start(), "next");

        let stored = ends[1..].iter().filter(|end| **end <= cut).count();
        let expected = [&texts[..stored], &["next"]].concat();
        assert_eq!(remains.start().join("bob").texts(), expected, "{cut}");
    }
}

#[test]
fn zeros_after_a_power_cut_are_no_damage_but_a_changed_byte_is() {
    let table = Table::default();
    let mut host = table.start();
    say(&mut host, "one");
    say(&mut host, "two");
    let bytes = table.bytes();

    for at in 0..bytes.len() {
        let damaged = Table::default();
        damaged.rows.lock().unwrap().push(bytes.clone());
        damaged.rows.lock().unwrap()[0][at] ^= 0x10;
        assert!(
            matches!(damaged.serve(Host::usual()), Err(Error::DamagedHistory)),
            "{at}"
        );
        assert_eq!(damaged.take_written(), 0);
    }

    table.rows.lock().unwrap().push(vec![0; 4096]);
    let mut host = table.start();
    say(&mut host, "x".repeat(20_000));
    table.rows.lock().unwrap().last_mut().unwrap()[16_384..].fill(0);
    assert_eq!(table.start().join("bob").texts(), ["one", "two"]);
}

#[test]
fn a_resuming_client_learns_of_a_gap_only_after_a_kill() {
    let table = Table::default();
    let mut host = table.start();
    let id = say(&mut host, "hi");
    stop(host);

    // This run is killed before it has stored a message.
    let mut host = table.start();
    table.is_away.store(true, Ordering::Relaxed);
    let stored = table.rows.lock().unwrap().clone();
    assert!(!has_gap(&mut host, id));
    *table.rows.lock().unwrap() = stored;
    table.is_away.store(false, Ordering::Relaxed);

    assert!(has_gap(&mut table.start(), id));
}

#[test]
fn a_deleted_text_leaves_the_store_within_a_minute_or_at_the_shutdown() {
    for waits in [true, false] {
        let table = Table::default();
        let (host, expire, delays) = with_timers();
        let mut host = table.serve(host).unwrap();
        let id = say(&mut host, "the password");
        say(&mut host, "the rest");
        host.endpoint.delete("lobby", id);
        host.settle();
        assert!(table.contains("the password"));

        if waits {
            assert!(*delays.lock().unwrap().last().unwrap() <= Duration::from_secs(60));
            expire.try_send(()).unwrap();
            host.settle();
        } else {
            stop(host);
        }
        assert!(!table.contains("the password") && table.contains("the rest"));
    }
}

#[test]
fn a_shutdown_waits_until_a_failed_store_has_everything() {
    let table = Table::default();
    let (host, expire, _) = with_timers();
    let mut host = table.serve(host).unwrap();
    table.is_away.store(true, Ordering::Relaxed);
    say(&mut host, "one");
    say(&mut host, "two");
    host.endpoint.input(Event::Shutdown);
    host.settle();
    assert!(!host.has_stopped);

    table.is_away.store(false, Ordering::Relaxed);
    expire.try_send(()).unwrap();
    host.settle();
    assert!(host.has_stopped);
    assert_eq!(table.start().join("bob").texts(), ["one", "two"]);
}

#[test]
fn a_store_that_fails_at_the_start_is_an_error() {
    let table = Table::default();
    table.is_away.store(true, Ordering::Relaxed);
    let error = table.serve(Host::usual()).err().unwrap();
    assert_eq!(
        error.to_string(),
        "cannot store the history: the database is away"
    );
}

#[test]
fn a_file_in_an_earlier_format_is_converted_and_continued() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("history");
    std::fs::write(&path, include_bytes!("history-2.bin")).unwrap();

    std::fs::write(folder.path().join("history.new"), "left by a crash").unwrap();

    for expected in [&["hi"][..], &["hi", "more"]] {
        let (mut host, file) = (Host::usual(), path.clone());
        let store = move |change: Change| ready(change.write_to(&file));
        smol::block_on(
            host.endpoint
                .keep_history(&std::fs::read(&path).unwrap(), store),
        )
        .unwrap();
        assert_eq!(host.join("bob").texts(), expected);
        say(&mut host, "more");
    }
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1);
}
