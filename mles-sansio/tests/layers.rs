//! The structure that the core's README promises: its layers, and the seam to the extensions.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// A module imports only those of earlier rows.
const LAYERS: [&[&str]; 8] = [
    &["types"],
    &["wire"],
    &["ext"],
    &["api", "client"],
    &["channel"],
    &["context"],
    &["session", "peering"],
    &["node"],
];

/// Methods of the standard library whose names an extension also uses.
const STANDARD: [&str; 8] = [
    "all", "clear", "entry", "finish", "last", "pop", "position", "reserve",
];

struct Source {
    /// Relative to `src`, without the extension.
    path: PathBuf,
    /// Without comments, strings and tests. `::` is one token.
    tokens: Vec<String>,
}

impl Source {
    fn new(path: &str, text: &str) -> Self {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        let mut tokens = Vec::new();
        let mut rest = code.trim_start();
        while let Some(first) = rest.chars().next() {
            let until = |end: &str, from: usize| rest[from..].find(end).unwrap() + from + end.len();
            let (length, is_code) = match rest.as_bytes() {
                [b'/', b'/', ..] => (until("\n", 0), false),
                [b'r', b'#', b'"', ..] | [b'b', b'r', b'#', b'"', ..] => (until("\"#", 3), false),
                [b'\'', b'\\', ..] => (until("'", 3), false),
                [b'\'', _, b'\'', ..] => (3, false),
                [b'"', ..] => (string_length(rest), false),
                [b':', b':', ..] => (2, true),
                _ => {
                    let word = rest.find(|c: char| !c.is_alphanumeric() && c != '_');
                    (word.unwrap_or(rest.len()).max(first.len_utf8()), true)
                }
            };
            tokens.extend(is_code.then(|| rest[..length].to_owned()));
            rest = rest[length..].trim_start();
        }

        let path = Path::new(path).with_extension("");
        Self { path, tokens }
    }

    fn has_part(&self, names: &[&str]) -> bool {
        self.path
            .iter()
            .any(|part| names.iter().any(|name| part == *name))
    }

    fn module(&self) -> &str {
        self.path.iter().next().unwrap().to_str().unwrap()
    }

    fn is_extension(&self) -> bool {
        self.has_part(&["ext"])
    }

    /// The interface has to name the extensions' types, and the invariants cover their state.
    fn is_base(&self) -> bool {
        !self.is_extension()
            && !self.has_part(&["invariants"])
            && !["lib", "api", "client"].contains(&self.module())
    }

    fn token(&self, index: usize) -> &str {
        self.tokens.get(index).map_or("", String::as_str)
    }

    fn functions(&self) -> impl Iterator<Item = &str> {
        let pairs = self.tokens.windows(2).filter(|pair| pair[0] == "fn");
        pairs.map(|pair| &*pair[1])
    }

    /// The first name of each path that begins with `crate::`, also inside braces.
    fn imports(&self) -> Vec<&str> {
        let starts = (0..self.tokens.len())
            .filter(|at| self.token(*at) == "crate" && self.token(at + 1) == "::");
        let mut names = Vec::new();
        for start in starts {
            let mut depth = 0;
            for at in start + 2.. {
                let is_first =
                    at == start + 2 || depth == 1 && ["{", ","].contains(&self.token(at - 1));
                match self.token(at) {
                    "{" => depth += 1,
                    "}" => depth -= 1,
                    name if is_first => names.push(name),
                    _ => {}
                }
                if depth == 0 {
                    break;
                }
            }
        }
        names
    }
}

fn string_length(text: &str) -> usize {
    let mut at = 1;
    while text.as_bytes()[at] != b'"' {
        at += if text.as_bytes()[at] == b'\\' { 2 } else { 1 };
    }
    at + 1
}

fn sources() -> Vec<Source> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../src");
    let mut waiting = vec![root.clone()];
    let mut sources = Vec::new();
    while let Some(path) = waiting.pop() {
        if path.is_dir() {
            waiting.extend(
                fs::read_dir(path)
                    .unwrap()
                    .map(|entry| entry.unwrap().path()),
            );
        } else {
            let name = path.strip_prefix(&root).unwrap().to_str().unwrap();
            sources.push(Source::new(name, &fs::read_to_string(&path).unwrap()));
        }
    }
    sources.retain(|source| !source.has_part(&["tests", "testing"]));
    sources
}

