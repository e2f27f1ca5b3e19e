//! Numbers, sizes and durations as users write them.

pub use mles_common::io::units::{
    GIB, KIB, MIB, bytes, milliseconds, number, show_duration, show_size,
};

/// True or false.
pub(crate) fn boolean(text: &str) -> Option<bool> {
    match &*text.to_ascii_lowercase() {
        "true" | "yes" | "on" | "1" => Some(true),
        "false" | "no" | "off" | "0" => Some(false),
        _ => None,
    }
}
