//! The list of peers from the settings, a file and a web page. The latter two may change at any time.
//!
//! Both are small and read as a whole each time, so that every kind of change is noticed, also on network file systems.

use mles_common::io::address::Address;
use mles_common::io::file::NamedFile;
use mles_common::io::text;

use crate::config::table::PEERS_MAX;
use crate::peers::config::Peering;
use crate::tls::reload::LogLine;

/// The last valid list of each source.
#[derive(Debug)]
pub struct PeerList {
    named: Vec<Address>,
    /// In order of preference, as all peers.
    sources: Vec<SourceState>,
    peers: Vec<Address>,
}

/// A source that is read repeatedly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerSource {
    /// The file of `--peers-file`.
    File,
    /// The page of `--peers-url`.
    Url,
}

/// The state of a source.
#[derive(Debug)]
struct SourceState {
    /// The setting that names it.
    name: String,
    /// Its path or URL, for messages.
    shown: String,
    /// `None` before the first valid list.
    peers: Option<Vec<Address>>,
    /// The current error, as logged.
    mistake: Option<String>,
    source: PeerSource,
}

/// A parsed list.
#[derive(Debug, Default)]
pub struct ParsedList {
    /// Each peer once, with its line number.
    pub peers: Vec<(usize, Address)>,
    /// Errors with their line numbers.
    pub mistakes: Vec<String>,
}

impl PeerList {
    /// Loads the configured peers and the file. The web page follows later.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn load(peering: &Peering) -> Result<Self, String> {
        let mut list = Self {
            named: peering.peers.clone(),
            sources: Vec::new(),
            peers: Vec::new(),
        };
        if let Some(file) = &peering.file {
            let mut source = SourceState::of_file(file);
            source.peers = Some(source.parse(&read(file)?, &list.named).valid()?);
            list.sources.push(source);
        }
        if let Some(url) = &peering.url {
            let source = SourceState::new(&url.name, url.to_string(), PeerSource::Url);
            list.sources.push(source);
        }
        list.merge();
        Ok(list)
    }

    /// All peers in order of preference: settings, file, web page.
    pub fn peers(&self) -> &[Address] {
        &self.peers
    }

    /// Updates a source and returns whether the list has changed. An error is logged once, and the old list stays in
    /// use. With `requested`, the result is always logged.
    pub fn update(
        &mut self,
        source: PeerSource,
        read: Result<Vec<u8>, String>,
        requested: bool,
    ) -> (bool, Vec<LogLine>) {
        let Some(index) = self.sources.iter().position(|it| it.source == source) else {
            return (false, Vec::new());
        };
        let before = self.combined(index);
        let source = &mut self.sources[index];
        let shown = source.shown.clone();
        let peers = match read.and_then(|bytes| source.parse(&bytes, &before).valid()) {
            Ok(peers) => peers,
            Err(mistake) => {
                let meanwhile = match source.peers {
                    Some(_) => "the old list stays in use",
                    None => "there are no peers from it until it can be read",
                };
                let line = LogLine::Warning(format!("{mistake}; {meanwhile}"));
                let is_known = source.mistake.as_ref() == Some(&mistake) && !requested;
                source.mistake = Some(mistake);
                return (false, if is_known { vec![] } else { vec![line] });
            }
        };
        let recovered = source.mistake.take().is_some();
        source.peers = Some(peers);
        let old = std::mem::take(&mut self.peers);
        let count = match (self.merge(), self.peers.len()) {
            (0, count) => format!("{count} peers"),
            (more, count) => format!("{count} peers, {more} more are above the maximum"),
        };
        let changed = self.peers != old;
        let line = match changed {
            true => format!("reloaded '{shown}': {count}"),
            false if recovered || requested => format!("'{shown}' is unchanged: {count}"),
            false => return (false, Vec::new()),
        };
        (changed, vec![LogLine::Info(line)])
    }

    /// The peers of the settings and of the first `count` sources, each once.
    fn combined(&self, count: usize) -> Vec<Address> {
        let sources = self.sources[..count].iter();
        let more = sources.filter_map(|source| source.peers.as_ref()).flatten();
        let mut peers: Vec<Address> = Vec::new();
        for peer in self.named.iter().chain(more) {
            if !peers.contains(peer) {
                peers.push(peer.clone());
            }
        }
        peers
    }

    /// Combines all sources. Returns the number of peers above the maximum.
    fn merge(&mut self) -> usize {
        self.peers = self.combined(self.sources.len());
        // The web page is the least preferred source.
        let left_out = self.peers.len().saturating_sub(PEERS_MAX);
        self.peers.truncate(PEERS_MAX);
        left_out
    }
}

