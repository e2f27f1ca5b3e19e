//! Describes a run with one line for each step.

use crate::bounds::Lost;
use crate::network::{Network, Packet, State, Step};

impl Network<'_> {
    pub(crate) fn trace(&mut self, start: &State, steps: &[Step]) -> String {
        let (mut state, mut trace) = (start.clone(), String::new());
        for step in steps {
            let mut line = self.describe(&state, *step);
            for (index, host) in self.hosts(&state).enumerate() {
                line = line.replace(&host.node.uid().to_string(), &format!("n{index}"));
            }
            trace += &format!("  {line}\n");
            if self.apply(&mut state, *step).is_err() {
                break;
            }
        }
        trace
    }

    fn describe(&self, state: &State, step: Step) -> String {
        match step {
            Step::Deliver(to) => {
                let (_, queue) = state
                    .ends
                    .iter()
                    .find(|(end, _)| *end == to)
                    .expect("an open end");
                let packet = match &self.cache.packets[self.cache.queues[*queue][0]] {
                    Packet::Frames(frames) => {
                        String::from_utf8_lossy(&frames[0].payload).into_owned()
                    }
                    Packet::Closed(how) => format!("{how:?}"),
                };
                format!("n{} receives on {to}: {packet}", to.host)
            }
            Step::Written(end) => format!("n{} has written its batch on {end}", end.host),
            Step::Dial { host } => format!("n{host} dials"),
            Step::Wait => "time passes".into(),
            Step::Expire { host, timeout } => format!("{:?} pass at n{host}", timeout.length()),
            Step::Join { host } => format!("a member joins at n{host}"),
            Step::Send { host } => format!("the member at n{host} sends a message"),
            Step::Delete { host, message } => {
                format!(
                    "n{host} deletes {}",
                    self.host(state, host).messages()[usize::from(message)].id()
                )
            }
            Step::Cut(end) => format!("{end} is cut"),
            Step::Restart { host, lost } => match lost {
                Lost::Nothing => format!("n{host} restarts"),
                Lost::LastWrites(count) => format!("n{host} crashes; lost writes: {count}"),
                Lost::Message(index) => {
                    let id = self.host(state, host).messages()[usize::from(index)].id();
                    format!("n{host} restarts without the message {id}")
                }
            },
        }
    }
}
