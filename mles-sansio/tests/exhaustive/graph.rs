//! Finds the sets of states in which a fair run can stay forever.
//!
//! A run is *fair* if no packet stays in transit forever, and each timer that can fire again and
//! again does fire.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::network::Step;

#[derive(Clone, Copy)]
pub(crate) struct Edge {
    pub(crate) step: Step,
    pub(crate) to: u32,
    /// The step uses up one of the bounded events, so fairness does not demand it.
    pub(crate) is_optional: bool,
    pub(crate) changes_upstream: bool,
}

/// The edges of each explored state, without failures.
#[derive(Default)]
pub(crate) struct Graph(pub(crate) Vec<Box<[Edge]>>);

impl Graph {
    fn edges(&self, state: u32) -> impl Iterator<Item = &Edge> {
        self.0[state as usize]
            .iter()
            .filter(|edge| !edge.is_optional)
    }

    /// The earliest set with a bad state in which a fair run can stay, or end. It is sorted.
    pub(crate) fn fair_trap(&self, is_bad: impl Fn(u32) -> bool) -> Option<Vec<u32>> {
        let mut traps = Vec::new();
        let mut candidates = vec![Vec::from_iter(0..self.0.len() as u32)];
        while let Some(states) = candidates.pop() {
            self.for_each_component(&states, |mut component| {
                if !component.iter().copied().any(&is_bad) {
                    return;
                }
                let taken = self.steps_within(&component);
                let neglected = |state| {
                    self.edges(state)
                        .map(|edge| edge.step)
                        .filter(|step| !taken.contains(step))
                };
                let is_always_possible = |step| {
                    component
                        .iter()
                        .all(|state| neglected(*state).any(|other| other == step))
                };
                if neglected(component[0]).any(is_always_possible) {
                    return;
                }
                let size = component.len();
                component.retain(|state| !neglected(*state).any(Step::is_timer));
                match component.len() == size {
                    true => traps.push(component),
                    false => candidates.push(component),
                }
            });
        }
        traps.into_iter().min()
    }

    fn steps_within(&self, states: &[u32]) -> BTreeSet<Step> {
        let edges = states.iter().flat_map(|state| self.edges(*state));
        edges
            .filter(|edge| states.binary_search(&edge.to).is_ok())
            .map(|edge| edge.step)
            .collect()
    }

    /// Tarjan's algorithm for the strongly connected components among these sorted states.
    fn for_each_component(&self, states: &[u32], mut visit: impl FnMut(Vec<u32>)) {
        const DONE: usize = usize::MAX;
        // For each visited state, the lowest place in `open` that it is known to reach.
        let mut lowest = vec![None; states.len()];
        let (mut open, mut path) = (Vec::new(), Vec::new());
        for root in 0..states.len() {
            let mut unvisited = lowest[root].is_none().then_some(root);
            loop {
                if let Some(index) = unvisited.take() {
                    lowest[index] = Some(open.len());
                    let successors = self
                        .edges(states[index])
                        .filter_map(|edge| states.binary_search(&edge.to).ok());
                    path.push((index, open.len(), successors.peekable()));
                    open.push(index);
                }
                let Some((index, place, successors)) = path.last_mut() else {
                    break;
                };
                if let Some(visited) = successors.next_if(|next| lowest[*next].is_some()) {
                    lowest[*index] = lowest[*index].min(lowest[visited]);
                } else if let Some(next) = successors.peek() {
                    unvisited = Some(*next);
                } else {
                    if lowest[*index] == Some(*place) {
                        let mut members = open.split_off(*place);
                        members.sort_unstable();
                        members
                            .iter()
                            .for_each(|member| lowest[*member] = Some(DONE));
                        visit(members.iter().map(|member| states[*member]).collect());
                    }
                    path.pop();
                }
            }
        }
    }

    /// A cycle from the first state of a trap that takes each of the trap's steps.
    pub(crate) fn tour(&self, trap: &[u32]) -> Vec<Step> {
        let mut missing = self.steps_within(trap);
        let (mut tour, mut state) = (Vec::new(), trap[0]);
        while !missing.is_empty() || state != trap[0] {
            let is_goal = |edge: &Edge| {
                missing.contains(&edge.step) || missing.is_empty() && edge.to == trap[0]
            };
            for edge in self.shortest_path(trap, state, is_goal) {
                missing.remove(&edge.step);
                tour.push(edge.step);
                state = edge.to;
            }
        }
        tour
    }

    fn shortest_path(&self, trap: &[u32], from: u32, is_goal: impl Fn(&Edge) -> bool) -> Vec<Edge> {
        let mut paths = BTreeMap::from([(from, Vec::new())]);
        let mut queue = VecDeque::from([from]);
        loop {
            let state = queue.pop_front().expect("a trap is strongly connected");
            for edge in self
                .edges(state)
                .filter(|edge| trap.binary_search(&edge.to).is_ok())
            {
                let path = [&paths[&state][..], &[*edge]].concat();
                if is_goal(edge) {
                    return path;
                }
                paths.entry(edge.to).or_insert_with(|| {
                    queue.push_back(edge.to);
                    path
                });
            }
        }
    }

    /// A step that changes an upstream, and that can follow one of these states.
    pub(crate) fn change_after(&self, mut queue: VecDeque<u32>) -> Option<(u32, Step)> {
        let mut is_seen = vec![false; self.0.len()];
        while let Some(state) = queue.pop_front() {
            if is_seen.get(state as usize) == Some(&false) {
                is_seen[state as usize] = true;
                for edge in &self.0[state as usize] {
                    if edge.changes_upstream {
                        return Some((state, edge.step));
                    }
                    queue.push_back(edge.to);
                }
            }
        }
        None
    }
}
