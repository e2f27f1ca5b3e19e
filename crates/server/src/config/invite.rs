//! The command line of `mles invite`, which adds a line to the file of `--keys`.

use std::ffi::OsString;
use std::time::SystemTime;

use jiff::tz::Offset;
use jiff::{Span, Timestamp};
use mles_common::client::chat;
use mles_common::client::link::{Link, visible};
use mles_common::client::secret::could_be_private;
use mles_common::io::channel_list;
use mles_common::io::file::NamedFile;
use mles_common::io::text::unquoted;
use mles_sansio::Key;
use mles_sansio::access::{Channels, Rights, Rule};

use super::exit::Exit;
use super::page_address::{PAGE, page_at};
use super::server::Config;
use super::{arguments, hyphens, key_file_location};
use crate::control::Location;
use crate::keys::{self, Line};
use crate::program::banner;
use crate::time;
use crate::tls::reload::Certificates;

pub(super) mod options;
mod reach;

use options::{Invite, NAME, command};

/// What `mles invite` adds and prints. Line and link have no key yet.
#[derive(Clone, Debug)]
pub struct Invitation {
    /// The file of keys.
    pub file: NamedFile,
    /// The key of the whole server, if this user can read it.
    pub shared_key: Option<Key>,
    /// For the file.
    pub line: Line,
    /// For whoever is invited.
    pub link: Link,
    /// Whether no option and no configuration file has told the address of the link.
    pub is_default_address: bool,
}

/// What `mles invite` does.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct InviteCommand {
    /// The line and the link.
    pub invitation: Invitation,
    /// Says how far back the key can read. `None` for a write-only key.
    pub reach: Option<String>,
    /// Whether to print the links of the existing lines of WHO, and add nothing. The invitation's line is then empty.
    pub show: bool,
    /// Present for `--replace`. The invitation's line then contains only WHO, and the date of `--until`.
    #[doc(hidden)]
    pub replace: Option<KeysToReplace>,
}

/// The arguments of `mles invite --replace`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct KeysToReplace {
    /// Selects one line of the key file.
    pub line: Option<usize>,
    /// Where to find the server.
    pub server: Location,
}

impl Invitation {
    /// The link for a line of the key file, with its key. A private channel is left out, because the link would open it
    /// without its secret (Y4.1).
    #[must_use]
    pub fn link_for(&self, rule: &Rule) -> Link {
        link_for(self.link.address.clone(), rule)
    }
}

/// Whether a channel is probably private, so that a link without its secret would open it unencrypted. A name such as
/// `home-server-monitoring` has the right form, but a derived name almost always has capital letters inside a word.
#[must_use]
pub fn is_omitted_from_links(channel: &str) -> bool {
    let is_word = |word: &str| !word.bytes().skip(1).any(|byte| byte.is_ascii_uppercase());
    let is_reserved = channel.starts_with(['_', '~']);
    could_be_private(channel) && (is_reserved || !channel.split(['-', '_']).all(is_word))
}

fn link_for(address: String, rule: &Rule) -> Link {
    let mut names = rule.channels.iter().filter_map(|channels| match channels {
        Channels::One(name) if !is_omitted_from_links(name) => Some(name.to_string()),
        Channels::One(_) | Channels::Prefix(_) => None,
    });
    let mut link = Link::default();
    link.address = address;
    link.channel = names.next();
    link.more = names.collect();
    link.key.clone_from(&rule.key);
    link.name = rule.name.as_deref().map(str::to_owned);
    link.is_read_only = rule.rights == Rights::Read;
    link
}

impl Invitation {
    /// The invitation of [`InviteCommand::load`].
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        match InviteCommand::load(args, env)? {
            Some(command) if command.show || command.replace.is_some() => Err(Exit::mistakes(&[
                "this program does not support --show or --replace: run mles or mles-std"
                    .to_owned(),
            ])),
            command => Ok(command.map(|command| command.invitation)),
        }
    }
}

