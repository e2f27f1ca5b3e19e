//! `mles status`

use std::path::Path;
use std::process::ExitCode;

use jiff::Timestamp;
use mles_server::base::terminal::{one_line, say};
use mles_server::operate::control::{
    ArchiveStatus, BackupStatus, CertificateStatus, Client, ComparisonStatus, HistoryStatus,
    Location, Status,
};
use serde_json::json;

use super::output::{counted, describe, duration, json, print, size};

pub(crate) fn run(location: &Location, is_json: bool) -> Result<ExitCode, String> {
    let status = match Client::find(location).and_then(|server| server.status()) {
        Ok(status) => status,
        Err(why) if is_json => {
            let problem = json!({"code": "no_server", "severity": "error", "text": why});
            print([json(&json!({"state": "error", "problems": [problem]}))])?;
            return Ok(ExitCode::from(2));
        }
        Err(why) => {
            say(&format!("error: {why}"));
            return Ok(ExitCode::from(2));
        }
    };
    match is_json {
        true => print([json(&status)])?,
        false => print(lines(&status).iter().map(|line| one_line(line)))?,
    };
    Ok(ExitCode::from(match &*status.state {
        "ok" => 0,
        "warning" => 1,
        _ => 2,
    }))
}

fn lines(status: &Status) -> Vec<String> {
    let Status { version, pid, .. } = status;
    let (uptime, addresses) = (duration(status.uptime_seconds), status.listen.join(" and "));
    let file = status
        .config
        .as_ref()
        .map(|it| format!(", settings in {it}"));
    let file = file.unwrap_or_default();
    let mut lines = vec![verdict(status)];
    let problems = status.problems.iter();
    lines.extend(problems.map(|problem| format!("{}: {}", problem.severity, problem.text)));
    lines.push(String::new());
    lines.push(format!(
        "mles {version}, process {pid}, up {uptime}, listening on {addresses}{file}"
    ));

    let mut add = |label: &str, text: String| lines.push(format!("{label:12} {text}"));
    add("Sessions", sessions(status));
    add("History", history(&status.history));
    if let Some(figures) = &status.archive {
        add("Archive", archive(figures));
        for (label, text) in figures.copies.iter().flat_map(super::copies::lines) {
            add(label, text);
        }
        figures
            .peers
            .iter()
            .for_each(|peer| add("Comparison", comparison(peer)));
    }
    for copy in &status.settings_copies {
        let state = match &*copy.state {
            "current" => "has the current settings and keys",
            "push_pending" => "has the current settings and keys, but not the latest push data",
            "missing" => "has no copy of the settings and keys",
            _ => "may not have the current settings and keys",
        };
        add("Settings", format!("the replica {} {state}", copy.replica));
    }
    if let Some(state) = &status.backup {
        add("Backup", backup(state));
    }
    let keys = match &status.keys {
        Some(keys) => format!("{} valid, {} expired or revoked", keys.valid, keys.expired),
        None if status.is_invited_replica => "managed on the main server".to_owned(),
        None => "no key file".to_owned(),
    };
    add(
        "Keys",
        format!("{keys}; default send rate {}", status.send_rate),
    );
    for it in &status.certificates {
        add("Certificate", certificate(it));
    }
    if let Some(peers) = &status.peers {
        let upstream = if peers.has_upstream { "one" } else { "none" };
        add(
            "Peers",
            format!(
                "{}, {upstream} of them upstream",
                counted(peers.links, "link")
            ),
        );
    }
    if let Some(push) = &status.push {
        let failures = match push.failures {
            0 => "no failures".to_owned(),
            count => counted(count, "failure"),
        };
        add(
            "Push",
            format!(
                "{}, {failures}",
                counted(push.subscriptions, "subscription")
            ),
        );
    }
    for it in &status.blocks {
        add(
            "Blocked",
            format!(
                "{}, for {}",
                describe(&it.filter),
                duration(it.remaining_seconds)
            ),
        );
    }
    add("Problems", problem_channel(status));
    lines
}

fn verdict(status: &Status) -> String {
    let count = |severity: &str| {
        let problems = status.problems.iter();
        let count = problems
            .filter(|problem| problem.severity == severity)
            .count();
        (count > 0).then(|| counted(count as u64, severity))
    };
    match Vec::from_iter(["error", "warning"].into_iter().filter_map(count))[..] {
        [] => "The server is running, and has no problems.".to_owned(),
        ref counts => format!("The server has {}.", counts.join(" and ")),
    }
}

