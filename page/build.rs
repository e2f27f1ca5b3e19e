//! Lists the files of the chat page, so that a new file in `page/` is served without further changes.

use std::error::Error;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=.");
    let mut names = Vec::new();
    collect("", &mut names).map_err(|error| format!("can't list the page's files: {error}"))?;
    names.sort_unstable();
    let output = PathBuf::from(env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    let mut code = String::from("&[\n");
    for name in names {
        let is_safe = |byte: u8| byte.is_ascii_alphanumeric() || b"-_./".contains(&byte);
        if !name.bytes().all(is_safe) {
            let advice = "use only ASCII letters, digits, '-', '_' and '.' in its name";
            return Err(format!("can't serve page/{name}: {advice}").into());
        }
        // The top folder has the libraries, which people download with their documentation.
        let mut content = fs::read(&name)?;
        if name.contains('/') && name.ends_with(".js") {
            content = without_jsdoc(str::from_utf8(&content)?).into_bytes();
        }
        let copy = name.replace('/', "+");
        fs::write(output.join(&copy), content)?;
        writeln!(code, r#"    ("{name}", include_bytes!("{copy}")),"#)?;
    }
    code.push_str("]\n");
    Ok(fs::write(output.join("page_files.rs"), code)?)
}

/// Empties the lines that contain only JSDoc. All code keeps its line number.
fn without_jsdoc(module: &str) -> String {
    let mut is_inside = false;
    let mut result = String::new();
    for line in module.lines() {
        let is_comment = is_inside || line.trim_start().starts_with("/**");
        let after_comment = line.split_once("*/").map(|(_, after)| after);
        if !is_comment || after_comment.is_some_and(|after| !after.is_empty()) {
            result.push_str(line);
        }
        result.push('\n');
        is_inside = is_comment && after_comment.is_none();
    }
    result
}

/// Adds the served files below `folder`, which is empty or ends with a slash.
fn collect(folder: &str, names: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(Path::new(".").join(folder))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || name == "testing" || name == "node_modules" {
            continue;
        }
        if entry.file_type()?.is_dir() {
            collect(&format!("{folder}{name}/"), names)?;
        } else if is_served(&name) {
            names.push(format!("{folder}{name}"));
        }
    }
    Ok(())
}

/// Tests, their helpers and files for developers are not served.
fn is_served(name: &str) -> bool {
    match name.rsplit_once('.') {
        Some((stem, "js")) => {
            !(stem.ends_with(".test") || stem == "testing" || stem.ends_with("-testing"))
        }
        Some((_, "css" | "png" | "svg")) => true,
        Some(_) | None => name == "manifest.json",
    }
}
