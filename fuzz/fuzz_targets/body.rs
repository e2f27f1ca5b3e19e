//! See `fuzz::body`.
#![no_main]

use fuzz::last_input::Saved;

libfuzzer_sys::fuzz_target!(|run: Saved<fuzz::body::Run>| run.0.check());