fn problem_channel(status: &Status) -> String {
    match (&status.problem_channel, &status.server_tag) {
        (Some(channel), Some(tag)) if status.peers.is_some() => {
            format!("are published on the channel '{channel}', as those of server {tag}")
        }
        (Some(channel), _) => format!("are published on the channel '{channel}'"),
        (None, _) if status.is_invited_replica => "appear only here".to_owned(),
        (None, _) => "appear only here; to get them on your phone, add the setting problem-channel"
            .to_owned(),
    }
}

fn sessions(status: &Status) -> String {
    let channels = counted(status.channels, "channel");
    let mut text = format!(
        "{} of {}, on {channels}",
        status.sessions, status.max_sessions
    );
    text.extend(
        status
            .memory_bytes
            .map(|it| format!("; memory {}", size(it))),
    );
    text.extend(
        status
            .memory_limit_bytes
            .map(|it| format!(" of {}", size(it))),
    );
    text
}

fn history(history: &HistoryStatus) -> String {
    let mut text = format!(
        "{} of {} in memory",
        size(history.bytes),
        size(history.limit_bytes)
    );
    text += &match (&history.file, history.file_bytes) {
        (Some(file), Some(bytes @ 1..)) => format!(", {} in {file}", size(bytes)),
        // The server measures only a file that it has open.
        (Some(file), _) => format!(", history file {file}"),
        (None, _) => ", no history file".to_owned(),
    };
    text.extend(
        history
            .disk_free_bytes
            .map(|it| format!(", {} free", size(it))),
    );
    if let Some(free) = history.files_disk_free_bytes {
        text += &format!(", {} free on the disk of photos and files", size(free));
    }
    text
}

fn archive(archive: &ArchiveStatus) -> String {
    let mut text = format!("{} of {}", size(archive.bytes), size(archive.limit_bytes));
    if let Some(oldest) = &archive.oldest {
        text += &format!(", oldest message from {oldest:.10}");
    }
    text += &match archive.holes {
        0 => ", no messages missing".to_owned(),
        holes => format!(", messages missing in {}", counted(holes, "place")),
    };
    if archive.missing_payloads > 0 {
        text += &format!(", {}", counted(archive.missing_payloads, "missing file"));
    }
    text
}

fn backup(backup: &BackupStatus) -> String {
    let Some((age, folder)) = age(backup.last_good.as_deref()).zip(backup.folder.as_ref()) else {
        return match &backup.daily {
            Some(directory) => format!("no good one yet; daily in {directory}"),
            None => {
                "none; run 'mles backup DIR', or add the setting backup for a daily one".to_owned()
            }
        };
    };
    let disk = if backup.is_missing {
        ", but the server can't find it there now"
    } else if backup.is_temporary {
        ", on a temporary file system"
    } else if backup.shares_disk {
        ", on the server's own disk"
    } else {
        ""
    };
    let schedule = match &backup.daily {
        Some(directory) if Path::new(folder).starts_with(directory) => "daily".to_owned(),
        Some(directory) => format!("daily in {directory}"),
        None => "no daily backup".to_owned(),
    };
    format!("{age} ago in {folder}{disk}; {schedule}")
}

fn age(time: Option<&str>) -> Option<String> {
    let seconds = Timestamp::now().as_second() - time?.parse::<Timestamp>().ok()?.as_second();
    Some(duration(u64::try_from(seconds).unwrap_or(0)))
}

fn comparison(peer: &ComparisonStatus) -> String {
    let state = match (age(peer.compared.as_deref()), peer.is_running) {
        (Some(age), false) => format!("finished {age} ago"),
        (Some(age), true) => format!("running, last finished {age} ago"),
        (None, true) => "running".to_owned(),
        (None, false) => "not finished yet".to_owned(),
    };
    let mut text = format!("with {}: {state}", peer.address);
    // A new link also returns lost messages, which this number omits.
    if peer.copied > 0 {
        text += &format!(
            ", {} copied by comparisons",
            counted(peer.copied, "message")
        );
    }
    text
}

fn certificate(CertificateStatus { name, expires, .. }: &CertificateStatus) -> String {
    let end = expires.parse::<Timestamp>().unwrap_or_default();
    match u64::try_from(end.as_second() - Timestamp::now().as_second()) {
        Ok(seconds) => format!("{name}, expires in {}", duration(seconds)),
        Err(_) => format!("{name}, has expired"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comparison_does_not_claim_that_nothing_came() {
        let mut peer = ComparisonStatus::default();
        assert!(!comparison(&peer).contains("copied"));
        peer.copied = 2;
        assert!(comparison(&peer).contains("2 messages copied"));
    }

    #[test]
    fn a_file_that_is_not_open_is_not_called_empty() {
        let status = HistoryStatus {
            file: Some("history.db".to_owned()),
            file_bytes: Some(0),
            ..HistoryStatus::default()
        };
        assert!(!history(&status).contains(" in history.db"));
    }
}