/// The module of each name that can follow `crate::`, including those that `lib.rs` exports.
fn owners(sources: &[Source]) -> BTreeMap<&str, &str> {
    let modules = LAYERS.into_iter().flatten();
    let mut owners = BTreeMap::from_iter(modules.map(|module| (*module, *module)));

    let lib = sources
        .iter()
        .find(|source| source.module() == "lib")
        .unwrap();
    for statement in lib.tokens.split(|token| token == ";") {
        let path = statement.iter().skip_while(|token| *token != "use").skip(1);
        let module = path
            .clone()
            .next()
            .and_then(|module| owners.get(&**module).copied());
        for name in path.filter(|_| module.is_some()) {
            owners.entry(name).or_insert(module.unwrap());
        }
    }
    owners
}

fn upward_imports(sources: &[Source]) -> Vec<String> {
    let owners = owners(sources);
    let row = |module: &str| {
        LAYERS
            .iter()
            .position(|row| row.contains(&module))
            .expect(module)
    };

    let mut found = Vec::new();
    for source in sources.iter().filter(|source| source.module() != "lib") {
        for module in source
            .imports()
            .into_iter()
            .filter_map(|name| owners.get(name))
        {
            if *module != source.module() && row(module) >= row(source.module()) {
                found.push(format!("{} imports {module}", source.path.display()));
            }
        }
    }
    found
}

/// What base code names of an extension, other than a hook and the type of an `ext` or an `Ext`.
fn leaks(sources: &[Source]) -> Vec<String> {
    let defined = |is_extension| {
        let files = sources
            .iter()
            .filter(|source| source.is_extension() == is_extension);
        BTreeSet::from_iter(files.flat_map(Source::functions))
    };
    let of_extensions = &defined(true) - &defined(false);
    let owners = owners(sources);

    let mut found = Vec::new();
    for source in sources.iter().filter(|source| source.is_base()) {
        let mut names = source.imports();
        names.retain(|name| owners.get(name) == Some(&"ext"));

        let mut is_in_braces = false;
        for (at, name) in source.tokens.iter().enumerate().skip(4) {
            let before = [4, 3, 2, 1].map(|back| source.token(at - back));
            is_in_braces = name != "}" && (is_in_braces || before[1..] == ["ext", "::", "{"]);

            let is_leak = match before {
                _ if name.starts_with("ext_") || name == "{" || name == "," => false,
                ["ext", ":", "ext", "::"] | ["Ext", "(", "ext", "::"] => false,
                [.., "ext", "::" | "."] => true,
                [.., "." | "::"] if source.token(at + 1) == "(" => {
                    of_extensions.contains(&**name) && !STANDARD.contains(&&**name)
                }
                _ => is_in_braces,
            };
            names.extend(is_leak.then_some(&**name));
        }
        found.extend(
            names
                .iter()
                .map(|name| format!("{} names {name}", source.path.display())),
        );
    }
    found
}

#[test]
fn a_module_imports_only_lower_layers() {
    assert_eq!(upward_imports(&sources()), [""; 0]);
}

#[test]
fn base_code_reaches_extensions_only_through_hooks() {
    assert_eq!(leaks(&sources()), [""; 0]);
}

#[test]
fn each_kind_of_violation_is_found() {
    let code =
        "use crate::{Frame, access}; use crate::node::Node; use super::ext::{ext_state, Wait};
        struct Planted { ext: ext::State, other: ext::Plan }
        fn planted(&mut self) { self.ext_is_paused(conn); self.ext.feeds; self.check_all(cx); }\n";
    let mut sources = sources();
    sources.push(Source::new("session/planted.rs", code));

    assert_eq!(upward_imports(&sources), ["session/planted imports node"]);
    let expected = ["access", "Wait", "Plan", "feeds", "check_all"]
        .map(|name| format!("session/planted names {name}"));
    assert_eq!(leaks(&sources), expected);
}
