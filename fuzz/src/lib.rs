//! The inputs of the fuzz targets, and the properties that each target checks (README.md).

pub mod answer;
pub mod configuration;
pub mod connection;
pub mod envelope;
pub mod invitation;
pub mod key_file;
pub mod link;
pub mod node;
pub mod peers_page;
#[path = "../../mles-sansio/tests/recording/mod.rs"]
mod recording;
mod runtime;
pub mod v1_frames;
