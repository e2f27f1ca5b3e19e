//! The model of the engine does what it has to. `mles-server` runs the same cases with a real one.

mod cases;
mod model;

#[test]
fn the_model_does_what_it_has_to() {
    cases::judge(model::Engine::new);
}
