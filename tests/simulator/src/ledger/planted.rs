//! Measures the ledger: plants faults in the records of a run that has passed, and counts how many the checks find.

use std::collections::BTreeMap;

use fastrand::Rng;

use super::{Delivery, Gap, Ledger};
use crate::coverage::Coverage;
use crate::plan::{Kind, Time};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    /// A message is missing, and no notice covers it.
    Loss,
    /// A message arrives again at the end, and no notice precedes the repeat.
    Repeat,
    /// A reader without any notice gets one, in a run without faults.
    NeedlessNotice,
}

/// The number of planted faults, and of those that were found.
#[derive(Default)]
pub(crate) struct Findings(BTreeMap<(Fault, Kind), [u64; 2]>);

impl Findings {
    pub(crate) fn add(&mut self, run: Self) {
        for (key, [planted, found]) in run.0 {
            let sums = self.0.entry(key).or_default();
            *sums = [sums[0] + planted, sums[1] + found];
        }
    }

    /// Each fault and kind of reader, with the number of planted faults and the percentage that was found.
    pub(crate) fn shares(&self) -> impl Iterator<Item = (Fault, Kind, u64, f64)> {
        self.0.iter().map(|(&(fault, kind), &[planted, found])| {
            (fault, kind, planted, 100.0 * found as f64 / planted as f64)
        })
    }
}

impl Ledger<'_> {
    pub(crate) fn plant_faults(&mut self) -> Findings {
        let (mut findings, mut rng) = (Findings::default(), Rng::with_seed(self.setup.seed));
        for index in 0..self.readers.len() {
            let reader = self.readers[index].clone();
            if reader.deliveries.is_empty() || reader.setup.kind == Kind::SendOnly {
                continue;
            }
            for fault in [Fault::Loss, Fault::Repeat, Fault::NeedlessNotice] {
                let place = rng.u64(..reader.deliveries.len() as u64) as usize;
                if self.plant(fault, index, place) {
                    let verdict = self.check_reader(&self.readers[index], &mut Coverage::default());
                    let is_found = verdict.and_then(|()| self.check_agreement()).is_err();
                    let [planted, found] =
                        findings.0.entry((fault, reader.setup.kind)).or_default();
                    *planted += 1;

                    *found += u64::from(is_found);
                }
                self.readers[index] = reader.clone();
            }
        }
        findings
    }

    /// Returns whether the change counts as such a fault.
    fn plant(&mut self, fault: Fault, index: usize, place: usize) -> bool {
        let is_calm = self.is_calm_until(Time::MAX);
        let reader = &mut self.readers[index];
        let delivery = reader.deliveries[place];
        match fault {
            Fault::Loss => {
                reader.deliveries.remove(place);
                for gap in reader.gaps.iter_mut().filter(|gap| gap.place > place) {
                    gap.place -= 1;
                }
                let (reader, message) = (&self.readers[index], &self.messages[delivery.message]);
                // An export and the pages can also show messages that their retention does not keep.
                let keep = self.setup.servers[delivery.server].keep[message.channel];
                let is_optional = reader.setup.kind == Kind::Export
                    && matches!(keep, "" | "latest")
                    || reader.setup.kind == Kind::Pages
                        && keep == "latest"
                        && place < reader.deliveries.len();
                !is_optional
                    && !reader.starts_after(&message.copies[0])
                    && !reader.got().contains(&delivery.message)
                    && !self.has_notice(reader, message)
            }
            Fault::Repeat => {
                let last = reader.deliveries[reader.deliveries.len() - 1];
                reader.deliveries.push(Delivery {
                    message: delivery.message,
                    id: delivery.id,
                    position: delivery.position,
                    date: delivery.date,
                    ..last
                });
                reader.gaps.iter().all(|gap| gap.place <= place)
            }
            Fault::NeedlessNotice => {
                reader.gaps.push(Gap {
                    at: delivery.at,
                    place,
                    after: None,
                });
                is_calm
                    && reader.gaps.len() == 1
                    && !reader.has_moved
                    && reader.setup.kind != Kind::Export
            }
        }
    }
}
