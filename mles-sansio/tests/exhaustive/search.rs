//! Visits the states of a network breadth first, so that the trace of a violation is short.

use std::collections::VecDeque;

use crate::bounds::Bounds;
use crate::cache::Cache;
use crate::graph::{Edge, Graph};
use crate::network::{Network, State, Step};
use crate::numbering::Numbering;

/// Networks share a cache until it contains this many hosts.
const SHARED_HOSTS_MAX: usize = 30_000;

/// Returns the number of states, or the report of a violation or of an unfinished search.
pub(crate) fn explore(bounds: Bounds) -> Result<usize, String> {
    let (mut cache, mut total) = (Cache::default(), 0);
    for lists in &bounds.networks.lists() {
        if cache.hosts.len() > SHARED_HOSTS_MAX {
            cache = Cache::default();
        }
        let mut search = Search {
            network: Network {
                bounds,
                lists,
                cache: &mut cache,
            },
            states: Numbering::default(),
            parents: vec![None],
            graph: Graph::default(),
        };
        total += search
            .run()
            .map_err(|report| format!("The network {lists:?} {report}"))?;
    }
    Ok(total)
}

struct Search<'a> {
    network: Network<'a>,
    states: Numbering<State>,
    /// How each state was first reached.
    parents: Vec<Option<(u32, Step)>>,
    graph: Graph,
}

impl Search<'_> {
    fn run(&mut self) -> Result<usize, String> {
        let start = self
            .network
            .start()
            .map_err(|violation| format!("fails after 0 steps: {violation}"))?;
        self.states.number(start);
        let limit = self.network.bounds.state_limit;
        let (mut settled, mut finished_trees) = (Vec::new(), VecDeque::new());
        while settled.len() < self.parents.len().min(limit) {
            let number = settled.len() as u32;
            let state = self.states[number].clone();
            let is_settled = self.network.is_settled(&state);
            settled.push(is_settled);
            if is_settled {
                self.network
                    .check_messages(&state)
                    .map_err(|violation| self.report(violation, number, None))?;
                if state
                    .ends
                    .iter()
                    .all(|(end, _)| self.network.is_link(&state, *end))
                {
                    finished_trees.push_back(number);
                }
            }
            self.expand(number, &state)?;
        }
        // A violation among the explored states is real, even if there are more states.
        if let Some(trap) = self.graph.fair_trap(|state| !settled[state as usize]) {
            let report = self.report("P2: the network never settles", trap[0], None);
            let cycle = self
                .network
                .trace(&self.states[trap[0]], &self.graph.tour(&trap));
            return Err(match cycle.is_empty() {
                true => format!("{report}Then nothing happens."),
                false => format!("{report}Then this repeats:\n{cycle}"),
            });
        }
        if let Some((state, step)) = self.graph.change_after(finished_trees) {
            return Err(self.report("U1.4: a finished tree changes", state, Some(step)));
        }
        if self.parents.len() > limit {
            return Err(format!("has more than {limit} states"));
        }
        Ok(self.parents.len())
    }

    fn expand(&mut self, number: u32, state: &State) -> Result<(), String> {
        let mut edges = Vec::new();
        for step in self.network.steps(state) {
            let mut next = state.clone();
            self.network
                .apply(&mut next, step)
                .map_err(|violation| self.report(violation, number, Some(step)))?;
            let upstreams = |state| self.network.hosts(state).map(|host| host.node.upstream());
            let changes_upstream = upstreams(state).ne(upstreams(&next));
            let is_optional = next.events != state.events;
            let to = self.states.number(next);
            if to as usize == self.parents.len() {
                self.parents.push(Some((number, step)));
            }
            if !step.is_failure() {
                edges.push(Edge {
                    step,
                    to,
                    is_optional,
                    changes_upstream,
                });
            }
        }
        self.graph.0.push(edges.into());
        Ok(())
    }

    fn report(&mut self, violation: &str, mut state: u32, last: Option<Step>) -> String {
        let mut steps = Vec::from_iter(last);
        while let Some((parent, step)) = self.parents[state as usize] {
            steps.insert(0, step);
            state = parent;
        }
        let trace = self.network.trace(&self.states[0], &steps);
        format!("fails after {} steps: {violation}\n{trace}", steps.len())
    }
}
