//! A clock that a test can set while its server runs.

use std::path::Path;

use crate::{Launch, TempDir};

/// Shifts the date with libfaketime. The monotonic clock stays as it is.
#[derive(Debug)]
pub struct FakeClock {
    library: String,
    file: String,
    folder: TempDir,
}

impl FakeClock {
    /// `None` if libfaketime is not installed.
    #[must_use]
    pub fn find() -> Option<Self> {
        let library = format!(
            "/usr/lib/{}-linux-gnu/faketime/libfaketimeMT.so.1",
            std::env::consts::ARCH
        );
        let folder = TempDir::new();
        let file = folder.file("clock", "+0\n");
        Path::new(&library).exists().then_some(Self {
            library,
            file,
            folder,
        })
    }

    /// Makes a server use this clock.
    pub fn give(&self, launch: Launch) -> Launch {
        launch
            .env("LD_PRELOAD", &self.library)
            .env("FAKETIME_TIMESTAMP_FILE", &self.file)
            .env("FAKETIME_NO_CACHE", "1")
            .env("FAKETIME_DONT_FAKE_MONOTONIC", "1")
            .env("DONT_FAKE_MONOTONIC", "1")
    }

    /// Sets the offset from the real time, such as `+400d`.
    pub fn set(&self, offset: &str) {
        self.folder.replace("clock", format!("{offset}\n"));
    }
}
