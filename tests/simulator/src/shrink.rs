//! Makes a failing plan as small as possible.

use crate::duties::drill::Drill;
use crate::plan::{Plan, Target};

/// Applies each simplification after which the plan `still_fails`, until none is left.
pub(crate) fn shrink(mut plan: Plan, still_fails: impl Fn(&Plan) -> bool) -> Plan {
    let attempt = |plan: &mut Plan, simplify: &dyn Fn(&mut Plan)| {
        let mut simpler = plan.clone();
        simplify(&mut simpler);
        if simpler != *plan && still_fails(&simpler) {
            *plan = simpler;
        }
    };
    loop {
        let before = plan.clone();
        for length in [16, 4, 1] {
            for start in (0..plan.steps.len()).step_by(length).rev() {
                attempt(&mut plan, &|plan| {
                    _ = plan
                        .steps
                        .drain(start..plan.steps.len().min(start + length))
                });
            }
        }
        for index in 0..plan.steps.len() {
            attempt(&mut plan, &|plan| {
                plan.steps[index].count = plan.steps[index].count.div_ceil(2)
            });
            attempt(&mut plan, &|plan| plan.steps[index].size = 8);
        }
        for server in (0..plan.setup.servers.len()).rev() {
            attempt(&mut plan, &|plan| plan.setup.servers[server].skew = 0);
            attempt(&mut plan, &|plan| {
                plan.setup.servers[server].is_replica = false
            });
            attempt(&mut plan, &|plan| remove_server(plan, server));
        }
        attempt(&mut plan, &|plan| plan.setup.limits.scale = 0);
        attempt(&mut plan, &|plan| plan.setup.limits.archive_bytes = None);
        attempt(&mut plan, &|plan| {
            plan.setup.limits.history_bytes = 64 << 20
        });
        attempt(&mut plan, &|plan| plan.setup.limits.window = 200);
        if plan == before {
            return plan;
        }
    }
}

/// Removes steps for as long as the drill `still_fails`. Each attempt starts a program, so their number is limited.
pub(crate) fn shrink_drill(mut drill: Drill, still_fails: impl Fn(&Drill) -> bool) -> Drill {
    let mut attempts = 0..100;
    for length in [128, 64, 32, 16, 8, 4, 2, 1, 1] {
        for (start, _) in (0..drill.steps.len())
            .step_by(length)
            .rev()
            .zip(&mut attempts)
        {
            let mut shorter = drill.clone();
            shorter
                .steps
                .drain(start..drill.steps.len().min(start + length));
            if still_fails(&shorter) {
                drill = shorter;
            }
        }
    }
    drill
}

/// A neighbour takes over the server's links, readers and steps.
fn remove_server(Plan { setup, steps }: &mut Plan, removed: usize) {
    let ports = setup.servers.iter().filter(|server| server.is_port).count();
    if setup.servers.len() == 1 || setup.servers[removed].is_port && ports == 1 {
        return;
    }
    let heir = setup
        .servers
        .remove(removed)
        .peers
        .first()
        .copied()
        .unwrap_or(usize::from(removed == 0));
    let renumber = |server: &mut usize| {
        *server = if *server == removed { heir } else { *server };
        *server -= usize::from(*server > removed);
    };
    for (index, server) in setup.servers.iter_mut().enumerate() {
        server.peers.iter_mut().for_each(renumber);
        server.peers.retain(|peer| *peer != index);
    }
    setup
        .members
        .iter_mut()
        .chain(&mut setup.watchers)
        .for_each(|reader| renumber(&mut reader.server));
    steps
        .iter_mut()
        .filter(|step| step.action.target() == Target::Server)
        .for_each(|step| renumber(&mut step.target));
}
