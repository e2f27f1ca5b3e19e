//! See `fuzz::tls`.
#![no_main]

libfuzzer_sys::fuzz_target!(|run: fuzz::tls::Run| run.check());
