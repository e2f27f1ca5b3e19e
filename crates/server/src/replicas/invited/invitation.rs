//! What `mles replica add` prints, and `mles setup --replica` reads.

use mles_common::io::address::Address;
use mles_common::io::file::NamedFile;
use mles_common::io::{random, text};

use super::sha256;

pub const PREFIX: &str = "mles-replica:";
pub const BYTES_MAX: u64 = 4096;

pub struct Invitation {
    pub name: String,
    pub(super) secret: String,
    /// The host and the path of the main server's chat page.
    place: String,
}

impl Invitation {
    pub fn new(name: &str, page: &str) -> Result<Self, String> {
        Ok(Self {
            name: parse_name(name)?,
            secret: new_secret()?,
            place: page.trim_start_matches("https://").to_owned(),
        })
    }

    /// The error shows nothing of the text.
    pub fn parse(bytes: &[u8]) -> Result<Self, String> {
        let parse = |line: &str| {
            let (name, rest) = line.strip_prefix(PREFIX)?.split_once(':')?;
            let (secret, place) = rest.split_once('@')?;
            let invitation = Self {
                name: parse_name(name).ok()?,
                secret: secret.to_owned(),
                place: place.to_owned(),
            };
            Address::parse(&invitation.url()).ok().map(|_| invitation)
        };
        // A narrow terminal adds white space, and a sentence adds punctuation.
        let line = text::decode(bytes).replace(text::is_blank, "");
        let line = line
            .trim_end_matches(['.', ',', ';', '!'])
            .trim_matches('`');
        parse(text::unquoted(line)).ok_or_else(|| {
            format!("this is not the invitation of a replica: copy the whole line from mles replica add, beginning with {PREFIX}")
        })
    }

    pub(crate) fn read(file: &NamedFile) -> Result<Self, String> {
        Self::parse(&file.read(BYTES_MAX)?).map_err(|why| format!("{}: {why}", file.name))
    }

    pub fn reveal(&self) -> String {
        format!("{PREFIX}{}:{}@{}", self.name, self.secret, self.place)
    }

    pub fn url(&self) -> String {
        format!("wss://{}", self.place)
    }

    /// What the main server stores in place of the secret.
    pub(super) fn hash(&self) -> String {
        sha256(self.secret.as_bytes())
    }
}

pub fn new_secret() -> Result<String, String> {
    let number = random::nonce().map_err(|error| error.to_string())?;
    Ok(format!("{number:032x}"))
}

pub(super) fn parse_name(name: &str) -> Result<String, String> {
    let is_valid = name.starts_with(char::is_alphanumeric)
        && name.chars().count() <= 64
        && name
            .chars()
            .all(|c| c.is_alphanumeric() || "-_.".contains(c));
    let rule = "the name of a replica has up to 64 letters, digits, dots, hyphens and underscores, as in spare-1";
    is_valid
        .then(|| name.to_owned())
        .ok_or_else(|| rule.to_owned())
}