impl InviteCommand {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        mut args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        if args.nth(1).is_none_or(|command| command != NAME) {
            return Ok(None);
        }
        let args = hyphens::join_values(args, &["--channel", "-c"], command());
        let given: Invite = arguments::parse(args)?;
        let mistake = |line: String| Exit::mistakes(&[line]);
        let now = Timestamp::now();
        let rule = given.rule(now).map_err(mistake)?;
        let (settings, config_file) =
            key_file_location::load(given.config.clone(), given.keys.clone(), env)?;
        // Without either, the server probably has options that this command can't see.
        let is_known = config_file.is_some() || !settings.archive.retentions.keeps_nothing();
        let reach = reach::describe(&rule, is_known.then_some(&settings), time::micros(now));
        let replace = given.replace.then(|| KeysToReplace {
            line: given.line,
            server: given.server.resolve_with(&settings, env),
        });
        let config = &settings.config;
        let is_default_address = given.url.is_none() && config_file.is_none();
        let file = config.keys.clone().ok_or_else(|| mistake(match config_file {
            Some(path) => format!(
                "the server has no key file: add the line keys = \"keys\" to '{}', run this command again, and \
                 restart the server; from then on, every client needs a key",
                path.display()
            ),
            None => key_file_location::NO_FILE.to_owned(),
        }))?;
        let address = match &given.url {
            Some(url) => page_at(url),
            None => page_of(config),
        };
        let link = link_for(address.map_err(mistake)?, &rule);
        let invitation = Invitation {
            file,
            shared_key: config.key.read().unwrap_or_default(),
            line: Line(rule),
            link,
            is_default_address,
        };
        let show = given.show;
        Ok(Some(Self {
            invitation,
            reach,
            show,
            replace,
        }))
    }
}

impl Invite {
    fn rule(&self, now: Timestamp) -> Result<Rule, String> {
        let who = keys::parse_who(&visible(&self.who))?;
        let rights = match (self.read, self.write) {
            (true, false) => Rights::Read,
            (false, true) => Rights::Write,
            (true, true) | (false, false) => Rights::ReadWrite,
        };
        let channels = parse_channels(&self.channel)?;
        // Otherwise it could take the place of a member that sleeps (A5.4).
        let own_name = (rights == Rights::Write).then(|| who.to_string());
        let name = self.name.as_deref().map(unquoted).map(visible).or(own_name);
        if let Some(fault) = name.as_deref().and_then(chat::fault) {
            return Err(format!("--name: {fault}"));
        }
        let mut rule = Rule::new(who, None, rights, channels);
        rule.name = name.map(Into::into);
        let end = self.until.as_deref().map(|text| end(unquoted(text), now));
        rule.end = end.transpose().map_err(|why| format!("--until: {why}"))?;
        let from = self.from.as_deref().map(|text| from(unquoted(text), now));
        (rule.from, rule.may_moderate) = (from.transpose()?, self.moderate);
        let rate = self.rate.as_deref().map(unquoted).map(keys::rate::parse);
        rule.rate = rate.transpose().map_err(|why| format!("--rate: {why}"))?;
        rule.may_list = self.list;
        let for_readers = [
            ("--moderate", rule.may_moderate),
            ("--list", rule.may_list),
            ("--from", rule.from.is_some()),
        ];
        let given = for_readers.into_iter().find(|(_, is_given)| *is_given);
        if let Some((option, _)) = given.filter(|_| !rights.may_read()) {
            return Err(format!(
                "{option} needs a key that may read: remove --write"
            ));
        }
        if rule.from.is_some_and(|from| rule.is_expired(from)) {
            return Err(
                "--from is after --until, so the key could never read a message".to_owned(),
            );
        }
        Ok(rule)
    }
}

/// The values of `--channel`.
pub(super) fn parse_channels(lists: &[String]) -> Result<Vec<Channels>, &'static str> {
    let items = lists.iter().flat_map(|it| channel_list::split(it));
    let channels = items.map(|item| match item {
        "" => Err("--channel: a name is empty: give one, or '*' for all channels"),
        item if channel_list::decode(item).contains('\0') => {
            Err("--channel: a name can't contain %00")
        }
        item => Ok(match item.strip_suffix('*') {
            Some(prefix) => Channels::Prefix(channel_list::decode(prefix).into()),
            None => Channels::One(channel_list::decode(item).into()),
        }),
    });
    channels.collect()
}

