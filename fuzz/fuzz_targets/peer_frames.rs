//! See `fuzz::peer_frames`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    fuzz::peer_frames::PARSERS.check(input);
});
