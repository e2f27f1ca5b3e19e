//! The syntax of one line: `WHO KEY PERMISSIONS CHANNELS [EXPIRY] [from=TIME] [rate=RATE] [name=NAME]`.

use std::fmt::{self, Write};

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;
use mles_common::io::text::{check_line, is_blank};
use mles_sansio::access::{Channels, Rights, Rule};
use mles_sansio::{Key, Name};
use percent_encoding::percent_decode_str;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use super::permissions::Permissions;
use super::{dates, diagnosis, fields, patterns, rate};

/// A rule as the file has it. `Display` writes the line, with its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line(pub Rule);

/// Says what to do. It shows nothing of the line.
pub(super) type Mistake = &'static str;

/// A line with a rule, and what is doubtful about the line.
pub(super) struct Parsed {
    pub(super) line: Line,
    pub(super) warnings: Vec<&'static str>,
    /// Set if the name contains a date or `from=`. The author probably wanted to limit the key, so the rule is expired.
    pub(super) disabled: Option<Mistake>,
}

impl Parsed {
    /// `None` for a comment or an empty line.
    pub(super) fn new(line: &str) -> Result<Option<Self>, Mistake> {
        check_line(line)?;
        let (line, comment) = split_at_word(line, "#");
        // Whoever writes this wants the key to stop working.
        let start = line.trim_start_matches(is_blank);
        if start.starts_with("//") || start.starts_with(';') {
            return Ok(None);
        }
        if line.contains(char::REPLACEMENT_CHARACTER) {
            return Err("it is not in UTF-8: save the file in that encoding");
        }
        let (columns, name) = split_at_word(line, "name=");
        let words = columns
            .split_whitespace()
            .map(|it| it.trim_matches(is_blank));
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        let (who, key, rights, rest) = match words[..] {
            [] if name.is_none() => return Ok(None),
            [who, key, rights, _, ..] => (who, key, rights, &words[3..]),
            _ => return Err(COLUMNS),
        };
        if words.iter().any(|word| word.starts_with(QUOTES)) {
            return Err("a column is in quotes: leave them out, and write a space as %20");
        }
        let is_joined_comment = |it: &&str| !it.starts_with(char::is_whitespace);
        if comment.filter(is_joined_comment).is_some_and(has_date) {
            return Err(
                "a date follows #: write # in a channel's name as %23, or a space after the # of a comment",
            );
        }
        // A comma joins words: `garden, news`.
        let is_joined = |pair: &&[&str]| pair[0].ends_with(',') || pair[1].starts_with(',');
        let (channels, rest) = rest.split_at(1 + rest.windows(2).take_while(is_joined).count());
        let permissions = Permissions::parse(rights)?;
        let list = channels.concat();
        let channels = parse_channels(&list)?;
        let mut rule = Rule::new(
            parse_who(who)?,
            parse_key(key)?,
            permissions.rights,
            channels,
        );
        (rule.may_moderate, rule.may_list) = (permissions.may_moderate, permissions.may_list);
        if rule.may_moderate && rule.key.is_none() {
            return Err("a line that is open to anyone can't have moderate: give it a key");
        }
        fields::read(rest, &mut rule)?;
        let name = name.map(|name| fields::read_after_name(name, &mut rule));
        let name = name.transpose()?;
        if name.is_some() && rule.key.is_none() {
            return Err("a line that is open to anyone can't have name=: give it a key");
        }
        let mut warnings = Vec::from_iter(diagnosis::of_key(key));
        warnings.extend(list.split(',').find_map(diagnosis::of_channel));
        warnings.extend(diagnosis::of_from(&rule, comment));
        rule.name = name.map(parse_name).transpose()?;
        let unquoted = name.filter(|name| !is_quoted(name));
        if unquoted.is_some_and(|name| split_at_word(name, "rate=").1.is_some()) {
            return Err(
                "the name contains rate=: write rate= once, before name=, or put the name in quotes",
            );
        }
        let date = unquoted.and_then(dates::find_after_first_word);
        let from = unquoted.and_then(find_from);
        let is_dated = date.is_some() || unquoted.is_some_and(has_date);
        let disabled = from
            .map(|_| FROM_IN_NAME)
            .or(is_dated.then_some(DATE_IN_NAME));
        if disabled.is_some() {
            rule.end = Some(0);
            // The intended name stays reserved, like the name of any expired key.
            let end = from.into_iter().chain(date).min();
            let intended = unquoted.zip(end).map(|(name, at)| &name[..at]);
            let intended =
                intended.map(|it| it.trim_end_matches(|c| is_blank(c) || ",;([".contains(c)));
            rule.name = intended.and_then(|it| parse_name(it).ok()).or(rule.name);
        } else {
            warnings.extend(unquoted.and_then(diagnosis::of_name));
        }
        Ok(Some(Self {
            line: Line(rule),
            warnings,
            disabled,
        }))
    }
}