/// The time that `--from` names, in microseconds since 1970.
fn from(text: &str, now: Timestamp) -> Result<u64, &'static str> {
    // Beside `--until 14d`, an age could be taken for a time in the future, and would reveal old messages.
    let from = time::Parser::for_command(now).absolute(text);
    from.and_then(|from| from.as_microsecond().try_into().ok()).ok_or(
        "--from: give now, a date such as 2026-12-26, or a time such as 2026-12-26T18:00:00Z, from 1970 on",
    )
}

/// The end of the day that `--until` names.
fn end(text: &str, now: Timestamp) -> Result<u64, &'static str> {
    const FORMS: &str =
        "give a date such as 2027-01-31, or a time from now such as 24h, 7d, 2w, 6months or 1y";
    // A key expires at midnight, so minutes would promise too much. They could also be meant as months.
    let is_coarse = |span: &Span| span.years(0).months(0).weeks(0).days(0).hours(0).is_zero();
    let end = if let Some(span) = time::span(text).filter(is_coarse) {
        let later = Offset::UTC.to_datetime(now).checked_add(span);
        keys::end_of(later.map_err(|_| TOO_FAR)?.date())
    } else if text.starts_with(|c: char| c.is_ascii_digit()) && text.contains('-') {
        keys::parse_last_day(text)?
    } else {
        let is_too_long =
            time::duration(text).is_some_and(|length| now.checked_add(length).is_err());
        return Err(if is_too_long { TOO_FAR } else { FORMS });
    };
    (end > time::micros(now))
        .then_some(end)
        .ok_or("that day is over: give today or a later one")
}

const TOO_FAR: &str = "that is after the year 9999: omit --until for a key that never expires";

