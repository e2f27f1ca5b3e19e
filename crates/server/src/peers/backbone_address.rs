//! The address of a Valkey or Redis database.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;

use mles_common::io::address::Address;
use percent_encoding::percent_decode_str;

/// The address of a database, and who this server is there.
#[derive(Clone, PartialEq, Eq)]
pub struct EngineAddress {
    /// Where it listens.
    pub place: Place,
    /// The user; `None` is the default one.
    pub user: Option<String>,
    /// Never shown.
    pub password: Option<String>,
    /// The number of the database.
    pub database: u32,
}

/// Where a database listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// With TLS.
    Tls(Address),
    /// Without TLS, on this machine.
    Loopback(Address),
    /// A socket in the file system.
    Unix(PathBuf),
}

impl EngineAddress {
    /// Parses `rediss://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]`, the same with `valkeys`, `redis` or `valkey`, and
    /// `unix://[[USER]:PASSWORD@]/PATH`. Each may end with `?db=DATABASE`. Special characters of user and password are
    /// encoded, as `%40`.
    ///
    /// # Errors
    /// One line that says what to do. It shows nothing of the address, which may have a password.
    pub fn parse(url: &str) -> Result<Self, String> {
        let (scheme, rest) = url.trim().split_once("://").ok_or(FORM)?;
        let (who, place) = rest.rsplit_once('@').unwrap_or(("", rest));
        let (user, password) = who.split_once(':').unwrap_or((who, ""));
        let [user, password] = [user, password].map(|text| {
            let text = percent_decode_str(text).decode_utf8();
            text.map_err(|_| "user or password is not UTF-8: encode each byte, such as %40")
        });
        let (user, password) = (user?, password?);
        if password.is_empty() && !user.is_empty() {
            return Err("a user needs a password: give USER:PASSWORD@".to_owned());
        }
        let (place, options) = place.split_once('?').unwrap_or((place, ""));
        let chosen = database(options)?;
        let (place, database) = match &*scheme.to_ascii_lowercase() {
            "rediss" | "valkeys" => {
                let (address, database) = network(place)?;
                (Place::Tls(address), database)
            }
            "redis" | "valkey" => {
                let (address, database) = network(place)?;
                if !is_loopback(&address.host) {
                    return Err(format!(
                        "without TLS, anyone on the network path can read and change the messages: give {scheme}s://, or an address of this machine"
                    ));
                }
                (Place::Loopback(address), database)
            }
            "unix" if place.starts_with('/') => (Place::Unix(place.into()), ""),
            "unix" => return Err("a socket needs its full path: give unix:///PATH".to_owned()),
            _ => return Err(FORM.to_owned()),
        };
        let database = match chosen.unwrap_or(database) {
            "" => 0,
            number => number
                .parse()
                .map_err(|_| "the database is not a number: give one such as 0")?,
        };
        let given = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Ok(Self {
            place,
            user: given(&user),
            password: given(&password),
            database,
        })
    }
}

/// The value of `db` among the options in an address. No other option is known.
fn database(options: &str) -> Result<Option<&str>, String> {
    let mut database = None;
    for option in options.split('&').filter(|option| !option.is_empty()) {
        match option.split_once('=').ok_or(FORM)? {
            ("db", value) => database = Some(value),
            // Anything else may be a part of a password.
            (name, _) if name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') => {
                return Err(format!(
                    "the option '{name}' is not known: leave it out; certificates are always checked, see --peer-ca"
                ));
            }
            _ => return Err(FORM.to_owned()),
        }
    }
    Ok(database)
}

/// Parses `HOST[:PORT][/DATABASE]`.
fn network(text: &str) -> Result<(Address, &str), &'static str> {
    let (authority, database) = text.split_once('/').unwrap_or((text, ""));
    if authority.contains('#') {
        return Err(FORM);
    }
    let host = authority
        .rsplit_once(']')
        .map_or(authority, |(_, port)| port);
    let port = if host.contains(':') { "" } else { PORT };
    let address = Address::parse(&format!("wss://{authority}{port}"));
    Ok((address.map_err(|_| FORM)?, database))
}