impl Line {
    /// `None` for a comment or an empty line.
    ///
    /// # Errors
    /// What is wrong, and what to do.
    pub fn parse(line: &str) -> Result<Option<Self>, Mistake> {
        match Parsed::new(line)? {
            Some(Parsed {
                disabled: Some(mistake),
                ..
            }) => Err(mistake),
            parsed => Ok(parsed.map(|parsed| parsed.line)),
        }
    }

    /// Whom it lets do what, without the key. `unix` is the time in microseconds since 1970.
    #[must_use]
    pub fn explain(&self, unix: u64) -> String {
        let rule = &self.0;
        let holder = if rule.key.is_none() {
            "anyone, without a key, "
        } else {
            ""
        };
        let rights = match rule.rights {
            Rights::Read if rule.may_moderate => "read",
            Rights::Read => "only read",
            Rights::Write => "only write",
            Rights::ReadWrite => "read and write",
        };
        let channels = rule.channels.iter().map(patterns::describe);
        let channels = channels.collect::<Vec<_>>().join(", ");
        let mut text = format!("{}: {holder}may {rights} on {channels}", rule.who);
        if let Some(name) = &rule.name {
            _ = write!(text, ", as '{name}'");
        }
        if let Some(end) = rule.end {
            let is_over = if rule.is_expired(unix) {
                ": expired"
            } else {
                ""
            };
            _ = write!(text, ", until the end of {} (UTC){is_over}", last_day(end));
        }
        if rule.may_list {
            text += "; may list these channels in a feed";
        }
        if rule.may_moderate {
            text += "; may delete the messages of others";
        }
        if let Some(from) = rule.from.map(fields::write_from) {
            _ = write!(text, "; can't read messages from before {from} (UTC)");
        }
        if rule.after.is_some() {
            text += "; can't read messages from before its invitation";
        }
        if let Some(rate) = &rule.rate {
            _ = write!(text, "; send rate {}", rate::write(rate));
        }
        text
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rule = &self.0;
        let key = String::from_utf8_lossy(rule.key.as_ref().map_or(b"-", Key::as_bytes));
        let channels = rule.channels.iter().map(patterns::write);
        let channels = channels.collect::<Vec<_>>().join(",");
        let moderate = if rule.may_moderate { "+moderate" } else { "" };
        let list = if rule.may_list { "+list" } else { "" };
        let rights = format!("{}{list}{moderate}", rule.rights);
        write!(f, "{:14} {key}  {rights:10}  {channels}", rule.who)?;
        if let Some(end) = rule.end {
            write!(f, "  {}", last_day(end))?;
        }
        if let Some(from) = rule.from {
            write!(f, "  from={}", fields::write_from(from))?;
        }
        if let Some(after) = rule.after {
            write!(f, "  after={after:016}")?;
        }
        if let Some(rate) = &rule.rate {
            write!(f, "  rate={}", rate::write(rate))?;
        }
        match &rule.name {
            Some(name) => write!(f, "  name={}", write_name(name)),
            None => Ok(()),
        }
    }
}

/// Splits before the first word that begins with `start`, in any case. The second part is what follows `start`.
pub(super) fn split_at_word<'a>(text: &'a str, start: &str) -> (&'a str, Option<&'a str>) {
    let mut is_word_start = true;
    for (at, c) in text.char_indices() {
        let end = at + start.len();
        if is_word_start
            && text
                .get(at..end)
                .is_some_and(|it| it.eq_ignore_ascii_case(start))
        {
            return (&text[..at], Some(&text[end..]));
        }
        is_word_start = c.is_whitespace() || is_word_start && is_blank(c) && c != '\0';
    }
    (text, None)
}

