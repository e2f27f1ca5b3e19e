//! The whole server as a part of another program.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use mles_common::io::panics::{PanicHandler, Vital, with_panic_handler};
use mles_common::io::thread::lock;
use mles_server::Stop;
use mles_server::settings::Settings;
use mles_server::web::SENDING_INTERVAL;

use crate::server::Started;
use crate::timers::sleep;

/// A server with all features of `mles`: history file, HTTP API, chat page, push notifications, key file and peers.
///
/// The server runs on its own threads, so it works beside any executor, or without one. It handles no signals, prints
/// nothing, and never ends the process. It logs with the crate `tracing`. If one of its threads panics, the server stops,
/// and [`failure`](Self::failure) says why.
///
/// ```no_run
/// use runtime_smol::host::Server;
///
/// let server = Server::start(["--port", "8077", "--history-file", "history.db"])?;
/// println!("listening on {:?}", server.addresses());
/// // Your program does its own work here.
/// server.stop()?;
/// # Ok::<(), String>(())
/// ```
///
/// # Limits
///
/// - One thread serves all connections.
/// - The server raises the process's limit on open files if `--max-sessions` needs that.
/// - The ports of `--metrics` and `--redirect` stay open until the process ends, even after [`stop`](Self::stop).
#[must_use = "dropping the server stops it"]
#[non_exhaustive]
pub struct Server {
    addresses: Vec<SocketAddr>,
    fingerprint: Option<String>,
    banner: String,
    stop: Arc<Stop>,
    /// Gets a message when the shutdown is complete.
    ended: Mutex<Option<Receiver<()>>>,
    failure: Arc<Failure>,
}

/// Stops the server after a panic on one of its threads.
#[derive(Default)]
struct Failure {
    cause: OnceLock<String>,
    stop: Mutex<Weak<Stop>>,
}

impl Failure {
    fn handler(self: Arc<Self>) -> PanicHandler {
        Arc::new(move |cause| {
            tracing::error!("{cause}: stopping");
            self.cause.get_or_init(|| cause);
            let stop = lock(&self.stop).upgrade();
            stop.inspect(|stop| stop.begin());
        })
    }
}

impl Server {
    /// Starts a server with the command-line options of `mles`, which can include `--config`. Variables that begin with
    /// `MLES_` are ignored. The call blocks until the server has read its history file and accepts connections. If
    /// another server uses that file, the call first waits until that server has stopped.
    ///
    /// # Errors
    /// An option is invalid, or the server can't start. The text has one line for each error.
    pub fn start(options: impl IntoIterator<Item = impl Into<OsString>>) -> Result<Self, String> {
        let settings = load(options.into_iter().map(Into::into))?;
        let failure = Arc::<Failure>::default();
        let on_panic = failure.clone().handler();
        let prepare = || mles_server::Server::embedded(settings);
        let server = with_panic_handler(on_panic.clone(), prepare)?;
        let (addresses, fingerprint, banner) = (
            server.addresses().to_vec(),
            server.fingerprint(),
            server.banner(),
        );
        let ((report_start, started), (report_end, ended)) = (channel(), channel());
        let run = move || {
            let _vital = Vital::new();
            let started = match Started::new(server) {
                Ok(started) => started,
                Err(error) => return drop(report_start.send(Err(error))),
            };
            let _ = report_start.send(Ok(started.stop.clone()));
            let worker = started.run();
            let _ = report_end.send(());
            // The process goes on, so unfinished handshakes must reach their timeout and close their sockets.
            worker.reactor.block_on(worker.executor.run(async {
                while !worker.executor.is_empty() {
                    sleep(SENDING_INTERVAL).await;
                }
            }));
        };
        let thread = std::thread::Builder::new()
            .name("mles".to_owned())
            .spawn(|| with_panic_handler(on_panic, run));
        thread.map_err(|error| format!("cannot start a thread: {error}"))?;
        let stop = started.recv().map_err(|_| PANICKED)??;
        *lock(&failure.stop) = Arc::downgrade(&stop);
        if let Some(cause) = failure.cause.get() {
            stop.begin();
            return Err(cause.clone());
        }
        Ok(Self {
            failure,
            addresses,
            fingerprint,
            banner,
            stop,
            ended: Mutex::new(Some(ended)),
        })
    }

    /// The addresses on which the server accepts TLS connections. With `--port 0`, they show the chosen port.
    #[must_use]
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// The fingerprint with which clients can trust the server, if its certificate is self-signed.
    #[must_use]
    pub fn fingerprint(&self) -> Option<&str> {
        self.fingerprint.as_deref()
    }

    /// The lines that `mles` prints when it is ready, which tell people how to connect.
    #[must_use]
    pub fn banner(&self) -> &str {
        &self.banner
    }

    /// Why the server has stopped by itself, if it has. Drop it, and start another one.
    #[must_use]
    pub fn failure(&self) -> Option<&str> {
        self.failure.cause.get().map(String::as_str)
    }

    /// Closes all sessions, completes the history file, and sends the notifications that wait. The call blocks until
    /// that is done and running downloads have ended, for at most 10 seconds. Dropping the server does the same.
    ///
    /// # Errors
    /// The shutdown did not complete in time, or one of the server's threads has panicked. If the process exits now, the history
    /// file may lack the latest messages.
    pub fn stop(self) -> Result<(), String> {
        self.stop_and_wait()
    }

    fn stop_and_wait(&self) -> Result<(), String> {
        self.stop.begin();
        let ended = lock(&self.ended).take();
        let waited = ended.map_or(Ok(()), |ended| ended.recv_timeout(STOP_TIMEOUT));
        if let Some(cause) = self.failure() {
            return Err(cause.to_owned());
        }
        waited.map_err(|error| match error {
            RecvTimeoutError::Timeout => "the server did not stop within 10 seconds".to_owned(),
            RecvTimeoutError::Disconnected => PANICKED.to_owned(),
        })
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if let Err(error) = self.stop_and_wait() {
            tracing::warn!("{error}");
        }
    }
}

const STOP_TIMEOUT: Duration = Duration::from_secs(10);

const PANICKED: &str = "the server's thread has panicked";

fn load(options: impl Iterator<Item = OsString>) -> Result<Settings, String> {
    let arguments = std::iter::once("mles".into()).chain(options);
    // `--keep` needs the variables that locate the data directory.
    let env = |name: &str| std::env::var_os(name).filter(|_| !name.starts_with("MLES_"));
    let settings = Settings::load(arguments, &env);
    let mut settings =
        settings.map_err(|exit| (exit.stderr + &exit.stdout).trim_end().to_owned())?;
    let config = &mut settings;
    if config.threads.is_some_and(|threads| threads > 1) {
        return Err(
            "an embedded server has one thread for connections: leave out --threads".to_owned(),
        );
    }
    config.threads = Some(1);
    Ok(settings)
}
