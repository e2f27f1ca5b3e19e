//! The conformance tester, `mles-conformance`: cases that are tried on an implementation of Mles over the network, each
//! about one clause of the specification in `spec/`. With the servers of this repository it shares only the readers of
//! files and addresses.

mod case;
pub mod cases;
pub mod clause;
mod client_test;
mod connection;
mod dialer_test;
mod group;
mod known;
mod limits;
mod link;
mod player;
mod process;
mod random;
pub mod report;
mod runner;
pub mod runs;
mod server_test;
mod session;
mod subject;
mod target;
mod throttle;
mod transcript;
pub mod wire;

pub use case::{Case, Isolation, Judged, Stop, Verdict};
pub use client_test::{ClientTest, header_of};
pub use connection::Connection;
pub use dialer_test::{Dial, DialerTest, PEER_KEY};
pub use group::Group;
pub use known::Known;
pub use limits::Limits;
pub use link::{Handshake, Heard, Kind, Link, MINUTE, NUMBER_MOST, Name, Said, clock, random_uid};
pub use runner::{Run, Walk, run, run_one, run_step, untried};
pub use server_test::{ServerTest, lasted, random_digits};
pub use session::{Event, Message, Session, listed};
pub use subject::{Program, Subject, Via};
pub use target::{Target, hash};
pub use throttle::SendRate;
pub use transcript::{Line, Transcript, Way, shown, shown_frame};
