//! See `fuzz::values`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    fuzz::values::PARSERS.check(input);
});
