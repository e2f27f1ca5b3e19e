//! Everything breaks that can: connections, processes, clocks, files, the reader of a log. Every message still comes to
//! everybody, once and in order, or somebody is told that it may not have.
//!
//! `SOAK_MINUTES=2 SOAK_SEED=7 cargo test --package black-box -- --ignored soak` is a short one that was there before.

use std::collections::BTreeMap;
use std::io::Read;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use black_box::{
    Binary, Browser, Certificate, FakeClock, Launch, Random, Relay, SMOL, STD, Server, Signal, Tab,
    TempDir, Tool, fingerprint,
};

#[test]
#[ignore = "takes half an hour, and needs chromium-driver: run by .ci/run deep"]
fn everything_breaks() {
    let number = |name| std::env::var(name).ok().and_then(|text| text.parse().ok());
    let now = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let seed = number("SOAK_SEED").unwrap_or_else(|| now().as_secs());
    let minutes = number("SOAK_MINUTES").unwrap_or(30);
    eprintln!("SOAK_MINUTES={minutes} SOAK_SEED={seed}");
    let mut soak = Soak::start(seed);
    let until = Instant::now() + Duration::from_secs(60 * minutes);
    while Instant::now() < until {
        soak.go_on();
    }
    soak.end();
}

/// What is kept of a channel: more than is said in the longest time that somebody can be away, and less than a client
/// recognises.
const HISTORY: &str = "--limit 4000";

struct Soak {
    random: Random,
    began: Instant,
    servers: Vec<Server>,
    /// Between the servers, and from the clients to them.
    relays: Vec<Relay>,
    writers: Vec<Tool>,
    readers: Vec<Tool>,
    page: Tab,
    /// Lines that each writer was given.
    said: u64,
    /// Who does not run, and until when: servers first, then writers, then readers.
    stopped: BTreeMap<usize, Instant>,
    clocks: Option<[FakeClock; 2]>,
    stuck: Arc<AtomicBool>,
    files: Files,
}

impl Soak {
    /// A server that knows no peers, one that is bridged to it, and two below that.
    fn start(seed: u64) -> Self {
        let files = Files::new();
        let clocks = FakeClock::find().zip(FakeClock::find()).map(<[_; 2]>::from);
        if clocks.is_none() {
            eprintln!("no clock is set: libfaketime is not installed");
        }
        let stuck = Arc::new(AtomicBool::new(false));
        let launch = |binary| Launch::new(binary).below(&[]).line(HISTORY);
        let with_clock = |launch: Launch, number: usize| match &clocks {
            Some(clocks) => clocks[number].give(launch),
            None => launch,
        };
        let far = with_clock(Launch::new(&STD).line(HISTORY), 0).start();
        let mut relays = vec![Relay::to(far.address())];
        let (url, known) = (relays[0].url(), fingerprint(&far));
        let root = launch(&SMOL).line(&format!("--bridge {url} --peer-fingerprint {known}"));
        let root = root.start();
        let known = fingerprint(&root);
        relays.push(Relay::to(root.address()));
        let below = format!("--peer {} --peer-fingerprint {known}", relays[1].url());
        let log = files.log(&stuck);
        let one = with_clock(launch(&STD).line(&below), 1).log_to(log).start();
        relays.push(Relay::to(root.address()));
        files.name_peer(&relays[2].url(), 0);
        let two = launch(&SMOL).args(&files.certificate).line(&format!(
            "--peers-file {} --peer-fingerprint {known} --listen 127.0.0.1",
            files.peers
        ));
        let servers = vec![far, root, one, two.start()];
        let mut client = |server: usize, binary: &Binary, command: &str, options: &str| {
            let relay = Relay::to(servers[server].address());
            let line = format!("{command} {} -c soak --insecure {options}", relay.url());
            relays.push(relay);
            Tool::start(binary, &line.split_whitespace().collect::<Vec<_>>(), &[])
        };
        let writers = [(0, SMOL, "a"), (2, STD, "b"), (3, SMOL, "c")];
        let readers = [(0, STD, "d"), (1, SMOL, "e"), (3, STD, "f")];
        let readers = readers.map(|(server, binary, name)| {
            client(server, &binary, "sub", &format!("--name {name}"))
        });
        let writers = writers.map(|(server, binary, name)| {
            let options = format!("--lines --names --name {name}");
            client(server, &binary, "pub", &options)
        });
        relays.push(Relay::to(servers[1].address()));
        let page = Browser::start().open();
        let address = relays[9].url().replace("wss", "https");
        page.go(&format!("{address}/#channel=soak"));
        page.wait_for("document.getElementById('join-title').innerText === 'Join soak'");
        page.type_into("#name", "g\u{e007}");
        page.wait_for("document.body.dataset.status === 'joined'");
        Self {
            random: Random(seed),
            began: Instant::now(),
            servers,
            relays,
            writers: writers.into(),
            readers: readers.into(),
            page,
            said: 0,
            stopped: BTreeMap::new(),
            clocks,
            stuck,
            files,
        }
    }

