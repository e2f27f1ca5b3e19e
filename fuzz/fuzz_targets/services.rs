//! See `fuzz::services`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    fuzz::services::PARSERS.check(input);
});