/// The position of `from=` or `after=` in a name, unless the name begins with it.
fn find_from(name: &str) -> Option<usize> {
    let find = |field| {
        let (before, value) = split_at_word(name, field);
        value.map(|_| before.len()).filter(|at| *at > 0)
    };
    find("from=").or_else(|| find("after="))
}

pub fn parse_who(who: &str) -> Result<Name, Mistake> {
    if is_generated_key(who) {
        return Err("the first column looks like a key: who comes first, then the key");
    }
    // It is a label of metrics, too.
    let is_odd = |c| is_blank(c) || matches!(c, '"' | '\\' | '#' | '=');
    match !(1..=WHO_MAX).contains(&who.len())
        || who.contains(is_odd)
        || who.starts_with(QUOTES)
        || who.starts_with([';', '/'])
    {
        true => Err(
            "who must be one word of at most 64 bytes, such as aunt-mary, without quotes, \\, # and =",
        ),
        false => Ok(who.nfc().collect::<String>().into()),
    }
}

fn parse_key(key: &str) -> Result<Option<Key>, Mistake> {
    match key {
        "-" => Ok(None),
        "–" | "—" | "−" => Err("the key is a dash: for no key, write the hyphen -"),
        _ if key == "KEY" || key.contains('…') || key.ends_with("...") => {
            Err("the key is an example from a manual: make one with mles invite")
        }
        _ if key.len() > KEY_MAX => Err("the key is longer than 256 bytes: choose a shorter one"),
        _ => Ok(Key::new(key.as_bytes())),
    }
}

fn parse_channels(list: &str) -> Result<Vec<Channels>, Mistake> {
    let items = list.split(',').filter(|item| !item.is_empty());
    let channels = items.map(|item| {
        let pattern = patterns::parse(item)?;
        let is_member = ["name=", "until="].map(|start| split_at_word(item, start).1.is_some());
        if has_date(item) || is_member.contains(&true) {
            return Err("a date or name= is among the channels: they follow them, without a comma");
        }
        if fields::hides(item) {
            return Err("from= is among the channels: it follows them, without a comma");
        }
        if fields::valid_rate(item).is_some() {
            return Err("rate= is among the channels: it follows them, without a comma");
        }
        Ok(pattern)
    });
    let channels: Vec<_> = channels.collect::<Result<_, _>>()?;
    (!channels.is_empty()).then_some(channels).ok_or(COLUMNS)
}

/// Whether one pair of quotes encloses the whole text.
fn is_quoted(text: &str) -> bool {
    let last = text.chars().next_back().filter(|c| QUOTES.contains(c));
    let rest = text.strip_prefix(QUOTES);
    rest.zip(last)
        .is_some_and(|(rest, last)| rest.matches(last).count() == 1)
}

fn parse_name(text: &str) -> Result<Name, Mistake> {
    let quoted = text
        .strip_prefix(QUOTES)
        .and_then(|it| it.strip_suffix(QUOTES));
    if text.split_whitespace().any(is_generated_key) {
        return Err("the name has a key in it: begin a new line for each key");
    }
    match quoted.unwrap_or(text) {
        "" => Err("name= is empty: give the name, or leave it out"),
        name => decode(name),
    }
}

/// The end of a last day such as `2027-01-31` in UTC, in microseconds since 1970.
///
/// # Errors
/// It has another form, or is not a valid date.
pub fn parse_last_day(text: &str) -> Result<u64, Mistake> {
    if !is_date(text) {
        return Err(DATE_FORM);
    }
    let date = text
        .parse::<Date>()
        .map_err(|_| "the expiry date is not in the calendar")?;
    Ok(end_of(date))
}

/// The end of a day in UTC, in microseconds since 1970.
pub fn end_of(date: Date) -> u64 {
    let days = date.duration_since(Date::constant(1970, 1, 1)).as_hours() / 24;
    u64::try_from(days + 1).unwrap_or(0) * DAY_MICROS
}