    /// Something is said, and something breaks.
    fn go_on(&mut self) {
        thread::sleep(Duration::from_millis(200 + self.random.below(1800)));
        for reader in &mut self.readers {
            assert!(
                !reader.has_ended(),
                "a reader has ended: {}",
                reader.wait().status
            );
        }
        let now = Instant::now();
        let over = |(who, until): (&usize, &Instant)| (*until <= now).then_some(*who);
        for who in self.stopped.iter().filter_map(over).collect::<Vec<_>>() {
            self.stopped.remove(&who);
            self.signal(who, Signal::CONT);
        }
        for _ in 0..=self.random.below(4) {
            self.say("");
        }
        let length = Duration::from_secs(1 + self.random.below(60));
        let what = match self.random.below(12) {
            0..=3 => {
                let relay = self.random.below(self.relays.len() as u64) as usize;
                self.relays[relay].cut();
                format!("cut {relay}")
            }
            4 => {
                let relay = self.random.below(self.relays.len() as u64) as usize;
                self.relays[relay].silence();
                format!("silence {relay}")
            }
            5 if self.stopped.is_empty() => {
                let who = self.random.below(10) as usize;
                self.signal(who, Signal::STOP);
                self.stopped.insert(who, now + length);
                format!("stop {who} for {length:?}")
            }
            6 => {
                let days = self.random.below(80);
                match &self.clocks {
                    // Peers take no one whose clock is far off.
                    Some(clocks) if days.is_multiple_of(2) => clocks[0].set(&format!("+{days}d")),
                    Some(clocks) => clocks[1].set(&format!("+{}", days * 5)),
                    None => return,
                }
                format!("clock {days}")
            }
            7 => {
                self.files.renew();
                "renew the certificate".to_owned()
            }
            8 => {
                let form = self.random.below(3);
                self.files.name_peer(&self.relays[2].url(), form);
                format!("peers file {form}")
            }
            9 => {
                let stuck = !self.stuck.fetch_xor(true, Ordering::Relaxed);
                format!("the log is read: {}", !stuck)
            }
            _ => return,
        };
        let seconds = self.began.elapsed().as_secs_f64();
        eprintln!("{seconds:7.1} {what}, after line {}", self.said);
    }

    fn say(&mut self, end: &str) {
        self.said += 1;
        let line = format!("{}{end}\n", self.said);
        for writer in &mut self.writers {
            writer.write(&line);
        }
    }

    fn signal(&self, who: usize, signal: Signal) {
        let mut clients = self.writers.iter().chain(&self.readers);
        match who.checked_sub(self.servers.len()) {
            None => self.servers[who].signal(signal),
            Some(client) => clients.nth(client).unwrap().signal(signal),
        }
    }

    /// Nothing breaks any more: who has what?
    fn end(mut self) {
        self.stuck.store(false, Ordering::Relaxed);
        for who in std::mem::take(&mut self.stopped).into_keys() {
            self.signal(who, Signal::CONT);
        }
        if let Some(clocks) = &self.clocks {
            clocks[0].set("+0");
            clocks[1].set("+0");
        }
        // The page shows only the latest messages, so one writer's backlog could displace the last line of another.
        self.say(BACKLOG_END);
        be_patient(|| self.readers[1].stdout().count(BACKLOG_END) >= 3);
        self.say(LAST);
        let mut unproved = false;
        for writer in &mut self.writers {
            be_patient(|| writer.has_ended());
            let ended = writer.wait();
            eprintln!("a writer: {}, {:?}", ended.status, ended.stderr.last());
            unproved |= ended.status.code() == Some(3);
            assert!(matches!(ended.status.code(), Some(0 | 3)), "{ended:?}");
        }
        let mut wrong = Vec::new();
        for (reader, name) in self.readers.iter_mut().zip(["d", "e", "f"]) {
            be_patient(|| reader.stdout().count(LAST) >= 3);
            assert!(
                !reader.has_ended(),
                "{name} has ended early: {}",
                reader.wait().status
            );
            reader.signal(Signal::INT);
            let ended = reader.wait();
            let gaps = reader.stderr().count("may be missing");
            for writer in ["a", "b", "c"] {
                let numbers = numbers_of(writer, &ended.stdout);
                let back = Vec::from_iter(numbers.windows(2).filter(|pair| pair[1] <= pair[0]));
                let mut once = numbers.clone();
                once.sort_unstable();
                once.dedup();
                let missing = self.said - once.len() as u64;
                let twice = numbers.len() - once.len();
                eprintln!(
                    "{name} has {} of {} of {writer}: {missing} missing, {twice} twice, steps back: {back:?}, {gaps} gaps told",
                    numbers.len(),
                    self.said
                );
                // A notice excuses a gap, but not a reader that has fallen silent.
                let is_excused = unproved || gaps > 0 && once.last() == Some(&self.said);
                if twice + back.len() > 0 || missing > 0 && !is_excused {
                    wrong.push(format!("{name} of {writer}"));
                }
            }
        }
        wrong.extend(self.on_the_page());
        assert!(wrong.is_empty(), "{wrong:?}");
    }