fn is_loopback(host: &str) -> bool {
    let address = host.parse::<IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.is_loopback())
}

const PORT: &str = ":6379";

const FORM: &str =
    "not the address of a database: give rediss://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]";

impl fmt::Display for EngineAddress {
    /// Without user and password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.place, self.database) {
            (Place::Tls(address), 0) => write!(f, "rediss://{address}"),
            (Place::Tls(address), database) => write!(f, "rediss://{address}/{database}"),
            (Place::Loopback(address), 0) => write!(f, "redis://{address}"),
            (Place::Loopback(address), database) => write!(f, "redis://{address}/{database}"),
            (Place::Unix(path), 0) => write!(f, "unix://{}", path.display()),
            (Place::Unix(path), database) => write!(f, "unix://{}?db={database}", path.display()),
        }
    }
}

impl fmt::Debug for EngineAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EngineAddress({self})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses() {
        for (url, shown, user, password) in [
            ("redis://localhost", "redis://localhost:6379", None, None),
            (
                "valkey://127.0.0.1:7000/3",
                "redis://127.0.0.1:7000/3",
                None,
                None,
            ),
            ("redis://[::1]", "redis://[::1]:6379", None, None),
            (
                "REDISS://db.example:443",
                "rediss://db.example:443",
                None,
                None,
            ),
            (
                "valkeys://:secret@db.example",
                "rediss://db.example:6379",
                None,
                Some("secret"),
            ),
            (
                "rediss://me:a%40b:c@[2001:db8::1]:1/2",
                "rediss://[2001:db8::1]:1/2",
                Some("me"),
                Some("a@b:c"),
            ),
            (
                "rediss://:secret@db.example?db=2",
                "rediss://db.example:6379/2",
                None,
                Some("secret"),
            ),
            (
                "redis://localhost:7000/1?db=3",
                "redis://localhost:7000/3",
                None,
                None,
            ),
            (
                "unix:///run/valkey.sock",
                "unix:///run/valkey.sock",
                None,
                None,
            ),
            (
                "unix://:secret@/run/valkey.sock?db=4",
                "unix:///run/valkey.sock?db=4",
                None,
                Some("secret"),
            ),
        ] {
            let address =
                EngineAddress::parse(url).unwrap_or_else(|error| panic!("{url}: {error}"));
            assert_eq!(address.to_string(), shown);
            assert_eq!(
                (address.user.as_deref(), address.password.as_deref()),
                (user, password)
            );
            assert!(!format!("{address:?}").contains("secret"));
        }
    }

    #[test]
    fn mistakes_say_what_to_do_and_show_no_password() {
        for (url, what) in [
            ("secret", "not the address"),
            ("https://:secret@db.example", "not the address"),
            ("redis://:secret@db.example", "give rediss://, or"),
            ("valkey://:secret@10.0.0.1", "give valkeys://"),
            ("rediss://:secret@", "not the address"),
            ("rediss://me:secret/db.example", "not the address"),
            ("rediss://:secret@db.example/secret", "not a number"),
            ("rediss://secret@db.example", "needs a password"),
            ("rediss://:secret%ff@db.example", "not UTF-8"),
            ("unix://secret", "full path"),
            (
                "rediss://:secret@db.example?ssl_cert_reqs=none",
                "option 'ssl_cert_reqs'",
            ),
            ("unix:///run/valkey.sock?db=1&timeout=secret", "'timeout'"),
            ("rediss://me:top?secret", "not the address"),
            ("rediss://me:top?+secret=", "not the address"),
            ("rediss://:secret@db.example#2", "not the address"),
            ("rediss://db.example?db=secret", "not a number"),
        ] {
            let error = EngineAddress::parse(url).unwrap_err();
            assert!(!error.contains("secret"), "{error}");
            assert!(error.contains(what), "{url}: {error}");
        }
    }
}
