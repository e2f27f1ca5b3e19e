//! Passes the listening sockets to the program that replaces this one, so that the ports never close.
//!
//! The old program sends its sockets into a socket pair, and calls `exec` with the other end as standard input. That
//! needs neither fixed descriptor numbers nor `unsafe`. The message is a JSON [`Letter`], and every later version must
//! read it. A second message carries the lock of the history file, if there is one, and then the [`blocks`].
//!
//! The state here is global, because it belongs to the process.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, LazyLock, Mutex};

use mles_common::io::thread::lock;
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use serde::{Deserialize, Serialize};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2};
use socket2::{SockRef, Socket};

use crate::base::logging;
use crate::base::variables::HANDOVER_VARIABLE;
use crate::operate::control::{Reply, Restarted, write_line};

mod blocks;
pub(crate) mod fuzz;

pub(crate) use blocks::Block;

/// The format of the handover.
pub(crate) const VERSION: u32 = 1;

/// Linux passes at most 253 descriptors in one message.
pub(crate) const LISTENERS_MAX: usize = 250;

const LETTER_MAX: usize = 64 << 10;

/// What the settings have requested for a socket. The port may be 0.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Place {
    Tcp { address: SocketAddr, only_v6: bool },
    Unix(String),
}

/// Accompanies the descriptors: one for each place, and then the command's connection if there is one.
#[derive(Debug, Serialize, Deserialize)]
struct Letter {
    places: Vec<Place>,
    summary: Restarted,
}

/// A restart that happens when the server has stopped.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) program: PathBuf,
    pub(crate) summary: Restarted,
    pub(crate) blocks: Vec<Block>,
    /// The connection of `mles restart`.
    pub(crate) command: Option<UnixStream>,
}

#[derive(Debug, Default)]
struct State {
    /// Whether the server is the whole program. Otherwise a kept socket would outlive it.
    is_enabled: bool,
    /// Sockets from the previous program that no setting has taken yet.
    inherited: Vec<(Place, Socket)>,
    /// Blocks from the previous program that the node has not taken yet.
    blocks: Vec<Block>,
    /// Present until the start after a restart is reported.
    arrival: Option<(Restarted, Option<UnixStream>)>,
    /// Duplicates of the sockets in use.
    kept: Vec<(Place, OwnedFd)>,
    /// The locked file that makes this process the owner of its history file, from one program to the next.
    lock_file: Option<OwnedFd>,
    plan: Option<Plan>,
}

static STATE: LazyLock<Mutex<State>> = LazyLock::new(Mutex::default);

/// Set when the operator wants the process to end.
static IS_CANCELLED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// Set just before `exec`. No thread would act on a signal after that, so SIGTERM ends the process at once.
static IS_EXECUTING: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// Takes the sockets of the previous program, if this one replaces it.
pub(crate) fn receive() {
    let pid = OsString::from(std::process::id().to_string());
    if std::env::var_os(HANDOVER_VARIABLE) != Some(pid) {
        return;
    }
    // `exec` has removed the handlers, and nobody expects these signals to end a server that was running.
    for signal in [SIGHUP, SIGUSR1, SIGUSR2] {
        let _ = signal_hook::flag::register(signal, Arc::default());
    }
    // Without the sockets, the server binds new ones.
    let Ok((bytes, descriptors)) = read_message(io::stdin().as_fd()) else {
        return;
    };
    let Ok(mut letter) = serde_json::from_slice::<Letter>(&bytes) else {
        return;
    };
    let (mut state, mut descriptors) = (lock(&STATE), descriptors.into_iter());
    let sockets = descriptors.by_ref().map(Socket::from);
    state.inherited = letter.places.into_iter().zip(sockets).collect();
    let (_, mut files) = read_message(io::stdin().as_fd()).unwrap_or_default();
    state.blocks = files.pop().and_then(blocks::read).unwrap_or_default();
    state.lock_file = files.pop();
    letter.summary.blocks = letter
        .summary
        .blocks
        .saturating_sub(state.blocks.len() as u64);
    state.arrival = Some((letter.summary, descriptors.next().map(UnixStream::from)));
}

/// The inputs that restore the blocks of the previous program.
pub(crate) fn take_blocks() -> impl Iterator<Item = mles_sansio::Input> {
    let blocks = std::mem::take(&mut lock(&STATE).blocks);
    blocks.into_iter().map(|block| block.into_input().into())
}

/// The lock that the previous program has passed on.
pub(crate) fn take_lock() -> Option<OwnedFd> {
    lock(&STATE).lock_file.take()
}

