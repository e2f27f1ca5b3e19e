//! Tests with a real engine. `MLES_ENGINE` names its program, which is `redis-server` by default.

mod history;
mod link;
mod peer;
mod process;
mod script;

#[path = "../../../backbone/tests/cases/mod.rs"]
mod cases;
#[path = "../../../backbone/tests/model/mod.rs"]
mod model;
