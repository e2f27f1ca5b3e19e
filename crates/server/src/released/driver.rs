//! The driver for a main loop that executes [`Instruction`]s.

use mles_connection::connections::Command;
use mles_connection::instruction::Instruction;
use mles_sansio::{Action, Event, Now, Output, control, history};

use crate::driver::Driver;
use crate::inbox::{Arrival, Message};

#[doc(hidden)]
impl<'a> Driver<'a> {
    /// An older form of [`handle_event`](Self::handle_event).
    pub fn handle(&mut self, now: Now, event: Event, execute: impl FnMut(Instruction)) {
        self.handle_event(now, event, converting(execute));
    }

    /// An older form of [`handle_message`](Self::handle_message).
    #[must_use]
    pub fn receive(
        &mut self,
        now: Now,
        message: Message,
        execute: impl FnMut(Instruction),
    ) -> Option<Box<Arrival>> {
        self.handle_message(now, message, converting(execute))
    }
}

#[cfg(feature = "history")]
#[doc(hidden)]
impl crate::history::stepped::MainLoop {
    /// An older form of [`handle_inbox`](Self::handle_inbox).
    pub fn iterate(
        &mut self,
        now: Now,
        execute: impl FnMut(Instruction),
    ) -> Option<Vec<crate::SideEffect>> {
        self.handle_inbox(now, converting(execute))
    }
}

fn converting(mut execute: impl FnMut(Instruction)) -> impl FnMut(Output) {
    move |output| match Action::try_from(output) {
        Ok(action) => execute(action.into()),
        Err(Output::Decision(decision)) => execute(Command::Decision(decision).into()),
        Err(Output::History(history::Output::Pause(conn))) => execute(Instruction::Pause(conn)),
        Err(Output::History(history::Output::Unpause(conn))) => execute(Instruction::Unpause(conn)),
        Err(Output::Control(control::Output::Pace(conn, pace))) => {
            execute(Instruction::Pace(conn, pace))
        }
        Err(_) => debug_assert!(false, "no instruction represents this output"),
    }
}

#[cfg(test)]
mod tests {
    use mles_sansio::{Closing, Config, ConnId, Frame, Role, Seed, Source};

    use super::*;
    use crate::Node;
    use crate::history::Recorder;

    #[test]
    fn outputs_become_instructions() {
        let mut driver = Driver {
            node: &mut Node::new(Config::default(), &Seed([0; 32])),
            history: &mut Recorder::default(),
            push: None,
            meter: None,
            run_side_effect: &drop,
        };
        let conn = ConnId(1);
        let opened = Event::Opened {
            conn,
            role: Role::Accepted,
            source: Source(1),
        };
        let frame = Frame::text(r#"{"uid":"ann","channel":"c"}"#);
        let mut actions = Vec::new();
        for event in [opened, Event::Frame { conn, frame }, Event::Shutdown] {
            driver.handle(Now::default(), event, |instruction| {
                if let Instruction::Command(Command::Action(action)) = instruction {
                    actions.push(action);
                }
            });
        }
        let why = Closing::Restarting;
        assert!(actions.contains(&Action::Resume { conn, link: false }));
        assert!(actions.contains(&Action::Close { conn, why }));
    }
}
