//! The inputs of the fuzz targets, and the properties that each target checks (README.md).

pub mod answer;
mod archive;
pub mod body;
pub mod client;
pub mod configuration;
pub mod connection;
pub mod envelope;
pub mod invitation;
pub mod key_file;
pub mod last_input;
pub mod link;
mod memory_file;
pub mod node;
pub mod parsers;
pub mod peer_frames;
pub mod peers_page;
#[path = "../../mles-sansio/tests/recording/mod.rs"]
mod recording;
mod runtime;
#[cfg(feature = "stores")]
pub mod secrets;
pub mod services;
#[cfg(feature = "stores")]
pub mod state_files;
pub mod tls;
pub mod v1_frames;
pub mod values;
