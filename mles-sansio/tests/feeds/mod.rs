//! Feeds (`spec/feeds.md`), and the silence alarms that observe channels in the same way.

mod harness;
mod network;
mod opening;
mod random_runs;
mod replay;
mod silence;
