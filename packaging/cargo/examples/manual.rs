//! Writes the man pages of `mles` and its completions for bash, zsh and fish into a folder.

use std::error::Error;
use std::fs::OpenOptions;
use std::io::Write;
use std::path::PathBuf;

use clap_complete::{Shell, generate_to};

fn main() -> Result<(), Box<dyn Error>> {
    let folder = PathBuf::from(std::env::args_os().nth(1).ok_or("usage: manual FOLDER")?);
    std::fs::create_dir_all(&folder)?;
    let command = mles_server::config::command();
    clap_mangen::generate_to(command.clone(), &folder)?;
    let page = OpenOptions::new().append(true).open(folder.join("mles.1"));
    page?.write_all(FILES.as_bytes())?;
    for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
        generate_to(shell, &mut command.clone(), "mles", &folder)?;
    }
    Ok(())
}

/// What the service has, in the language of man pages.
const FILES: &str = r#".SH FILES
.TP
.I /etc/mles/mles.toml
Settings of the service.
.TP
.I /var/lib/mles/
Certificates, history and push subscriptions of the service.
.TP
.I /usr/share/doc/mles/
All settings
.RI ( mles.toml ),
and manuals for operators.
.SH EXAMPLES
.TP
.B mles
Serve this machine alone.
.TP
.B mles --domains example.org --wwwroot /srv/www --redirect
Serve the Internet, with a certificate that the server gets by itself.
.TP
.B mles talk wss://example.org --channel lobby
Join a channel.
"#;
