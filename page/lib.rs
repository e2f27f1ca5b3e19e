//! The files of the chat page, which the server contains.

/// The content of `index.html`.
pub static INDEX: &[u8] = include_bytes!("index.html");

/// The paths and contents of the other files, sorted by path. `build.rs` lists them.
pub static FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page_files.rs"));
