//! Checks the order of the modules, here and in `crates/commands`.

use std::path::{Path, PathBuf};

fn sources(path: &Path) -> Vec<PathBuf> {
    match path.read_dir() {
        _ if path.file_stem() == Some("tests".as_ref()) => Vec::new(),
        Ok(folder) => Vec::from_iter(folder.flat_map(|entry| sources(&entry.unwrap().path()))),
        Err(_) => Vec::from_iter(
            path.extension()
                .filter(|it| *it == "rs")
                .map(|_| path.into()),
        ),
    }
}

/// The first name of each path from the crate's root, in a file that is `depth` modules deep.
fn imports(text: &str, depth: usize) -> Vec<String> {
    let code = text.split("\nmod tests {").next().unwrap().lines();
    let code = String::from_iter(code.filter(|line| !line.trim_start().starts_with("//")));
    let code = code.replace(&"super::".repeat(depth), "crate::");
    let names = code.split("crate::").skip(1).flat_map(|path| {
        let list = path.strip_prefix('{').and_then(|it| it.split("};").next());
        list.map_or(vec![path], |list| list.split(',').collect())
    });
    let first = |path: &str| {
        path.trim()
            .chars()
            .take_while(|c| c.is_alphanumeric() || *c == '_')
            .collect()
    };
    names
        .map(first)
        .filter(|it: &String| !it.is_empty())
        .collect()
}

/// Each module of a crate, with a name that it imports. `Node` is the core's type, and `echo` replaces it in a test.
fn edges(source: &str) -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(source);
    let mut edges = Vec::new();
    for file in sources(&root) {
        let path = file.strip_prefix(&root).unwrap().with_extension("");
        let module = path.iter().next().unwrap().display().to_string();
        let names = imports(&std::fs::read_to_string(file).unwrap(), path.iter().count());
        edges.extend(names.into_iter().map(|name| (module.clone(), name)));
    }
    edges.retain(|(from, to)| {
        from != to
            && !["Node", "echo"].contains(&&**to)
            && !["lib", "layers", "fuzz"].contains(&&**from)
    });
    assert!(!edges.is_empty());
    edges
}

#[test]
fn a_module_imports_only_those_below_it_in_the_readme() {
    let drawing = include_str!("../README.md").split("```").nth(1).unwrap();
    let order = Vec::from_iter(
        drawing
            .split_whitespace()
            .filter_map(|it| it.strip_suffix('/')),
    );
    for (from, to) in edges("src") {
        let [upper, lower] = [&from, &to].map(|name| order.iter().position(|it| it == name));
        assert!(
            upper.is_some() && upper < lower,
            "{from} imports {to}, against the order in the README"
        );
    }
}

#[test]
fn no_commands_import_each_other_in_a_circle() {
    let mut edges = edges("../commands/src");
    while let Some(at) = edges
        .iter()
        .position(|(_, to)| edges.iter().all(|(from, _)| from != to))
    {
        edges.swap_remove(at);
    }
    assert_eq!(edges, []);
}
