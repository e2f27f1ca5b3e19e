//! Finds runs that never end in the graph of a search.

use std::collections::BTreeMap;

/// Whether these steps, each from a state to a state, can go round in a circle.
pub(crate) fn has_cycle<S: Copy + Ord>(mut steps: Vec<(S, S)>) -> bool {
    steps.sort_unstable();
    let mut incoming = BTreeMap::<S, usize>::new();
    for &(from, to) in &steps {
        incoming.entry(from).or_default();
        *incoming.entry(to).or_default() += 1;
    }
    let mut free = Vec::from_iter(
        incoming
            .iter()
            .filter(|(_, count)| **count == 0)
            .map(|(state, _)| *state),
    );
    while let Some(state) = free.pop() {
        incoming.remove(&state);
        let first = steps.partition_point(|(from, _)| *from < state);
        for (_, to) in steps[first..].iter().take_while(|(from, _)| *from == state) {
            let count = incoming.entry(*to).or_default();
            *count -= 1;
            free.extend((*count == 0).then_some(*to));
        }
    }
    !incoming.is_empty()
}

#[test]
fn two_paths_to_one_state_are_no_cycle() {
    assert!(!has_cycle(vec![(0, 1), (0, 2), (1, 3), (2, 3)]));
    assert!(has_cycle(vec![(0, 1), (1, 2), (2, 1), (2, 3)]));
    assert!(has_cycle(vec![(0, 0)]));
}
