//! Saves each input before it runs. After a stack overflow, libFuzzer has no stack left to do so.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use arbitrary::{Arbitrary, Result, Unstructured};

/// The script `run` names the file.
static FILE: LazyLock<Option<File>> = LazyLock::new(|| {
    let path = std::env::var_os("FUZZ_LAST_INPUT")?;
    Some(File::create(path).expect("a file for the last input"))
});

/// An input whose bytes are in the file `$FUZZ_LAST_INPUT`, if that variable is set.
#[derive(Debug)]
pub struct Saved<T>(pub T);

impl<'a, T: Arbitrary<'a>> Arbitrary<'a> for Saved<T> {
    fn arbitrary(u: &mut Unstructured<'a>) -> Result<Self> {
        T::arbitrary(u).map(Self)
    }

    fn arbitrary_take_rest(u: Unstructured<'a>) -> Result<Self> {
        if let Some(file) = &*FILE {
            let bytes = u.peek_bytes(u.len()).unwrap_or_default();
            file.write_all_at(bytes, 0).expect("disk space");
            file.set_len(bytes.len() as u64).expect("disk space");
        }
        T::arbitrary_take_rest(u).map(Self)
    }
}