/// The address of the page, as others reach it.
fn page_of(config: &Config) -> Result<String, String> {
    let unknown = |why| {
        format!("{why}: add --url with the address of its page, such as --url https://example.org")
    };
    let own_names = || match Certificates::own(&config.certificates, SystemTime::now()) {
        Ok((certificates, _)) => certificates.host_names(),
        Err(_) => Vec::new(),
    };
    let (names, addresses) = (
        banner::host_names(config, own_names),
        config.listen.addresses(),
    );
    if !config.behind_proxy.plain.is_empty() || !config.behind_proxy.trusted.is_empty() {
        return Err(unknown("the server is behind a proxy"));
    }
    if names.is_empty() && !config.local_mode() || addresses.iter().any(|it| it.port() == 0) {
        return Err(unknown("the settings do not tell the server's address"));
    }
    Ok(format!(
        "https://{}{PAGE}",
        banner::hosts(&addresses, &names)[0]
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn last_days() {
        let now: Timestamp = "2027-02-26T23:59:59Z".parse().unwrap();
        let last_day = |text| {
            let end = end(text, now);
            end.map(|end| keys::last_day(end).to_string())
        };
        for (text, day) in [
            ("0d", "2027-02-26"),
            ("7d", "2027-03-05"),
            ("7D", "2027-03-05"),
            ("7 days", "2027-03-05"),
            ("24h", "2027-02-27"),
            ("6 Months", "2027-08-26"),
            ("1y", "2028-02-26"),
            ("2w", "2027-03-12"),
            ("2027-02-26", "2027-02-26"),
        ] {
            assert_eq!(last_day(text).as_deref(), Ok(day), "{text}");
        }
        for text in [
            "2027-02-25",
            "2027-02-30",
            "7",
            "-1d",
            "1/2/27",
            "2027-3-1",
            "friday",
            "1m",
            "9000y",
            "99999999999d",
        ] {
            assert!(last_day(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_address_comes_from_the_settings() {
        let page = |options: &str| {
            let args = ["mles"].into_iter().chain(options.split_whitespace());
            let config = Config::load(args.map(Into::into), &|_| None, &|_| Vec::new());
            page_of(&config.unwrap())
        };
        for (options, expected) in [
            ("", "https://localhost:8077/mles/"),
            (
                "--domains example.org --cache c",
                "https://example.org/mles/",
            ),
            (
                "--tls-self-signed 192.168.1.20 --port 9",
                "https://192.168.1.20:9/mles/",
            ),
        ] {
            assert_eq!(page(options).as_deref(), Ok(expected));
        }
        for options in [
            "--listen-plain 127.0.0.1:8080",
            "--port 0",
            "--tls-cert a --tls-key b",
        ] {
            assert!(
                page(options).unwrap_err().contains("add --url"),
                "{options}"
            );
        }
        assert_eq!(page_at("example.org").unwrap(), "https://example.org/mles/");
        assert_eq!(page_at("wss://h:1/chat/#x").unwrap(), "https://h:1/chat/");
        assert_eq!(page_at("https://h/mles").unwrap(), "https://h/mles/");
        assert_eq!(page_at("h/chat.html").unwrap(), "https://h/chat.html");
    }

    #[test]
    fn a_link_omits_only_names_that_look_random() {
        for (channel, is_omitted) in [
            ("home-server-monitoring", false),
            ("Home_Server_Monitoring", false),
            ("eXpk4SRHMC3MpZezSP3R2A", true),
            ("_0me-server-monitoring", true),
        ] {
            assert_eq!(is_omitted_from_links(channel), is_omitted, "{channel}");
        }
    }

    #[test]
    fn moderate_and_from() {
        // 2027-02-01T00:00:00Z, by `date -ud 2027-02-01 +%s`.
        let february = 1_801_440_000_000_000_u64;
        let now = "2027-02-01T00:00:00.5Z".parse().unwrap();
        let rule = |options: &str| {
            let line = format!("bob -c a {options}");
            let given: Invite = arguments::parse(line.split(' ').map(Into::into)).unwrap();
            given.rule(now).map(|rule| (rule.may_moderate, rule.from))
        };
        assert_eq!(rule("--read"), Ok((false, None)));
        assert_eq!(rule("--moderate --read"), Ok((true, None)));
        assert_eq!(rule("--from now"), Ok((false, Some(february + 500_000))));
        assert_eq!(
            rule("--from 2027-02-01 --until 2027-02-01"),
            Ok((false, Some(february)))
        );
        for (options, expected) in [
            ("--moderate --write", "--moderate needs a key that may read"),
            ("--from now --write", "--from needs a key that may read"),
            ("--until 30min", "--until: give a date"),
            ("--from 7d", "--from: give now"),
            ("--from 2027-02-02 --until 2027-02-01", "--from is after"),
        ] {
            assert!(
                rule(options).unwrap_err().starts_with(expected),
                "{options}"
            );
        }
    }

    #[test]
    fn channel_names() {
        let load = |options: &str| {
            let line = format!("mles invite bob --keys k --url h {options}");
            let invitation = Invitation::load(line.split(' ').map(Into::into), &|_| None);
            invitation.map(|it| it.unwrap().line.0)
        };
        for name in [
            "-FeDzAAAAAAAAAAAAAAAAA",
            "-ceDzAAAAAAAAAAAAAAAAA",
            "--eDzAAAAAAAAAAAAAAAAA",
            "-x",
        ] {
            for option in ["-c", "--channel"] {
                let rule = load(&format!("{option} {name} --read")).unwrap();
                assert_eq!(rule.channels, [Channels::One(name.into())]);
                assert_eq!(rule.rights, Rights::Read);
            }
        }
        // A missing value must not turn the next option into a name.
        for options in ["-c --read", "-c -u Bob", "-c --until=7d"] {
            assert_eq!(load(options).unwrap_err().code, 2, "{options}");
        }
        let rule = load("-c '*' -c book%20club,a%2A --name 'Bob'").unwrap();
        let [club, star] = ["book club", "a*"].map(|name| Channels::One(name.into()));
        assert_eq!(rule.channels, [Channels::Prefix("".into()), club, star]);
        assert_eq!(rule.name.as_deref(), Some("Bob"));
    }
}
