//! Hosts that are driven through [`Node::step`], for the features that the older methods lack.

use mles_sansio::Input;

use super::*;

impl Net {
    /// Passes an input to a node, and executes the outputs that are actions.
    pub(crate) fn step(&mut self, host: usize, input: impl Into<Input>) {
        let (now, input): (Now, Input) = (self.now(host), input.into());
        if let Some(log) = &mut self.log {
            log.push(format!("{:>9} n{host} <- {input:?}", self.time));
        }
        let outputs: Vec<_> = self.host(host).node.step(now, input).collect();
        for output in outputs {
            if let Some(log) = &mut self.log {
                log.push(format!("{:>9} n{host} -> {output:?}", self.time));
            }
            if let Some(all) = &mut self.outputs {
                all.push((host, output.clone()));
            }
            if let Ok(action) = Action::try_from(output) {
                self.execute(host, action, None);
            }
        }
    }
}
