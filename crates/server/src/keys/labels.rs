//! Finds the keys that an operator means, who may type a bound name for a label, or a capital letter.

use mles_common::resemblance::fold;
use mles_sansio::access::Rule;

use crate::base::installation::hint::shell_word;

/// The label and the bound name, in a form for comparisons.
fn spellings(rule: &Rule) -> impl Iterator<Item = String> {
    [&*rule.who]
        .into_iter()
        .chain(rule.name.as_deref())
        .map(fold)
}

/// Those of `others` that seem to belong to the same person or device as `rule`.
pub fn of_same_holder<'a>(
    rule: &Rule,
    others: impl Iterator<Item = &'a Rule>,
) -> impl Iterator<Item = &'a Rule> {
    let names = Vec::from_iter(spellings(rule));
    others.filter(move |other| spellings(other).any(|name| names.contains(&name)))
}

/// Checks that the label of a `new` key can be its name, without the operator saying so. The key would share its name,
/// and the permission to delete that name's messages, with any earlier key of that name.
pub fn check_as_name<'a>(
    new: &Rule,
    rules: impl Iterator<Item = &'a Rule>,
    unix: u64,
) -> Result<(), String> {
    let (who, label) = (&new.who, fold(&new.who));
    // Requests without a name use the first (Q2.3), and clients take the second for a bridge (A4.3).
    if label == fold("http") || who.starts_with("wss://") {
        return Err(format!(
            "the label '{who}' can't be a user's name: add --name NAME"
        ));
    }

    let reserves = |name: &str| {
        let suffix = label.strip_prefix(&fold(name)).map(str::as_bytes);
        matches!(suffix, Some([] | [b'-', b'2'..=b'9']))
    };
    for other in rules.filter(|other| other.key.is_some() && other.key != new.key) {
        let is_valid = !other.is_expired(unix);
        let holder = shell_word(other.who.to_string());
        // An expired key still reserves its name.
        let taken = match other.name.as_deref().filter(|name| reserves(name)) {
            Some(name) if is_valid => format!("the key {holder} already has the name '{name}'"),
            Some(name) => format!("the former key {holder} has reserved the name '{name}'"),
            None if is_valid && fold(&other.who) == label => {
                format!("another key already has the label {holder}")
            }
            None => continue,
        };
        let same = other.name.as_deref().unwrap_or(who);
        return Err(format!(
            "{taken}: add --name with a new name for another person, or --name {} for the same person{}",
            shell_word(same.to_owned()),
            match is_valid {
                true => format!("; to give the existing key a channel, run mles grant {holder}"),
                false => String::new(),
            }
        ));
    }
    Ok(())
}

/// Names the closest other label, if `who` is at most one typo away from that label or its bound name.
pub fn suggestion<'a>(rules: impl Iterator<Item = &'a Rule>, who: &str) -> Option<String> {
    let typed = fold(who);
    let others = rules.filter(|rule| *rule.who != *who);
    let distances = others.filter_map(|rule| {
        let distance = spellings(rule)
            .map(|name| strsim::osa_distance(&name, &typed))
            .min()?;
        (distance <= 1).then_some((distance, rule.is_expired(0), &rule.who))
    });
    distances
        .min()
        .map(|(.., label)| format!("did you mean the label '{label}'?"))
}
