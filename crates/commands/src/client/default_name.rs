//! Default names (spec/chat.md).

use std::fs;

use mles_common::chat;

/// The user's name.
pub(crate) fn person() -> String {
    usable(user()).unwrap_or_else(|| "somebody".to_owned())
}

/// `user@host`.
pub(crate) fn program() -> String {
    let system = rustix::system::uname();
    let host = system.nodename().to_string_lossy();
    let host = host.split('.').next().unwrap_or_default();
    usable(format!("{}@{host}", person())).unwrap_or_else(|| "mles@localhost".to_owned())
}

fn user() -> String {
    let variable = |name| std::env::var(name).ok().filter(|user| !user.is_empty());
    let user = variable("USER").or_else(|| variable("LOGNAME"));
    user.or_else(|| {
        let passwd = fs::read_to_string("/etc/passwd").ok()?;
        named(&passwd, rustix::process::getuid().as_raw())
    })
    .unwrap_or_default()
}

/// Finds a user by number.
fn named(passwd: &str, uid: u32) -> Option<String> {
    let mut lines = passwd.lines().map(|line| line.split(':'));
    lines.find_map(|mut fields| {
        let name = fields.next()?;
        (fields.nth(1)?.parse() == Ok(uid)).then(|| name.to_owned())
    })
}

/// Leaves room for a suffix such as `-2`.
fn usable(name: String) -> Option<String> {
    let name: String = name.chars().filter(|c| !c.is_control()).take(56).collect();
    chat::is_usable(&name).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users() {
        let passwd = "root:x:0:0:root:/root:/bin/sh\n\nalice:x:1000:1000::/home/alice:\n";
        assert_eq!(named(passwd, 1000), Some("alice".to_owned()));
        assert_eq!(named(passwd, 0), Some("root".to_owned()));
        assert_eq!(named(passwd, 1), None);
    }

    #[test]
    fn names_that_cannot_be_used() {
        assert_eq!(usable("a\nb".to_owned()), Some("ab".to_owned()));
        assert_eq!(usable("a: b".to_owned()), None);
        assert_eq!(usable(String::new()), None);
        assert_eq!(usable("x".repeat(90)).map(|name| name.len()), Some(56));
    }
}
