//! Finds the backup that the operator means.

use std::path::{Path, PathBuf};

use jiff::Timestamp;
use mles_server::backup::folder::{HISTORY, MANIFEST, Manifest, PARTIAL, REMOVED};
use mles_server::backup::{folder, medium};
use mles_server::replicas::bundle::at;
use mles_server::replicas::lineage::Lineage;

use super::source::TARBALL;
use super::{Choice, Stop};

/// Two right clocks differ by less than this, in seconds.
const CLOCK_TOLERANCE: i64 = 3600;

struct Candidate {
    path: PathBuf,
    time: i64,
    /// `None` if the backup is packed into a file, damaged, or of a newer format.
    manifest: Option<Manifest>,
}

/// The folder of the backup at this path, or of the newest backup in this directory.
pub(crate) fn find(path: &Path) -> Result<PathBuf, Stop> {
    if is_unfinished(path) {
        return Err(at(path)("this backup is incomplete: choose another one").into());
    }
    if is_packed(path) {
        return Err(at(path)("this is a file: unpack it, and give the folder").into());
    }
    let entries = medium::list(path).map_err(at(path))?;
    let mut candidates = Vec::from_iter(entries.into_iter().filter_map(Candidate::read));

    // An archive or a checksum may lie beside its folder.
    let unpacked = candidates.iter().filter(|backup| backup.manifest.is_some());
    let unpacked = Vec::from_iter(unpacked.map(|backup| backup.time));
    candidates.retain(|backup| backup.manifest.is_some() || !unpacked.contains(&backup.time));

    if !candidates.is_empty() && !medium::exists(&path.join(MANIFEST)) {
        return choose(&candidates, Timestamp::now().as_second());
    }
    if [MANIFEST, TARBALL, HISTORY]
        .iter()
        .any(|name| medium::exists(&path.join(name)))
    {
        return Ok(path.to_owned());
    }
    Err(at(path)("it contains no backup: give a folder that mles backup has made").into())
}

fn choose(candidates: &[Candidate], now: i64) -> Result<PathBuf, Stop> {
    let has_right_dates = candidates.iter().all(|one| {
        let contradicts =
            |other: &Candidate| one.time < other.time && one.descends_from(other) == Some(true);
        one.time <= now + CLOCK_TOLERANCE && !candidates.iter().any(contradicts)
    });
    let follows = |one: &Candidate, other: &Candidate| {
        one.descends_from(other)
            .unwrap_or(has_right_dates && one.time > other.time)
    };
    let is_newest = |one: &&Candidate| !candidates.iter().any(|other| follows(other, one));
    let mut plausible = Vec::from_iter(candidates.iter().filter(is_newest));
    plausible.dedup_by(|one, other| one.is_copy_of(other));

    let mut why = "it is not certain which backup is the newest, because they come from several machines, or a clock was wrong";
    if let [newest] = plausible[..] {
        let better = candidates
            .iter()
            .rfind(|other| other.is_better_than(newest));
        if better.is_none() && !is_packed(&newest.path) {
            return Ok(newest.path.clone());
        }
        plausible.extend(better);
        why = "the newest backup is packed or incomplete, or has far fewer messages than an older one";
    }
    let names = Vec::from_iter(
        plausible
            .iter()
            .map(|backup| format!("'{}'", backup.path.display())),
    );
    Err(Stop {
        why: format!("{why}: choose {}", names.join(" or ")),
        choices: plausible.into_iter().map(Candidate::choice).collect(),
    })
}

impl Candidate {
    fn read(mut path: PathBuf) -> Option<Self> {
        if is_unfinished(&path) {
            return None;
        }
        let named_time = folder::time_in_name(&path);
        // Some programs unpack a folder into another folder of the same name.
        let inner = path.join(path.file_name()?);
        if Manifest::read(&inner).is_ok() {
            path = inner;
        }
        let manifest = Manifest::read(&path).ok();
        let time = named_time.or(manifest.as_ref().map(|manifest| manifest.time))?;
        Some(Self {
            path,
            time,
            manifest,
        })
    }

