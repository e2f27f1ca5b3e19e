//! Tests of a server as it is shipped: they start its program, talk to it over real sockets and TLS,
//! and look at what it prints and logs, and at nothing else.
//!
//! A suite is a module in `tests/`. Its tests are functions of a [`Binary`], and [`suite!`] makes a test
//! of each of them for each server program there is; those that start several servers are functions of
//! a [`Pair`], for [`pairs!`]. The doc comment of a test says which clauses of the specification it shows.
//!
//! Nothing sleeps in place of an event: a test waits for a line of the server, for a frame, or for the
//! end of a connection, each at most [`DEADLINE`].

#![expect(
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm,
    reason = "this is test code: what is not expected is a panic, and that is how it says so"
)]

use std::fmt::Debug;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

mod binary;
mod browser;
mod certificate;
mod client;
mod crowd;
mod engine;
mod fake_clock;
mod http;
mod launch;
mod log;
mod network;
mod pebble;
mod peer;
mod process;
mod random;
mod records;
mod relay;
mod server;
mod site;
mod stored_history;
mod talk;
pub mod tcp;
mod temp_dir;
mod terminal;
pub mod tls;
mod tool;
pub mod wire;

pub use binary::{Binary, EMBEDDED, Pair, SMOL, STD};
pub use browser::{Browser, Tab};
pub use certificate::{Certificate, fingerprint_of};
pub use client::{ALICE, ALICES_KEY, Client, header, header_with_auth};
pub use crowd::Crowd;
pub use engine::Engine;
pub use fake_clock::FakeClock;
pub use http::{Response, exchange, grant_session, read_head, request, session_request, upgrade};
pub use launch::Launch;
pub use log::Log;
pub use network::{Network, PEER_KEY, fingerprint, unused_port};
pub use pebble::{Authority, Pebble};
pub use peer::{Peer, nonce};
pub use process::{Ended, Process};
pub use random::Random;
pub use records::Records;
pub use relay::Relay;
pub use rustix::process::Signal;
pub use server::Server;
pub use site::Site;
pub use talk::Talk;
pub use temp_dir::TempDir;
pub use terminal::{Terminal, terminal};
pub use tls::Tls;
pub use tool::Tool;
pub use tungstenite::Message;

/// How long anything may take that is expected to happen at once, on a machine that is busy.
pub const DEADLINE: Duration = Duration::from_secs(60);

/// Taken by tests that need much of the machine, thousands of handshakes or hundreds of megabytes, or measure memory or
/// threads whose number depends on its pace: they run one after the other while the rest goes on.
pub fn heavy() -> MutexGuard<'static, ()> {
    static HEAVY: Mutex<()> = Mutex::new(());
    lock(&HEAVY)
}

/// Takes a lock, also after another test has failed with it.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Looks again and again until it sees what is wished for: for a state that no single line or frame announces.
#[track_caller]
pub fn wait_until<T: Debug>(what: &str, mut look: impl FnMut() -> T, wish: impl Fn(&T) -> bool) {
    let began = Instant::now();
    loop {
        let seen = look();
        if wish(&seen) {
            return;
        }
        assert!(began.elapsed() < DEADLINE, "{what}: {seen:#?}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Makes a test for each server program of each function in the list. Attributes, such as
/// `#[ignore = "…"]`, may stand before a name, or `#![ignore = "…"]` before all.
#[macro_export]
macro_rules! suite {
    ($($list:tt)+) => {
        $crate::tests_of!(smol: &black_box::SMOL; $($list)+);
        // Not `std`: in a module beside one of that name, the standard library would not be found.
        $crate::tests_of!(mles_std: &black_box::STD; $($list)+);
    };
}

/// Like [`suite!`], for code that both programs share. The tests of the second program run only on request.
#[macro_export]
macro_rules! shared {
    ($($name:ident),+ $(,)?) => {
        $crate::tests_of!(shared_smol: &black_box::SMOL; $($name),+);
        $crate::tests_of!(shared_std: &black_box::STD;
            #![ignore = "the same code as in mles: run by .ci/run second_server"] $($name),+);
    };
}

/// Makes a test for each order of the two server programs of each function in the list, which are functions of a
/// [`Pair`]. Attributes may stand before a name.
#[macro_export]
macro_rules! pairs {
    ($($list:tt)+) => {
        $crate::tests_of!(smol_std: &black_box::Pair(black_box::SMOL, black_box::STD); $($list)+);
        $crate::tests_of!(std_smol: &black_box::Pair(black_box::STD, black_box::SMOL); $($list)+);
    };
}

/// Makes one test of each function in the list: for the client commands, which are the same code in both programs,
/// where it does not matter which server they talk to.
#[macro_export]
macro_rules! once {
    ($($list:tt)+) => {
        $crate::tests_of!(once: &black_box::SMOL; $($list)+);
    };
}

/// A module with a test of each function in the list, which is called with this argument.
#[doc(hidden)]
#[macro_export]
macro_rules! tests_of {
    ($module:ident: $argument:expr; #![ignore = $reason:literal] $($name:ident),* $(,)?) => {
        $crate::tests_of!($module: $argument; $(#[ignore = $reason] $name),*);
    };
    ($module:ident: $argument:expr; $($(#[$attribute:meta])* $name:ident),* $(,)?) => {
        mod $module {
            $(
                #[test]
                $(#[$attribute])*
                fn $name() {
                    super::$name($argument);
                }
            )*
        }
    };
}
