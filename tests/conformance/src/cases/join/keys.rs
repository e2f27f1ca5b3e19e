//! Different pairs that a server confuses if it joins the uid and the channel into one key (J1.1).

use crate::case::{Case, Judged, case};
use crate::server_test::{ServerTest, random_digits};

const SEPARATORS: [(&str, &str); 10] = [
    ("nothing", ""),
    ("colon", ":"),
    ("slash", "/"),
    ("bar", "|"),
    ("space", " "),
    ("dot", "."),
    ("hyphen", "-"),
    ("underscore", "_"),
    ("at", "@"),
    ("hash", "#"),
];

pub(super) fn cases() -> Vec<Case> {
    let cases = SEPARATORS.into_iter().map(|(name, separator)| {
        let run = move |test: &mut ServerTest| {
            let (one, other) = (random_digits(), random_digits());
            let (before, after) = (format!("x{separator}{other}"), format!("{one}{separator}x"));
            // As uid, separator and channel, both pairs give the same text.
            are_two(test, [[&after, &other], [&one, &before]])?;
            // These do so in the other order.
            are_two(test, [[&other, &after], [&before, &one]])
        };
        case(format!("J1.1/joined-by-{name}"), run)
            .title(format!(
                "two pairs are different even if their names, joined by {separator:?} in either order, give the same text"
            ))
            .wrong("The server joins the uid and the channel into one key, which is ambiguous.")
            .connections(4)
    });
    cases.collect()
}

/// Both pairs of a uid and a channel are members at the same time.
fn are_two(test: &mut ServerTest, [first, second]: [[&str; 2]; 2]) -> Judged {
    let (mut incumbent, mut its_witness) = test.pair_on([first[0], "witness"], first[1])?;
    let mut witness = test.join_on("another witness", second[1])?;
    let mut newcomer = test.join_on(second[0], second[1])?;
    test.fence(&mut newcomer, &mut witness)?;
    test.fence(&mut witness, &mut newcomer)?;
    test.undisturbed(&mut incumbent, &mut its_witness)
}