    fn lineage(&self) -> Option<&Lineage> {
        Some(&self.manifest.as_ref()?.lineage).filter(|lineage| !lineage.is_empty())
    }

    /// `None` if only the dates can tell.
    fn descends_from(&self, other: &Self) -> Option<bool> {
        let (own, other) = self.lineage().zip(other.lineage())?;
        Some(own != other && own.includes(other))
    }

    fn is_copy_of(&self, other: &Self) -> bool {
        let manifests = self.manifest.as_ref().zip(other.manifest.as_ref());
        manifests.is_some_and(|(own, other)| own.files == other.files)
    }

    /// A server that has lost its data goes on making backups.
    fn is_better_than(&self, newest: &Self) -> bool {
        match (&self.manifest, &newest.manifest) {
            (Some(own), Some(newest)) => {
                own.messages / 2 > newest.messages || own.damage.len() < newest.damage.len()
            }
            (own, _) => own.is_some() && is_packed(&newest.path),
        }
    }

    fn choice(&self) -> Choice {
        let time = Timestamp::from_second(self.time).unwrap_or_default();
        let mut path = self.path.clone();
        let detail = match &self.manifest {
            Some(manifest) if manifest.damage.is_empty() => {
                format!("with {} messages", manifest.messages)
            }
            Some(manifest) => format!("which is incomplete, with {} messages", manifest.messages),
            None if is_packed(&path) => {
                path = path.with_extension("").with_extension("");
                "after you have unpacked it".to_owned()
            }
            None => "whose manifest is unreadable".to_owned(),
        };
        Choice {
            purpose: format!("To restore the backup of {time}, {detail}"),
            backup: Some(path),
            option: None,
        }
    }
}

fn is_unfinished(path: &Path) -> bool {
    path.extension()
        .is_some_and(|end| end == PARTIAL || end == REMOVED)
}

fn is_packed(path: &Path) -> bool {
    medium::open(path)
        .and_then(|file| file.metadata())
        .is_ok_and(|file| file.is_file())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const DAY: i64 = 86_400;

    /// The indexes of the chosen or offered backups, which have these days and lineages, on day 20.
    fn offered(backups: &[(i64, Value)]) -> String {
        let candidates = backups.iter().enumerate().map(|(index, (day, lineage))| {
            let manifest = json!({
                "format": 1, "time": 0, "files": {"history.db": index.to_string()}, "named": {},
                "damage": [], "messages": 1, "has_unknown_loss": false, "lineage": lineage,
            });
            Candidate {
                path: index.to_string().into(),
                time: day * DAY,
                manifest: Some(serde_json::from_value(manifest).unwrap()),
            }
        });
        let paths = match choose(&Vec::from_iter(candidates), 20 * DAY) {
            Ok(path) => vec![path],
            Err(stop) => stop
                .choices
                .into_iter()
                .flat_map(|choice| choice.backup)
                .collect(),
        };
        paths.iter().map(|path| path.to_str().unwrap()).collect()
    }

    #[test]
    fn the_lineage_decides_whatever_the_clock_says() {
        assert_eq!(
            offered(&[
                (0, json!({"a": 2, "b": 1})),
                (9, json!({"a": 2})),
                (50, json!({"a": 1}))
            ]),
            "0"
        );
    }

    #[test]
    fn a_rehearsal_does_not_hide_the_backups_of_the_real_server() {
        assert_eq!(
            offered(&[
                (1, json!({"a": 1})),
                (2, json!({"a": 2})),
                (3, json!({"a": 1, "b": 9}))
            ]),
            "12"
        );
    }

    #[test]
    fn dates_order_older_formats_unless_a_date_is_wrong() {
        assert_eq!(
            offered(&[(1, json!({})), (2, json!({"a": 1})), (3, json!({}))]),
            "2"
        );
        assert_eq!(offered(&[(2, json!({"a": 1})), (50, json!({}))]), "01");
        assert_eq!(
            offered(&[(0, json!({"a": 2})), (2, json!({"a": 1})), (3, json!({}))]),
            "02"
        );
    }
}
