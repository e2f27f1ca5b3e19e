//! Answers the questions of other threads about the history, and those of the operator.

use mles_connection::instruction::Instruction;
use mles_sansio::history::{self, DeleteRefusal};
use mles_sansio::{Now, Output};

use super::Driver;
use crate::control::{self, Job};
use crate::history::erase::Selection;
use crate::history::shared::Question;

impl Driver<'_> {
    pub(super) fn answer_operator(
        &mut self,
        now: Now,
        question: control::Question,
        execute: &mut impl FnMut(Instruction),
    ) {
        match question.0 {
            Job::Inspect(inspect) => inspect(self.node, now),
            Job::Step(input, reply) => {
                if let Some(Output::Control(answer)) = self.step(now, input.into(), execute) {
                    let _ = reply.try_send(answer); // The command may have stopped waiting.
                }
            }
        }
    }

    /// Sending the answer fails only if the caller has stopped waiting.
    pub(super) fn answer_question(
        &mut self,
        now: Now,
        question: Question,
        execute: &mut impl FnMut(Instruction),
    ) {
        match question {
            Question::Window(caller, ids, reply) => {
                let identity = self
                    .node
                    .identify(now, &caller, mles_sansio::access::Rights::Read);
                self.count_use(identity.as_ref());
                let deleted = |id| Some(self.node.deletion_of(&caller.channel, id)?.newest);
                let window = self.node.window(now, &caller);
                let _ =
                    reply.try_send(window.map(|it| (it, ids.into_iter().map(deleted).collect())));
            }
            Question::Delete(caller, message, token, reply) => {
                let input = history::Input::Delete {
                    caller,
                    message,
                    token,
                };
                let result: Result<(), DeleteRefusal> = match self.step(now, input.into(), execute)
                {
                    Some(Output::History(history::Output::Answer(result))) => result,
                    Some(_) | None => return,
                };
                let _ = reply.try_send(result.map(|()| self.history.commit(None)));
            }
            Question::Select(filter, reply) => {
                let _ = reply.try_send(Selection::of_window(self.node, &filter));
            }
            Question::Erase(deletions, reply) => {
                for deletion in deletions {
                    self.step(now, history::Input::Erase(deletion).into(), execute);
                }
                let _ = reply.try_send(self.history.commit(None));
            }
        }
    }
}
