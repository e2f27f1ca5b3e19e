//! Feeds (`spec/feeds.md`), and the silence alarms that observe channels in the same way.

mod harness;
mod network;
mod opening;
mod replay;
mod silence;
