//! What a newcomer starts with: `doc/tour.md`, the example of two nodes, and `Groups`.

use std::path::Path;

use mles_sansio::{Config, ConnId, Event, Groups, Output};

use crate::common::{World, close_frame, lost};

#[path = "../examples/two_nodes.rs"]
mod two_nodes;

#[test]
fn two_nodes_exchange_greetings() {
    two_nodes::main();
}

#[test]
fn the_tour_links_to_existing_items_outside_the_extensions() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../doc");
    let read = |path: &str| std::fs::read_to_string(folder.join(path)).expect(path);
    let tour = read("tour.md");
    let mut links = 0;
    for link in tour.split("[`").skip(1) {
        let (item, rest) = link.split_once("`](").expect(link);
        let (path, _) = rest.split_once(')').expect(link);
        assert!(!path.contains("/ext"), "{path} belongs to an extension");
        let source = read(path);
        let definitions = match item.split_once("::") {
            Some((owner, method)) => vec![format!("impl {owner} {{"), format!("fn {method}(")],
            None if item.starts_with(char::is_uppercase) => vec![format!("struct {item} {{")],
            None => vec![format!("fn {item}(")],
        };
        for definition in definitions {
            assert!(source.contains(&definition), "{path} lacks `{definition}`");
        }
        links += 1;
    }
    assert_eq!(links, tour.matches("](../src/").count(), "unchecked links");
}

#[test]
fn a_group_loses_members_that_close_lag_or_are_lost() {
    let mut world = World::new(Config::default());
    let mut outputs = Vec::new();
    for conn in 1..=5 {
        outputs.extend(world.join(conn, &format!("user {conn}"), "room"));
    }
    outputs.extend(world.join(6, "stranger", "hall"));
    for event in [close_frame(1), Event::Overrun { conn: ConnId(2) }, lost(3)] {
        outputs.extend(world.step(event));
    }
    let mut groups = Groups::default();
    outputs.iter().for_each(|output| groups.update(output));
    let [Output::Broadcast { group, except, .. }] = world.receive(4, "hello")[..] else {
        panic!("a message is one broadcast");
    };
    assert_eq!(
        Vec::from_iter(groups.recipients(group, except)),
        [ConnId(5)]
    );
}
