//! One step of a host, and its log.

use super::*;
use crate::common::describe;

impl Net {
    /// Passes an input to a node, and executes its outputs.
    pub(crate) fn step(&mut self, host: usize, input: impl Into<Input>) {
        let (now, input): (Now, Input) = (self.now(host), input.into());
        if let Some(log) = &mut self.log {
            log.push(match &input {
                Input::Event(event) => format!("{:>9} n{host} <- {event}", self.time),
                other => format!("{:>9} n{host} <- {other:?}", self.time),
            });
        }
        let outputs: Vec<_> = self.host(host).node.step(now, input).collect();
        for output in outputs {
            if let Some(log) = &mut self.log {
                log.push(format!("{:>9} n{host} -> {}", self.time, describe(&output)));
            }
            if let Some(all) = &mut self.outputs {
                all.push((host, output.clone()));
            }
            self.execute(host, output);
        }
    }
}