impl SourceState {
    fn new(name: &str, shown: String, source: PeerSource) -> Self {
        Self {
            name: name.to_owned(),
            shown,
            peers: None,
            mistake: None,
            source,
        }
    }

    fn of_file(file: &NamedFile) -> Self {
        let shown = file.path.display().to_string();
        Self::new(&file.name, shown, PeerSource::File)
    }

    /// Parses a list that follows the peers in `before`.
    fn parse(&self, bytes: &[u8], before: &[Address]) -> ParsedList {
        let Self { name, shown, .. } = self;
        let mut found = ParsedList::default();
        if bytes.len() > MAX_LIST {
            found.mistakes.push(format!(
                "{name}: '{shown}' is larger than 64KiB: give a list with one peer in a line"
            ));
            return found;
        }
        for (text, number) in crate::base::text_file::decode(bytes).lines().zip(1..) {
            let checked = text::check_line(text).map_err(str::to_owned);
            let text = text.split('#').next().unwrap_or_default();
            // Accepts list items of YAML and Markdown.
            let text = text.trim_start_matches([' ', '\t', '-', '*']).trim();
            if text.is_empty() && checked.is_ok() {
                continue;
            }
            let peer = checked.and_then(|()| address(text, self.source));
            let mistake = |what: &str| format!("{name}: '{shown}', line {number}: {what}");
            match peer {
                Err(_) if found.mistakes.len() == MISTAKES_MAX => {
                    found.mistakes.push(mistake("and so on"));
                    break;
                }
                Err(what) => found.mistakes.push(mistake(&what)),
                Ok(peer) if found.peers.iter().any(|(_, known)| *known == peer) => {}
                Ok(peer) => found.peers.push((number, peer)),
            }
        }
        let new = found.peers.iter().filter(|(_, it)| !before.contains(it));
        let count = before.len() + new.count();
        if count > PEERS_MAX {
            found.mistakes.push(format!(
                "{name}: with '{shown}' {count} peers are too many: give at most {PEERS_MAX}"
            ));
        }
        found
    }
}

impl ParsedList {
    /// The peers, or the first mistake.
    fn valid(self) -> Result<Vec<Address>, String> {
        match self.mistakes.into_iter().next() {
            Some(mistake) => Err(mistake),
            None => Ok(self.peers.into_iter().map(|(_, peer)| peer).collect()),
        }
    }
}

/// Reads a file of peers, up to just above the maximum size.
///
/// # Errors
/// One line that says what to do.
pub fn read(file: &NamedFile) -> Result<Vec<u8>, String> {
    file.read(MAX_LIST as u64 + 1)
}

/// Reads and parses a file for `--check-config`.
pub fn of_file(file: &NamedFile, before: &[Address]) -> ParsedList {
    match read(file) {
        Ok(bytes) => SourceState::of_file(file).parse(&bytes, before),
        Err(mistake) => ParsedList {
            peers: Vec::new(),
            mistakes: vec![mistake],
        },
    }
}

/// Parses an address. On a web page, a single word may belong to an error message.
fn address(text: &str, source: PeerSource) -> Result<Address, String> {
    // Only text that resembles an address is quoted in an error.
    if text.len() > MAX_LINE || text.contains(char::is_control) {
        Err("not an address: give wss://HOST[:PORT]".to_owned())
    } else if source == PeerSource::File || text.contains("://") {
        Address::parse_typed(text)
    } else {
        Address::parse(text)
    }
}

/// Bytes of a list: enough for [`PEERS_MAX`] addresses of maximum length, and comments.
pub const MAX_LIST: usize = 1 << 16;

/// Host names have at most 253 bytes.
const MAX_LINE: usize = 512;

