//! Imports follow the tables of layers in `history.rs` and `history/file.rs`.

use std::fs::read_to_string;
use std::path::Path;

/// The row of the table that lists a module, counted from the top, and the module's offset in that row.
fn position(table: &str, module: &str) -> Option<(usize, usize)> {
    let cells = table.lines().filter_map(|line| line.split('|').nth(1));
    cells
        .enumerate()
        .find_map(|(row, cell)| Some((row, cell.find(&format!("`{module}`"))?)))
}

/// The first segment of a path, or of each path in a group such as `{read, wal}`.
fn first_segments(code: &str) -> Vec<String> {
    let paths = match code.strip_prefix('{') {
        Some(group) => group.split('}').next().unwrap().split(',').collect(),
        None => vec![code],
    };
    let is_in_name = |letter: &char| letter.is_alphanumeric() || *letter == '_';
    paths
        .into_iter()
        .map(str::trim)
        .filter(|path| !path.is_empty())
        .map(|path| path.chars().take_while(is_in_name).collect())
        .collect()
}

/// The modules under `prefix` that a file or a folder names. `depth` is the number of `super`s that lead there.
fn imports(path: &Path, prefix: &str, depth: usize) -> Vec<String> {
    if path.file_stem().unwrap() == "tests" {
        return Vec::new();
    }
    if let Ok(folder) = path.read_dir() {
        return folder
            .flat_map(|entry| imports(&entry.unwrap().path(), prefix, depth + 1))
            .collect();
    }
    if path.extension() != Some("rs".as_ref()) {
        return Vec::new();
    }
    let text = read_to_string(path).unwrap();
    let code = text.split("mod tests {").next().unwrap();
    let code = code.replace(&"super::".repeat(depth), prefix);
    code.split(prefix)
        .skip(1)
        .flat_map(first_segments)
        .collect()
}

/// Checks the modules in a folder. `may_import` gets the positions of the importing and the imported module.
fn check(parent: &str, may_import: impl Fn((usize, usize), (usize, usize)) -> bool) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("src")
        .join(parent);
    let table = read_to_string(folder.with_extension("rs")).unwrap();
    let prefix = format!("crate::{}::", parent.replace('/', "::"));
    for entry in folder.read_dir().unwrap() {
        let path = entry.unwrap().path();
        let module = path.file_stem().unwrap().to_str().unwrap();
        for import in imports(&path, &prefix, 1) {
            let positions = position(&table, module).zip(position(&table, &import));
            assert!(
                import == module || positions.is_some_and(|(own, other)| may_import(own, other)),
                "`{module}` imports `{import}`, which {parent}.rs does not list below it"
            );
        }
    }
}

#[test]
fn a_module_imports_only_from_lower_layers() {
    check("history", |(own_row, _), (other_row, _)| {
        own_row < other_row
    });
}

#[test]
fn a_module_of_the_file_imports_only_from_later_modules() {
    check("history/file", |own, other| own < other);
}
