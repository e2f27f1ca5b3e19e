//! The client programs `mles talk`, `mles pub` and `mles sub` against a server of the same program.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use black_box::{Binary, Ended, Tool};

mod catching_up;
mod files;
mod library;
mod receiving;
mod refusals;
mod sending;
mod talking;

/// A client program on the channel `c` of any server, with more options: words with one space between them.
fn start(client: &Binary, command: &str, url: &str, options: &str) -> Tool {
    let mut args = vec![command, url, "-c", "c", "--insecure"];
    args.extend(options.split(' ').filter(|_| !options.is_empty()));
    Tool::start(client, &args, &[])
}

/// What becomes of `pub` with these options and this on its stdin.
fn publish(client: &Binary, url: &str, options: &str, input: impl AsRef<[u8]>) -> Ended {
    let mut tool = start(client, "pub", url, options);
    tool.write(input);
    tool.wait()
}

/// A line for each number.
fn lines(numbers: RangeInclusive<u32>) -> String {
    numbers.fold(String::new(), |mut text, number| {
        writeln!(text, "{number}").unwrap();
        text
    })
}

/// The same numbers as messages.
fn texts(numbers: RangeInclusive<u32>) -> Vec<String> {
    numbers.map(|number| number.to_string()).collect()
}
