//! Property 5.

use super::*;

#[test]
fn linked_archives_are_complete() {
    let from_archives = Cell::new(0);
    let runs = (hosts(&[Kind::Keeps]), steps());
    search::random((100, 3000), runs, |(hosts, steps)| {
        let mut run = Run::new(&hosts, None);
        (0..hosts.len()).for_each(|host| run.step(Step::Post(host)));
        run.settle(2);
        let start = START + run.net.time;
        let earlier_holes = Vec::from_iter(run.stores.iter().map(|it| it.holes.len()));
        steps.into_iter().for_each(|step| run.step(step));
        run.heal();
        let later = run.posted.iter().filter(|(_, ts)| **ts > start);
        let kept = Vec::from_iter(later.filter(|(id, _)| !run.deleted.contains(id)));
        for (host, store) in run.stores.iter().enumerate() {
            let stored = BTreeSet::from_iter(store.messages().iter().map(|it| it.id()));
            for (id, _) in &kept {
                assert!(stored.contains(id), "node {host} lacks {id}");
            }
            let mut holes = store.holes[earlier_holes[host]..].iter();
            let hole = holes.find(|it| it.ts > start);
            assert_eq!(hole, None, "node {host} has a false hole");
        }
        from_archives.set(from_archives.get() + run.for_links);
        Ok(())
    });
    assert!(from_archives.get() > 0);
}
