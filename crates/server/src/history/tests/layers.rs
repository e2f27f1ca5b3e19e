//! Imports follow the table of layers in `history.rs`.

use std::fs::read_to_string;
use std::path::Path;

/// The row of the table that lists a module, counted from the top.
fn row_of(module: &str) -> Option<usize> {
    let lines = include_str!("../../history.rs").lines();
    lines
        .filter_map(|line| line.split('|').nth(1))
        .position(|cell| cell.contains(&format!("`{module}`")))
}

/// The modules of `history` that a file or a folder names. `depth` is the number of `super`s that lead there.
fn imports(path: &Path, depth: usize) -> Vec<String> {
    if path.file_stem().unwrap() == "tests" {
        return Vec::new();
    }
    if let Ok(folder) = path.read_dir() {
        return folder
            .flat_map(|entry| imports(&entry.unwrap().path(), depth + 1))
            .collect();
    }
    if path.extension() != Some("rs".as_ref()) {
        return Vec::new();
    }
    let text = read_to_string(path).unwrap();
    let code = text.split("mod tests {").next().unwrap();
    let code = code.replace(&"super::".repeat(depth), "crate::history::");
    let is_in_name = |letter: &char| letter.is_alphanumeric() || *letter == '_';
    let paths = code.split("crate::history::").skip(1);
    paths
        .map(|rest| rest.chars().take_while(is_in_name).collect())
        .collect()
}

#[test]
fn a_module_imports_only_from_lower_layers() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/history");
    for entry in folder.read_dir().unwrap() {
        let path = entry.unwrap().path();
        let module = path.file_stem().unwrap().to_str().unwrap();
        for import in imports(&path, 1) {
            let rows = row_of(module).zip(row_of(&import));
            assert!(
                import == module || rows.is_some_and(|(own, other)| own < other),
                "`{module}` imports `{import}`, which history.rs does not list below it"
            );
        }
    }
}