/// Keeps a lock for the next program, if a restart is planned.
pub(crate) fn keep_lock(file: Option<OwnedFd>) {
    if is_planned() {
        lock(&STATE).lock_file = file;
    }
}

fn read_message(from: BorrowedFd<'_>) -> io::Result<(Vec<u8>, Vec<OwnedFd>)> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(LISTENERS_MAX + 1))];
    let (mut ancillary, mut bytes) = (RecvAncillaryBuffer::new(&mut space), vec![0; LETTER_MAX]);
    let buffers = &mut [IoSliceMut::new(&mut bytes)];
    let length = recvmsg(from, buffers, &mut ancillary, RecvFlags::DONTWAIT)?.bytes;
    let mut descriptors = Vec::new();
    for message in ancillary.drain() {
        if let RecvAncillaryMessage::ScmRights(received) = message {
            descriptors.extend(received);
        }
    }
    for descriptor in &descriptors {
        fcntl_setfd(descriptor, FdFlags::CLOEXEC)?;
    }
    bytes.truncate(length);
    Ok((bytes, descriptors))
}

/// Keeps the sockets that are bound from now on.
pub(crate) fn enable() {
    lock(&STATE).is_enabled = true;
}

/// Makes SIGTERM and SIGINT prevent a planned restart, however late they come. Call it when they have other handlers.
pub(crate) fn watch_stop_signals() -> io::Result<()> {
    for signal in [SIGTERM, SIGINT] {
        signal_hook::flag::register(signal, IS_CANCELLED.clone())?;
        signal_hook::flag::register_conditional_shutdown(signal, 0, IS_EXECUTING.clone())?;
    }
    Ok(())
}

/// The inherited socket of a place, in blocking mode like a new one.
pub(crate) fn take(place: &Place) -> Option<Socket> {
    let inherited = &mut lock(&STATE).inherited;
    let (_, socket) = inherited.remove(inherited.iter().position(|(it, _)| it == place)?);
    socket.set_nonblocking(false).ok()?;
    Some(socket)
}

/// Closes the inherited sockets with this port. Returns whether there were any.
pub(crate) fn close_port(port: u16) -> bool {
    let has_port = |socket: &Socket| address_of(socket).is_some_and(|it| it.port() == port);
    let inherited = &mut lock(&STATE).inherited;
    inherited.extract_if(.., |(_, it)| has_port(it)).count() > 0
}

/// Remembers a listening socket for the next program.
pub(crate) fn keep(place: Place, listener: &impl AsFd) -> io::Result<()> {
    let mut state = lock(&STATE);
    if state.is_enabled {
        let duplicate = listener.as_fd().try_clone_to_owned()?;
        state.kept.push((place, duplicate));
    }
    Ok(())
}

/// The address of each socket that the next program gets; `None` for a Unix socket.
pub(crate) fn kept_addresses() -> Vec<Option<SocketAddr>> {
    let kept = &lock(&STATE).kept;
    kept.iter().map(|(_, it)| address_of(it)).collect()
}

fn address_of(socket: &impl AsFd) -> Option<SocketAddr> {
    SockRef::from(socket).local_addr().ok()?.as_socket()
}

/// Whether this program has replaced another one, and is not ready yet.
pub(crate) fn is_successor() -> bool {
    lock(&STATE).arrival.is_some()
}

/// Closes the inherited sockets that the settings no longer name, and answers `mles restart`.
pub(crate) fn report_success() {
    let mut state = lock(&STATE);
    state.inherited.clear();
    if let Some((mut summary, command)) = state.arrival.take() {
        env!("CARGO_PKG_VERSION").clone_into(&mut summary.to);
        tracing::info!("restarted, from version {} to {}", summary.from, summary.to);
        // The command may have gone.
        let _ = command.map(|it| write_line(&it, &Reply::Ok(summary)));
    }
}

/// Tells `mles restart` why the new program does not start.
pub(crate) fn report_failure(why: &str) {
    if let Some((_, Some(command))) = lock(&STATE).arrival.take() {
        let why = why.trim().trim_start_matches("error: ");
        let error = format!("the server is down, because the new program has failed: {why}");
        let _ = write_line(&command, &Reply::<()>::Error(error));
    }
}

pub(crate) fn plan(plan: Plan) {
    lock(&STATE).plan = Some(plan);
}

pub(crate) fn is_planned() -> bool {
    lock(&STATE).plan.is_some() && !IS_CANCELLED.load(SeqCst)
}

