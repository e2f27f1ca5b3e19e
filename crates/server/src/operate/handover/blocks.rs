//! Passes the blocks of `mles kick` to the next program, in a file in memory. They can be too large for a message.

use std::fs::File;
use std::io::{self, BufReader};
use std::os::fd::OwnedFd;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use mles_sansio::control::{Filter, Input};
use mles_sansio::{Name, Source};
use serde::{Deserialize, Serialize};

/// Every later version must read this format.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Block {
    who: Option<String>,
    uid: Option<String>,
    channel: Option<String>,
    /// The first and the last address of a network.
    sources: Option<(u128, u128)>,
    remaining: Duration,
}

impl Block {
    pub(crate) fn new((filter, remaining): (&Filter, Duration)) -> Self {
        Self {
            who: filter.who.as_deref().map(str::to_owned),
            uid: filter.uid.as_deref().map(str::to_owned),
            channel: filter.channel.as_deref().map(str::to_owned),
            sources: filter
                .sources
                .map(|(Source(first), Source(last))| (first, last)),
            remaining,
        }
    }

    /// The input that restores the block.
    pub(crate) fn into_input(self) -> Input {
        let mut filter = Filter::default();
        filter.who = self.who.map(Name::from);
        filter.uid = self.uid.map(Name::from);
        filter.channel = self.channel.map(Name::from);
        filter.sources = self
            .sources
            .map(|(first, last)| (Source(first), Source(last)));
        Input::Kick(filter, self.remaining)
    }
}

pub(crate) fn write(blocks: &[Block]) -> io::Result<File> {
    let file = memory_file()?;
    file.write_all_at(&serde_json::to_vec(blocks)?, 0)?;
    Ok(file)
}

pub(crate) fn read(file: OwnedFd) -> Option<Vec<Block>> {
    serde_json::from_reader(BufReader::new(File::from(file))).ok()
}

fn memory_file() -> io::Result<File> {
    #[cfg(target_os = "linux")]
    return Ok(rustix::fs::memfd_create("blocks", rustix::fs::MemfdFlags::CLOEXEC)?.into());
    #[cfg(not(target_os = "linux"))]
    Err(io::ErrorKind::Unsupported.into())
}
