//! Deletes messages during the run, and reads all archives at its end.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use black_box::{Random, Response, Server};
use serde_json::Value;

use crate::cluster::{ARCHIVE, Cluster, MODERATOR_KEY};

/// For the last messages to reach the archive.
const PATIENCE: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(crate) struct Moderator {
    /// The texts of the messages whose deletion a server has confirmed.
    pub(crate) deleted: BTreeSet<String>,
}

/// What the pages of all channels contain, as a sum.
#[derive(Debug, Default)]
pub(crate) struct Archives {
    pub(crate) messages: usize,
    pub(crate) missing: usize,
    pub(crate) revived: usize,
    /// Messages that two servers have accepted, because the first one was killed before its receipt arrived.
    pub(crate) copies: usize,
    /// Copies that a reader cannot recognize by their `sent`.
    pub(crate) disguised: usize,
    pub(crate) gaps: usize,
    /// Channels and servers whose pages differ from those of the archive server.
    pub(crate) different: usize,
}

impl Moderator {
    /// Deletes a message on each of ten channels.
    pub(crate) fn delete_some(&mut self, cluster: &Cluster, channels: usize, random: &mut Random) {
        for _ in 0..10 {
            let channel = random.below(channels as u64) as usize;
            let server = cluster.server(random.below(ARCHIVE as u64) as usize);
            let lines = pages(server, channel);
            // A message that is still on its way may be accepted by a second server, which the deletion can't know.
            let older = &lines[..lines.len().saturating_sub(12)];
            let Some(line) = older.get(random.below(older.len() as u64 + 1) as usize) else {
                continue;
            };
            let path = format!("c{channel}/messages/{}", text(line, "id"));
            let delete = || request(server, "DELETE", &path).status;
            black_box::wait_until("the deletion is stored", delete, |status| *status == 204);
            self.deleted.insert(text(line, "payload"));
        }
    }

    /// `sent` has the texts of each channel.
    pub(crate) fn check(&self, cluster: &Cluster, sent: &[BTreeSet<String>]) -> Archives {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let sum = self.read_all(cluster, sent);
            if sum.missing + sum.revived + sum.different == 0 || Instant::now() > deadline {
                return sum;
            }
        }
    }

    fn read_all(&self, cluster: &Cluster, sent: &[BTreeSet<String>]) -> Archives {
        let mut sum = Archives::default();
        for (channel, sent) in sent.iter().enumerate() {
            let lines = pages(cluster.server(ARCHIVE), channel);
            let texts = BTreeSet::from_iter(lines.iter().map(|it| text(it, "payload")));
            let is_missing = |it: &&String| !texts.contains(*it) && !self.deleted.contains(*it);
            sum.messages += texts.len();
            sum.missing += sent.iter().filter(is_missing).count();
            sum.revived += texts.intersection(&self.deleted).count();
            sum.copies += lines.len() - texts.len();
            let numbers = BTreeSet::from_iter(lines.iter().map(|line| line["sent"].as_str()));
            sum.disguised += numbers.len().abs_diff(texts.len());
            sum.gaps += lines.iter().filter(|it| it["gap"] == true).count();
            let others = (0..ARCHIVE).map(|number| pages(cluster.server(number), channel));
            sum.different += others.filter(|it| *it != lines).count();
        }
        sum
    }
}

/// All messages of a channel, oldest first.
fn pages(server: &Server, channel: usize) -> Vec<Value> {
    let (mut all, mut before) = (Vec::new(), Some("now".to_owned()));
    while let Some(position) = before {
        let path = format!("c{channel}/messages?before={position}&last=200");
        let response = request(server, "GET", &path);
        assert_eq!(response.status, 200, "{}", response.text());
        let lines = response.text().lines();
        let mut page: Vec<Value> = lines.map(|it| serde_json::from_str(it).unwrap()).collect();
        before = page.pop().unwrap()["next"].as_str().map(str::to_owned);
        all.splice(..0, page);
    }
    all
}

fn request(server: &Server, method: &str, path: &str) -> Response {
    server.request(format!(
        "{method} /mles/{path} HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer {MODERATOR_KEY}\r\n\r\n"
    ))
}

fn text(line: &Value, field: &str) -> String {
    line[field].as_str().unwrap().to_owned()
}