/// The last day before an end.
pub fn last_day(end: u64) -> Date {
    let last = Timestamp::from_microsecond(end.cast_signed() - 1);
    last.map_or(Date::MAX, |last| Offset::UTC.to_datetime(last).date())
}

pub(super) fn is_date(text: &str) -> bool {
    let form = text
        .bytes()
        .map(|it| if it.is_ascii_digit() { b'0' } else { it });
    form.eq(*b"0000-00-00")
}

/// Whether a word looks like a date in any form: `2027-1-31`, `31.1.2027`, `until=1/31/27`.
fn has_date(text: &str) -> bool {
    text.split(|c: char| c.is_whitespace() || c == '=')
        .any(|word| {
            let is_number = |part: &str| {
                (1..=4).contains(&part.len()) && part.bytes().all(|it| it.is_ascii_digit())
            };
            let parts = word.split(DATE_SEPARATORS);
            word.len() > "1.2.3".len() && parts.clone().count() == 3 && parts.clone().all(is_number)
        })
}

/// Whether it has the form of the keys that `mles invite` makes.
pub(super) fn is_generated_key(word: &str) -> bool {
    word.len() == 26
        && word
            .bytes()
            .all(|it| matches!(it, b'a'..=b'z' | b'2'..=b'7'))
}

/// Clients send names in the composed form (`spec/chat.md`). Percent-encoded bytes stay as they are.
pub(super) fn decode(text: &str) -> Result<Name, Mistake> {
    let text: String = text.nfc().collect();
    let name = percent_decode_str(&text).decode_utf8();
    Ok(name
        .map_err(|_| "a name has % before bytes that are not UTF-8: write % as %25")?
        .into())
}

/// A name for `name=`. Quotes mark it as intended if it would cause a warning or an error.
fn write_name(name: &str) -> String {
    let text = encode(name, true);
    match dates::find_after_first_word(&text).is_some() || diagnosis::of_name(&text).is_some() {
        true => format!("\"{}\"", text.replace('"', "%22")),
        false => text,
    }
}

/// Percent-encodes what would have a meaning in a line.
pub(super) fn encode(name: &str, keeps_spaces: bool) -> String {
    let has_date = has_date(name);
    let is_composed = unicode_normalization::is_nfc(name);
    let (mut text, mut is_special) = (String::new(), false);
    for (at, c) in name.char_indices() {
        is_special = match c {
            // It would combine with a hexadecimal digit.
            _ if is_special && is_combining_mark(c) => true,
            ' ' => !keeps_spaces || at == 0 || at + 1 == name.len(),
            _ if DATE_SEPARATORS.contains(&c) => has_date,
            ',' | '*' => !keeps_spaces,
            '%' | '#' | '=' | char::REPLACEMENT_CHARACTER => true,
            _ => is_blank(c) || at == 0 && QUOTES.contains(&c) || !is_composed && !c.is_ascii(),
        };
        if !is_special {
            text.push(c);
            continue;
        }
        for byte in c.encode_utf8(&mut [0; 4]).bytes() {
            _ = write!(text, "%{byte:02X}");
        }
    }
    text
}

const COLUMNS: Mistake = "a line needs four columns: who, key, permissions and channels, such as: guest KEY read+write garden";

pub(super) const DATE_FORM: Mistake = "the expiry date must have the form 2027-01-31";

pub(super) const DATE_IN_NAME: Mistake = "the name contains a date, so this line is disabled: write one expiry date in \
     the form 2027-01-31, or put the name in quotes if it is correct";

pub(super) const FROM_IN_NAME: Mistake = "the name contains from= or after=, so this line is disabled: write it once, in the \
     form from=2026-12-26, or put the name in quotes if it is correct";

const DATE_SEPARATORS: [char; 3] = ['-', '.', '/'];

pub(super) const QUOTES: [char; 7] = ['"', '\'', '“', '”', '„', '‘', '’'];

pub(crate) const DAY_MICROS: u64 = 24 * 60 * 60 * 1_000_000;

/// Limits in bytes.
const WHO_MAX: usize = 64;
const KEY_MAX: usize = 256;
