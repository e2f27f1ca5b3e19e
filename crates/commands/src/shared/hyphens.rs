//! Lets the name of a channel begin with a hyphen, as one private channel's name in 64 does.
//!
//! clap's `allow_hyphen_values` would also take the `--read` of `--channel --read` for a name.

use std::ffi::OsString;

use clap::{Arg, Command};

/// Joins each of these `options` with a value that begins with a hyphen and is not an option.
pub(crate) fn join_values(
    arguments: impl Iterator<Item = OsString>,
    options: &[&str],
    mut command: Command,
) -> impl Iterator<Item = OsString> {
    command.build();
    let is_option = |word: &str| {
        let mut known = command.get_arguments();
        let Some(long) = word.strip_prefix("--") else {
            return known.any(|it| it.get_short() == word.chars().nth(1));
        };
        let long = long.split('=').next().unwrap_or_default();
        let is_alias = |it: &Arg| it.get_all_aliases().is_some_and(|all| all.contains(&long));
        long.is_empty() || known.any(|it| it.get_long() == Some(long) || is_alias(it))
    };
    let is_name = |word: &str| {
        word.len() > 1 && word.starts_with('-') && (is_private_name(word) || !is_option(word))
    };
    let mut joined: Vec<OsString> = Vec::new();
    for word in arguments {
        match joined.last_mut() {
            Some(last)
                if options.iter().any(|it| last == it) && word.to_str().is_some_and(is_name) =>
            {
                last.push("=");
                last.push(word);
            }
            _ => joined.push(word),
        }
    }
    joined.into_iter()
}

/// Whether the first name of a list has the form of a private channel's name (D1.1).
fn is_private_name(list: &str) -> bool {
    let name = list.split(',').next().unwrap_or_default();
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    name.len() == 22 && name.bytes().all(is_base64)
}
