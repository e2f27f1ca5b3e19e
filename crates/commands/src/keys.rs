//! `mles keys`: lists who has access.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::Parser;
use mles_sansio::access::Rule;
use mles_server::base::locked_file::READ_MAX;
use mles_server::base::terminal::say;
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::keys::config::KeySource;
use mles_server::keys::edit::KeyText;
use mles_server::keys::{last_day, patterns, write_from};
use serde::Serialize;

use crate::control::output::{NAME_WIDTH, cell, json, print, table};
use crate::shared::installation::settings_for_keys;
use crate::shared::{Arguments, Failure, arguments, key_file};

/// List who has access.
///
/// The command shows each line of the key file, without its key. The server need not run. To print
/// a link again, run mles invite WHO --show.
#[derive(Parser)]
#[command(name = "mles keys", verbatim_doc_comment)]
pub(super) struct Options {
    /// Print one JSON object per line.
    #[arg(long)]
    json: bool,

    /// The server's configuration file, which names the key file. You can also set MLES_CONFIG.
    /// [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml, unless --keys is given]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    config: Option<OsString>,

    /// Key file, if the configuration does not name one. You can also set MLES_KEYS.
    #[arg(long, value_name = "FILE")]
    keys: Option<OsString>,
}

#[derive(Serialize)]
struct Row<'a> {
    line: usize,
    who: &'a str,
    name: Option<&'a str>,
    has_key: bool,
    permissions: Vec<&'static str>,
    channels: Vec<String>,
    state: &'static str,
    /// The last valid day, in UTC.
    expires: Option<String>,
    from: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    after: Option<u64>,
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let options: Options = arguments::parse(args)?;
    let settings = settings_for_keys(options.config, options.keys, env)?;
    let Some(file) = &settings.keys else {
        return Err(Exit::mistakes(&[key_file::why_missing(&settings).to_owned()]).into());
    };

    let content = file.read(READ_MAX)?;
    let shared_key = settings.key.read().unwrap_or_default();
    let text = KeyText::new(&content, shared_key.as_ref())?;
    let now = key_file::now();
    let rows = text
        .numbered_rules()
        .map(|(line, rule)| row(line, rule, now));
    match options.json {
        true => print(rows.map(|row| json(&row)))?,
        false => {
            let headings = [">LINE", "WHO", "NAME", "PERMISSIONS", "CHANNELS", "STATE"];
            print(table(headings, rows.map(|row| cells(&row)).collect()))?
        }
    };

    if settings.key != KeySource::None {
        say("The server also has a shared key, which gives access to all channels.");
    }
    match key_file::first_error(file, &text) {
        Some(error) => Err(format!("the list omits lines with errors: {error}").into()),
        None => Ok(ExitCode::SUCCESS),
    }
}

fn row(line: usize, rule: &Rule, now: u64) -> Row<'_> {
    let permissions = [
        ("read", rule.rights.may_read()),
        ("write", rule.rights.may_write()),
        ("list", rule.may_list),
        ("moderate", rule.may_moderate),
    ];
    let permissions = permissions.into_iter().filter(|(_, has)| *has);

    Row {
        line,
        who: &rule.who,
        name: rule.name.as_deref(),
        has_key: rule.key.is_some(),
        permissions: permissions.map(|(name, _)| name).collect(),
        channels: rule.channels.iter().map(patterns::write).collect(),
        state: match rule.end {
            Some(0) => "revoked",
            _ if rule.is_expired(now) => "expired",
            Some(_) | None => "valid",
        },
        expires: rule
            .end
            .filter(|end| *end > 0)
            .map(|end| last_day(end).to_string()),
        from: rule.from.map(write_from),
        after: rule.after,
    }
}

fn cells(row: &Row<'_>) -> [String; 6] {
    let mut state = match (row.state, &row.expires) {
        ("valid", Some(day)) => format!("expires {day}"),
        (state, Some(day)) => format!("{state} {day}"),
        (state, None) => state.to_owned(),
    };
    state.extend(row.from.as_ref().map(|from| format!(", reads from {from}")));
    state.extend(
        row.after
            .map(|_| ", reads from its invitation on".to_owned()),
    );
    state.extend((!row.has_key).then_some(", needs no key"));

    [
        row.line.to_string(),
        cell(row.who, 2 * NAME_WIDTH),
        cell(row.name.unwrap_or("-"), NAME_WIDTH),
        row.permissions.join("+"),
        // A shortened list would hide access.
        cell(&row.channels.join(","), usize::MAX),
        state,
    ]
}