const MISTAKES_MAX: usize = 16;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::peers::config::NamedUrl;
    use crate::test_dir::TestDir;

    fn addresses(urls: &[&str]) -> Vec<Address> {
        let parsed = urls.iter().map(|url| Address::parse(url).unwrap());
        parsed.collect()
    }

    fn peering(file: Option<NamedFile>, url: bool) -> Peering {
        let address = Address::parse_https("https://lists.example/peers?token=hush").unwrap();
        Peering {
            backbone: None,
            peers: addresses(&["wss://a"]),
            file,
            url: url.then(|| NamedUrl::new("--peers-url", address)),
            url_interval: Duration::from_secs(1),
            key: crate::keys::config::KeySource::None,
            open: false,
            ca: None,
            fingerprints: Vec::new(),
            bridges: Vec::new(),
        }
    }

    #[test]
    fn file_changes_update_the_list() {
        let dir = TestDir::new();
        let write = |text: &str| dir.file("peers", text);
        let path = write("# ours\n\nwss://b # the second\r\nwss://a\n  wss://[::1]:1  \n");
        let file = NamedFile::new("--peers-file", path.clone());
        let mut list = PeerList::load(&peering(Some(file.clone()), false)).unwrap();
        let mut check = |requested| {
            let (changed, remarks) = list.update(PeerSource::File, read(&file), requested);
            (changed, remarks, list.peers().to_vec())
        };
        let first = addresses(&["wss://a", "wss://b", "wss://[::1]:1"]);
        assert_eq!(check(false), (false, Vec::new(), first.clone()));
        let (changed, remarks, _) = check(true);
        assert!(
            !changed && matches!(&remarks[..], [LogLine::Info(it)] if it.contains("unchanged"))
        );
        for (text, what) in [
            ("wss://b\nws://c\n", "line 2: 'ws://c'"),
            ("\u{0}", "line 1: "),
            (&format!("\n{}", "x".repeat(600)), "line 2: not an address"),
            (&"#\n".repeat((1 << 15) + 1), "64KiB"),
            (
                &(0..64).map(|n| format!("wss://p{n}\n")).collect::<String>(),
                "65 peers",
            ),
        ] {
            write(text);
            let (changed, remarks, _) = check(false);
            let told = matches!(&remarks[..], [LogLine::Warning(line)]
                if line.starts_with("--peers-file: ") && line.contains(what) && !line.contains('\n'));
            assert!(!changed && told, "{what}: {remarks:?}");
            let same = (false, Vec::new(), first.clone());
            assert_eq!(check(false), same, "told once");
        }
        // The maximum size.
        write(&format!("{}wss://b\n", "#\n".repeat((1 << 15) - 4)));
        assert_eq!(check(false).2, addresses(&["wss://a", "wss://b"]));
        std::fs::remove_file(&path).unwrap();
        assert!(matches!(&check(false).1[..], [LogLine::Warning(_)]));
        write("wss://c");
        let (changed, remarks, peers) = check(false);
        assert!(changed && matches!(&remarks[..], [LogLine::Info(it)] if it.contains("2 peers")));
        assert_eq!(peers, addresses(&["wss://a", "wss://c"]));
    }

    #[test]
    fn page_peers_come_last_and_survive_outages() {
        let dir = TestDir::new();
        let file = NamedFile::new("--peers-file", dir.file("peers", "wss://b\nwss://c"));
        let mut list = PeerList::load(&peering(Some(file.clone()), true)).unwrap();
        let first = addresses(&["wss://a", "wss://b", "wss://c"]);
        assert_eq!(list.peers(), first);
        let away = || Err("--peers-url: away".to_owned());
        let (changed, remarks) = list.update(PeerSource::Url, away(), false);
        let line = "--peers-url: away; there are no peers from it until it can be read";
        assert_eq!(
            (changed, remarks),
            (false, vec![LogLine::Warning(line.to_owned())])
        );
        assert_eq!(
            list.update(PeerSource::Url, away(), false),
            (false, vec![]),
            "told once"
        );
        let page = |text: &str| Ok(text.as_bytes().to_vec());
        let (changed, remarks) = list.update(
            PeerSource::Url,
            page("wss://d\nwss://b\n# e\nwss://f"),
            false,
        );
        let line = "reloaded 'https://lists.example:443/peers?…': 5 peers";
        assert_eq!(
            (changed, remarks),
            (true, vec![LogLine::Info(line.to_owned())])
        );
        let all = addresses(&["wss://a", "wss://b", "wss://c", "wss://d", "wss://f"]);
        assert_eq!(list.peers(), all);
        // An invalid list changes nothing.
        for (text, what) in [
            ("<html>", "line 1: '<html>'"),
            ("wss://d\nwss//e", "line 2: "),
        ] {
            let (changed, remarks) = list.update(PeerSource::Url, page(text), false);
            let told = matches!(&remarks[..], [LogLine::Warning(line)]
                if line.contains(what) && line.ends_with("the old list stays in use"));
            assert!(!changed && told, "{remarks:?}");
            assert_eq!(list.peers(), all);
        }
        // The file grows, which leaves less room for the peers of the page.
        let many: String = (0..62).map(|n| format!("wss://p{n}\n")).collect();
        dir.file("peers", many);
        let (changed, remarks) = list.update(PeerSource::File, read(&file), false);
        let told = matches!(&remarks[..], [LogLine::Info(line)]
            if line.ends_with("64 peers, 2 more are above the maximum"));
        assert!(changed && told, "{remarks:?}");
        let (last, rest) = list.peers().split_last().unwrap();
        assert_eq!((last, rest.len()), (&addresses(&["wss://d"])[0], 63));
        assert_eq!(rest[62], addresses(&["wss://p61"])[0]);
    }

    #[test]
    fn a_peer_of_settings_and_file_counts_once() {
        let dir = TestDir::new();
        let file = NamedFile::new("--peers-file", dir.file("peers", "wss://a"));
        let mut list = PeerList::load(&peering(Some(file), true)).unwrap();
        let page: String = (1..PEERS_MAX).map(|n| format!("wss://p{n}\n")).collect();
        let (changed, remarks) = list.update(PeerSource::Url, Ok(page.into()), false);
        assert!(changed, "{remarks:?}");
        assert_eq!(list.peers().len(), PEERS_MAX);
    }

    /// Formats that editors save and people paste.
    #[test]
    fn list_formats() {
        let text = "\u{feff}# ours\r\nWSS://a.example\r\nhttps://b.example/\r\n";
        let both = addresses(&["wss://a.example", "wss://b.example"]);
        let peers = |bytes: &[u8], source| {
            let source = SourceState::new("", String::new(), source);
            source.parse(bytes, &[]).valid().unwrap()
        };
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for source in [PeerSource::File, PeerSource::Url] {
            assert_eq!(peers(text.as_bytes(), source), both);
            assert_eq!(peers(&utf16, source), both);
        }
        assert_eq!(peers(b"a.example\nb.example:443", PeerSource::File), both);
        assert_eq!(
            peers(b"- a.example\n-   'b.example'\n- # none", PeerSource::File),
            both
        );
        for (text, source) in [
            ("Forbidden.", PeerSource::Url),
            ("a peer", PeerSource::File),
        ] {
            let source = SourceState::new("", String::new(), source);
            assert_eq!(source.parse(text.as_bytes(), &[]).mistakes.len(), 1);
        }
    }

    #[test]
    fn startup_requires_a_valid_file() {
        let dir = TestDir::new();
        let load =
            |path| PeerList::load(&peering(Some(NamedFile::new("--peers-file", path)), true));
        let error = load(dir.file("peers", "a peer")).unwrap_err();
        assert!(error.contains("line 1: 'a peer': bad host name"));
        assert!(
            load(dir.path().join("missing"))
                .unwrap_err()
                .contains("can't read")
        );
        let none = load(dir.file("none", "")).unwrap();
        assert_eq!(none.peers(), addresses(&["wss://a"]));
    }

    #[test]
    fn reports_all_mistakes_of_a_file() {
        let dir = TestDir::new();
        let file = |text: String| NamedFile::new("--peers-file", dir.file("peers", text));
        let found = of_file(&file("wss://b\nx:\n\nc\ny:\n".to_owned()), &[]);
        let numbers: Vec<usize> = found.peers.iter().map(|(number, _)| *number).collect();
        assert_eq!((numbers, found.mistakes.len()), (vec![1, 4], 2));
        assert!(found.mistakes[1].contains("line 5: 'y:'"));
        let found = of_file(&file("x:\n".repeat(100)), &[]);
        assert_eq!(found.mistakes.len(), 17);
        assert!(found.mistakes[16].ends_with("line 17: and so on"));
    }
}