/// The process ends after the shutdown, even if a restart has begun.
pub(crate) fn cancel() {
    IS_CANCELLED.store(true, SeqCst);
}

/// Replaces the program if a restart is planned. Call it when the server has stopped.
///
/// # Errors
/// One line: no program can be executed.
pub(crate) fn execute_if_planned() -> Result<(), String> {
    let state = std::mem::take(&mut *lock(&STATE));
    let Some(plan) = &state.plan else {
        return Ok(());
    };
    let refuse = |why: &str| {
        let reply = Reply::<()>::Error(why.to_owned());
        let _ = plan.command.as_ref().map(|it| write_line(it, &reply));
    };
    IS_EXECUTING.store(true, SeqCst);
    if IS_CANCELLED.load(SeqCst) {
        refuse("the server was stopped during the restart");
        return Ok(());
    }
    let error = execute(&plan.program, &state, plan, plan.command.as_ref());
    let why = format!("cannot execute '{}': {error}", plan.program.display());
    tracing::error!("restart: {why}; starting the previous program again");
    logging::flush();
    refuse(&format!("{why}; the previous program starts again"));
    let error = execute(Path::new("/proc/self/exe"), &state, plan, None);
    Err(format!(
        "restart: cannot execute the previous program: {error}"
    ))
}

/// Returns only if it fails.
fn execute(program: &Path, state: &State, plan: &Plan, command: Option<&UnixStream>) -> io::Error {
    let kept = &state.kept;
    let lock_file = state.lock_file.as_ref().map(AsFd::as_fd);
    let letter = Letter {
        places: kept.iter().map(|(place, _)| place.clone()).collect(),
        summary: plan.summary.clone(),
    };
    let descriptors = kept.iter().map(|(_, it)| it.as_fd());
    let descriptors = Vec::from_iter(descriptors.chain(command.map(AsFd::as_fd)));
    let input = match write_letter(&letter, &descriptors, lock_file, &plan.blocks) {
        Ok(input) => input,
        Err(error) => return error,
    };
    let mut arguments = std::env::args_os();
    Command::new(program)
        .arg0(arguments.next().unwrap_or_default())
        .args(arguments)
        .env(HANDOVER_VARIABLE, std::process::id().to_string())
        .stdin(input)
        .exec()
}

/// Returns the socket from which the letter can be read.
fn write_letter(
    letter: &Letter,
    descriptors: &[BorrowedFd<'_>],
    lock_file: Option<BorrowedFd<'_>>,
    blocks: &[Block],
) -> io::Result<OwnedFd> {
    let (ours, theirs) = UnixStream::pair()?;
    write_message(&ours, &serde_json::to_vec(letter)?, descriptors)?;
    // With an empty file, the new program reports that the blocks have ended.
    let file = blocks::write(blocks).or_else(|_| File::open("/dev/null"));
    let _ = file.and_then(|file| {
        let files = Vec::from_iter(lock_file.into_iter().chain([file.as_fd()]));
        write_message(&ours, b"\n", &files)
    });
    Ok(theirs.into())
}

fn write_message(to: &UnixStream, bytes: &[u8], descriptors: &[BorrowedFd<'_>]) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(LISTENERS_MAX + 1))];
    let mut ancillary = SendAncillaryBuffer::new(&mut space);
    let fits = ancillary.push(SendAncillaryMessage::ScmRights(descriptors));
    let buffers = &[IoSlice::new(bytes)];
    match fits && sendmsg(to, buffers, &mut ancillary, SendFlags::DONTWAIT)? == bytes.len() {
        true => Ok(()),
        false => Err(io::Error::other("there are too many listening sockets")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A running server of an earlier version sends this to the new program.
    #[test]
    fn the_first_format_of_the_letter_is_read() {
        let text = r#"{"places":[{"tcp":{"address":"[::]:443","only_v6":false}},{"unix":"/run/mles/mles.sock"}],
            "summary":{"from":"0.2.0","to":"0.2.1","sessions":22,"blocks":1,"keeps_history":true}}"#;
        let letter: Letter = serde_json::from_str(text).unwrap();
        let (address, only_v6) = ("[::]:443".parse().unwrap(), false);
        let unix = Place::Unix("/run/mles/mles.sock".to_owned());
        assert_eq!(letter.places, [Place::Tcp { address, only_v6 }, unix]);
        assert_eq!(
            (&*letter.summary.from, letter.summary.sessions),
            ("0.2.0", 22)
        );
    }
}
