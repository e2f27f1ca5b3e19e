//! See `fuzz::state_files`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    fuzz::state_files::PARSERS.check(input);
});
