//! A property test: edits of all sizes, deletions, backlogs, restarts and a late replica.

use black_box::Random;

use super::*;
use crate::archive::replicas::wait_for_comparison;

black_box::shared!(every_reader_has_the_latest_version_and_nothing_deleted_or_hidden);

/// Without the variable `TEST_PART`, only the first seed runs.
const SEEDS: u64 = 4;
const STEPS: usize = 70;

/// A message as its author has written it. Each version is a unique word, with its id.
struct Message {
    author: &'static str,
    versions: Vec<(String, String)>,
    /// The edits of the other member, which are ordinary messages.
    forged: Vec<String>,
    is_hidden: bool,
    is_deleted: bool,
}

struct Model {
    random: Random,
    messages: Vec<Message>,
    /// The thousands are the seed, so that a failure names it.
    words: u64,
}

impl Model {
    fn pick(&mut self, count: usize) -> usize {
        self.random.below(count as u64) as usize
    }

    /// Publishes a new word, and returns it with its id.
    fn write(&mut self, server: &Server, key: &str, original: Option<&str>) -> (String, String) {
        self.words += 1;
        let word = format!("word{}w", self.words);
        let padding = "x".repeat([0, 0, 5000, 100_000][self.pick(4)]);
        let marker = original.map_or_else(String::new, |id| format!(" (corrects {id})"));
        let id = post(server, key, "family", format!("{word} {padding}.{marker}"));
        (word, id)
    }

    fn step(&mut self, server: &Server) {
        let index = self.pick(self.messages.len() + 1);
        let Some(message) = self.messages.get(index) else {
            let author = [ALICE, BOB][self.pick(2)];
            let versions = vec![self.write(server, author, None)];
            return self.messages.push(Message {
                author,
                versions,
                forged: Vec::new(),
                is_hidden: false,
                is_deleted: false,
            });
        };
        let (author, first) = (message.author, message.versions[0].1.clone());
        let other = if author == ALICE { BOB } else { ALICE };
        let version = self.pick(message.versions.len());
        let id = self.messages[index].versions[version].1.clone();

        match self.pick(10) {
            0..5 => {
                let version = self.write(server, author, Some(&first));
                self.messages[index].versions.push(version);
            }
            5 => {
                let (word, _) = self.write(server, other, Some(&first));
                self.messages[index].forged.push(word);
            }
            6 if !self.messages[index].is_deleted => assert_eq!(delete(server, other, &id), 403),
            7 => {
                assert_eq!(delete(server, [author, ADMIN][self.pick(2)], &id), 204);
                self.messages[index].is_deleted = true;
            }
            _ => fill(server),
        }
    }

    fn check(&self, server: &Server, key: &str) {
        let lines = pages(server, key, "family", "current&last=7");
        let replay = ask(server, key, "GET family/messages?last=1000");
        let everything = format!("{}{}", json!(lines), replay.text());

        for message in &self.messages {
            let is_withheld = message.is_deleted || message.is_hidden && key == GUEST;
            for (word, _) in &message.versions {
                assert_eq!(everything.contains(word), !is_withheld, "{word}");
                assert_eq!(replay.text().contains(word), !is_withheld, "{word}");
            }
            for word in message.forged.iter().filter(|_| key != GUEST) {
                assert!(everything.contains(word), "{word} was deleted");
            }

            let (latest, _) = message.versions.last().unwrap();
            for (_, id) in message.versions.iter().filter(|_| !is_withheld) {
                let line = lines.iter().find(|line| line["id"] == **id).unwrap();
                let current = line["edits"].as_array().and_then(|edits| edits.last());
                assert_eq!(words(&[current.unwrap_or(line).clone()]), [latest.as_str()]);
            }
        }
    }
}

/// V11.2, V11.3, V11.4
fn every_reader_has_the_latest_version_and_nothing_deleted_or_hidden(binary: &Binary) {
    let seeds = std::env::var_os("TEST_PART").map_or(1, |_| SEEDS);
    for seed in 1..=seeds {
        let mut model = Model {
            random: Random(seed),
            messages: Vec::new(),
            words: 1000 * seed,
        };
        let [site, other_site] = [binary; 2].map(Site::new);
        let start_root = || site.launch(OPTIONS).below(&[]).start();
        let start_replica = |root: &Server| {
            let launch = other_site.launch(OPTIONS).line("--replica");
            let replica = launch.below(&[root]).start();
            wait_for_comparison(&other_site, &replica);
            replica
        };

        // The replica has the first part, and misses the edits and deletions of the second.
        let root = start_root();
        fill(&root);
        (0..STEPS / 3).for_each(|_| model.step(&root));
        start_replica(&root).stop().assert_code(0);
        restart_for_guest(&site, root, OPTIONS)
            .stop()
            .assert_code(0);
        for message in &mut model.messages {
            message.is_hidden = true;
        }
        let root = start_root();
        (0..STEPS).for_each(|_| model.step(&root));
        model.check(&root, ALICE);
        model.check(&root, GUEST);

        let replica = start_replica(&root);
        model.check(&replica, ALICE);
        model.check(&root, ALICE);
        replica.stop().assert_code(0);
        root.stop().assert_code(0);
        let deleted = model.messages.iter().filter(|message| message.is_deleted);
        for (word, _) in deleted.flat_map(|message| &message.versions) {
            for site in [&site, &other_site] {
                assert!(!is_on_disk(site.folder.path(), word), "{word}");
            }
        }
    }
}
