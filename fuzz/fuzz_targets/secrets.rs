//! See `fuzz::secrets`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    fuzz::secrets::PARSERS.check(input);
});
