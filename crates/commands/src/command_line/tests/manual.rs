//! The man pages and shell completions in `packaging/manual/` are made from the command line.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use clap_complete::Shell;
use clap_mangen::Man;

use crate::command_line::command;

/// Compares the folder with the command line, or writes it.
#[test]
fn pages_are_what_the_command_line_makes() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../packaging/manual");
    let expected = files();
    if std::env::var_os("WRITE_PAGES").is_some() {
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir(&folder).unwrap();
        for (name, text) in &expected {
            fs::write(folder.join(name), text).unwrap();
        }
    }
    let found = fs::read_dir(&folder).unwrap().map(|file| {
        let file = file.unwrap();
        let name = file.file_name().into_string().unwrap();
        (name, fs::read(file.path()).unwrap())
    });
    assert!(
        BTreeMap::from_iter(found) == expected,
        "packaging/manual differs from the command line: run WRITE_PAGES=1 cargo test -p mles-commands pages"
    );
}

/// By name.
fn files() -> BTreeMap<String, Vec<u8>> {
    let mut files = BTreeMap::<_, Vec<u8>>::new();
    let mut program = command().disable_help_subcommand(true);
    program.build();
    for command in program.get_subcommands().chain([&program]) {
        let page = Man::new(command.clone());
        let file = files.entry(page.get_filename()).or_default();
        page.render(file).unwrap();
    }
    let main = files.get_mut("mles.1").unwrap();
    main.extend(include_bytes!("mles.1"));
    for (shell, name) in [
        (Shell::Bash, "mles.bash"),
        (Shell::Zsh, "_mles"),
        (Shell::Fish, "mles.fish"),
    ] {
        let file = files.entry(name.to_owned()).or_default();
        clap_complete::generate(shell, &mut command(), "mles", file);
    }
    files
}
