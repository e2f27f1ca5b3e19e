//! See `mles_server::web::channels::fuzz`.
#![no_main]

libfuzzer_sys::fuzz_target!(|request: &[u8]| mles_server::web::channels::fuzz(request));