    /// Whose messages are not one behind the other on the page, which shows the latest alone.
    fn on_the_page(&self) -> Vec<String> {
        let mut texts: Vec<String> = Vec::new();
        be_patient(|| {
            // After an outage, the page stays at the first unread message.
            self.page
                .run("document.querySelector('#jump:not([hidden])')?.click()");
            let shown = self.page.value(
                "[...document.querySelectorAll('.message')].map((it) => \
                 `${it.querySelector('.name').firstChild.textContent}: ${it.querySelector('.text')?.textContent}`)",
            );
            texts = serde_json::from_value(shown).unwrap();
            texts.iter().filter(|text| text.ends_with(LAST)).count() == 3
        });
        let mut wrong = Vec::new();
        for writer in ["a", "b", "c"] {
            let numbers = numbers_of(writer, &texts);
            let steps = numbers.windows(2);
            let breaks = steps.filter(|pair| pair[1] != pair[0] + 1).count();
            eprintln!(
                "the page shows {} of {writer}: {breaks} breaks",
                numbers.len()
            );
            if breaks > 0 || numbers.last() != Some(&self.said) {
                wrong.push(format!("the page of {writer}"));
            }
        }
        wrong
    }
}

/// The end of each writer's first line after the faults.
const BACKLOG_END: &str = " ends the backlog";

/// The end of each writer's last line.
const LAST: &str = " is the last";

/// The numbers in the lines of a writer.
fn numbers_of(writer: &str, lines: &[String]) -> Vec<u64> {
    let own = format!("{writer}: ");
    let texts = lines.iter().filter_map(|line| line.strip_prefix(&own));
    let numbers = texts.filter_map(|text| text.split(' ').next()?.parse().ok());
    numbers.collect()
}

/// Waits for this, at most a bit longer than a dead connection can go unnoticed, and the pause before the next try.
fn be_patient(mut is_over: impl FnMut() -> bool) {
    let until = Instant::now() + Duration::from_secs(150);
    while !is_over() && Instant::now() < until {
        thread::sleep(Duration::from_millis(100));
    }
}

/// What a server reads again while it runs.
struct Files {
    home: TempDir,
    /// The options that name it.
    certificate: [String; 4],
    peers: String,
}

impl Files {
    fn new() -> Self {
        let home = TempDir::new();
        Self {
            certificate: Certificate::new(&["localhost"]).put(&home, "own"),
            peers: home.file("peers", ""),
            home,
        }
    }

    /// As certbot does it, one file after the other.
    fn renew(&self) {
        Certificate::new(&["localhost"]).put(&self.home, "own");
    }

    /// The same peer as different editors save it.
    fn name_peer(&self, url: &str, form: u64) {
        let text = match form {
            0 => format!("{url}\n"),
            1 => format!("\u{feff}# the one above\r\n{url}\r\n"),
            _ => format!("\n  {url}  "),
        };
        self.home.file("peers", text);
    }

    /// Where a server logs to, which is not read while it is stuck.
    fn log(&self, stuck: &Arc<AtomicBool>) -> std::io::PipeWriter {
        let (mut reader, writer) = std::io::pipe().unwrap();
        let stuck = stuck.clone();
        thread::spawn(move || {
            let mut buffer = [0; 4096];
            while reader.read(&mut buffer).is_ok_and(|count| count > 0) {
                while stuck.load(Ordering::Relaxed) {
                    thread::sleep(Duration::from_millis(50));
                }
            }
        });
        writer
    }
}
