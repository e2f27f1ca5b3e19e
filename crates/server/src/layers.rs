//! The features know nothing of the commands.

use std::path::{Path, PathBuf};

/// The program's command line lists the commands. The other two files re-export items.
const MAY_IMPORT_COMMANDS: [&str; 3] = ["config/cli.rs", "config.rs", "internal.rs"];

fn sources(path: &Path) -> Vec<PathBuf> {
    match path.read_dir() {
        Ok(folder) => Vec::from_iter(folder.flat_map(|entry| sources(&entry.unwrap().path()))),
        Err(_) if path.extension() == Some("rs".as_ref()) => vec![path.to_owned()],
        Err(_) => Vec::new(),
    }
}

fn imports_commands(code: &str) -> bool {
    let mut paths = code.split("crate::").skip(1);
    paths.any(|path| {
        let end = if path.starts_with('{') { "};" } else { "::" };
        let head = path.split(end).next().unwrap().split(';').next().unwrap();
        let mut names = head.split([',', '{', '}', ' ', '\n']);
        names.any(|name| name == "cli" || name.starts_with("cli::"))
    })
}

#[test]
fn only_the_entry_and_the_released_forms_import_the_commands() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut importers = sources(&root);
    importers.retain(|path| {
        let is_command = path.starts_with(root.join("cli")) || *path == root.join("cli.rs");
        !is_command && imports_commands(&std::fs::read_to_string(path).unwrap())
    });
    importers.sort();

    let mut expected = MAY_IMPORT_COMMANDS.map(|name| root.join(name));
    expected.sort();
    assert_eq!(importers, expected);
}
