//! The harness of test cases for a client: its process, and a fake server that a case scripts.

mod secret;

use std::io::Write as _;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError, channel};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::case::{Case, Judged, Stop};
use crate::process::{Accepted, Dial, Process};
use crate::server_test::random_digits;
use crate::session::{Message, Session};
use crate::subject::Program;
use crate::transcript::{Transcript, Way, shown};

pub(crate) use secret::Secret;

/// A client may need so many times the patience to start.
pub(crate) const STARTUP_FACTOR: u32 = 3;

/// What a case about a client works with.
#[derive(Debug)]
pub struct ClientTest {
    pub(crate) process: Process,
    lines: Option<Receiver<String>>,
    /// A thread writes the input, because a client may stop reading while it sends.
    input: Option<Sender<String>>,
    /// The channel that the client is told to be on.
    pub channel: String,
    /// The name that it is told to have.
    pub uid: String,
    /// The key that it is told.
    pub key: Option<String>,
    /// The value of `MLES_SECRET`, in which `{URL}` stands for the tester's address.
    pub(crate) secret: Option<String>,
    /// What follows the port in `MLES_URL`.
    pub(crate) path: String,
}

impl ClientTest {
    pub(crate) fn new(program: Arc<Program>, case: &Case) -> Self {
        Self {
            process: Process::new(program),
            lines: None,
            input: None,
            channel: format!("conformance {} {}", case.clause_id(), random_digits()),
            uid: "alice".into(),
            key: None,
            secret: None,
            path: String::new(),
        }
    }

    /// The secret of the cases about private channels. The test vectors use the same secret.
    #[must_use]
    pub fn secret() -> Secret {
        Secret::new(std::array::from_fn(|index| index as u8))
    }

    pub(crate) fn transcript(&self) -> &Transcript {
        &self.process.transcript
    }

    /// How long what has to happen at once may take.
    #[must_use]
    pub fn patience(&self) -> Duration {
        self.process.program.patience
    }

    /// Starts the client.
    pub fn start(&mut self) -> Judged {
        let process = &mut self.process;
        let url = process.listen("client".into(), process.program.port)? + &self.path;
        let ca = process.ca.display().to_string();
        let mut variables = vec![
            ("MLES_URL", &*url),
            ("MLES_UID", &self.uid),
            ("MLES_CHANNEL", &self.channel),
            ("MLES_CA", &ca),
        ];
        let secret = self.secret.as_ref().map(|text| text.replace("{URL}", &url));
        variables.extend(secret.as_deref().map(|it| ("MLES_SECRET", it)));
        self.lines =
            Some(process.start("client", &variables, self.key.as_deref(), Stdio::piped())?);

        let stdin = process.child.as_mut().and_then(|it| it.leader.stdin.take());
        let mut stdin = stdin.ok_or_else(not_running)?;
        let (input, lines) = channel::<String>();
        thread::spawn(move || {
            lines
                .iter()
                .try_for_each(|it| stdin.write_all(it.as_bytes()))
        });
        self.input = Some(input);
        Ok(())
    }

    /// Kills the client if it is running, and starts it with the current settings.
    pub(crate) fn restart(&mut self) -> Judged {
        let mut process = Process::new(self.process.program.clone());
        process.transcript = self.transcript().clone();
        self.process = process;
        self.start()
    }

    /// The next request, or `None` if the client exits or the time is up. Discards its output.
    pub(crate) fn dial_unless_ended(&self, within: Duration) -> Judged<Option<Dial>> {
        const STEP: Duration = Duration::from_millis(20);
        let lines = self.lines.as_ref().ok_or_else(not_running)?;
        let deadline = Instant::now() + within;
        loop {
            let has_ended = lines.try_recv() == Err(TryRecvError::Disconnected);
            if let Some(accepted) = self.process.accept(STEP)? {
                return accepted.shake()?.request().map(Some);
            }
            if has_ended || Instant::now() >= deadline {
                return Ok(None);
            }
        }
    }

    /// The first line of standard output or standard error that contains this text. Only the
    /// beginning of a long line is searched, because the transcript shortens it.
    pub(crate) fn line_containing(&self, text: &str) -> Option<String> {
        let lines = self.transcript().lines().into_iter();
        let printed = lines.filter(|line| matches!(&*line.who, "stdout" | "stderr"));
        printed.map(|line| line.what).find(|it| it.contains(text))
    }

    /// The next connection of the client. No clause says how quickly a program starts, so the
    /// first connection may take longer, and the case is unclear without it.
    pub(crate) fn connection(&self, within: Duration) -> Judged<Accepted> {
        if self.process.has_connected() {
            return self.process.connects(within, "the client connects");
        }
        let within = within * STARTUP_FACTOR;
        self.process.accept(within)?.ok_or_else(|| {
            Stop::Inconclusive(format!(
                "the client has not connected within {:.1} s of its start; if it starts slowly, raise --patience",
                within.as_secs_f32()
            ))
        })
    }

    /// The next request of the client.
    pub fn dial(&self, within: Duration) -> Judged<Dial> {
        self.connection(within)?.shake()?.request()
    }

    /// The next session of the client and its header.
    pub fn joiner(&self, within: Duration) -> Judged<(Session, Message)> {
        let mut session = self.dial(within)?.upgrade(None, &self.channel)?;
        let header = session.message("a header")?;
        Ok((session, header))
    }

    /// Starts the client, and gives its first session behind the header.
    pub fn member(&mut self) -> Judged<Session> {
        self.start()?;
        Ok(self.joiner(self.patience()).map_err(Stop::on_the_way)?.0)
    }

    /// Gives the client a line to send.
    pub fn give(&mut self, line: &str) -> Judged {
        self.transcript()
            .add("stdin", Way::Sent, shown(line.as_bytes()));
        let input = self.input.as_ref().ok_or_else(not_running)?;
        let given = input.send(format!("{line}\n"));
        given.map_err(|_| Stop::fail("the client reads its input", "it has closed its input"))
    }

    /// The client's next line is this one.
    pub fn prints(&self, line: &str) -> Judged {
        self.prints_after(line, |_| false)
    }

    /// The same, but lines for which this holds may come first.
    pub fn prints_after(&self, line: &str, is_skipped: fn(&str) -> bool) -> Judged {
        let lines = self.lines.as_ref().ok_or_else(not_running)?;
        // A second more for each MiB.
        let patience = self.patience() + Duration::from_secs(line.len() as u64 >> 20);
        let came = loop {
            match lines.recv_timeout(patience) {
                Ok(printed) if printed == line => return Ok(()),
                Ok(printed) if is_skipped(&printed) => {}
                Ok(printed) => break shown(printed.as_bytes()),
                Err(RecvTimeoutError::Timeout) => break "nothing in time".into(),
                Err(RecvTimeoutError::Disconnected) => {
                    return Err(Stop::fail("the client goes on", "it has ended its output"));
                }
            }
        };
        Err(Stop::fail(
            format!("the client prints {}", shown(line.as_bytes())),
            came,
        ))
    }
}

fn not_running() -> Stop {
    Stop::Inconclusive("the client is not running".into())
}

/// The header that a message is.
pub fn header_of(message: &Message) -> Judged<Value> {
    match serde_json::from_slice::<Value>(&message.payload) {
        Ok(value) if message.text && value.is_object() => Ok(value),
        _ => Err(Stop::fail(
            "the first frame is a text with a JSON object",
            message.to_string(),
        )),
    }
}
