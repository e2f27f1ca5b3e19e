//! Finds the keys that an operator means, who may type a bound name for a label, or a capital letter.

use mles_sansio::access::Rule;

use mles_common::internal::fold_name as fold;

/// The label and the bound name, in a form for comparisons.
fn spellings(rule: &Rule) -> impl Iterator<Item = String> {
    [&*rule.who]
        .into_iter()
        .chain(rule.name.as_deref())
        .map(|name| fold(name).to_lowercase())
}

/// Whether both lines seem to belong to the same person or device.
pub(crate) fn have_one_holder(one: &Rule, other: &Rule) -> bool {
    spellings(one).any(|name| spellings(other).any(|other| other == name))
}

/// Names the closest other label, if `who` is at most one typo away from that label or its bound name.
pub(crate) fn suggestion<'a>(rules: impl Iterator<Item = &'a Rule>, who: &str) -> Option<String> {
    let typed = fold(who).to_lowercase();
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
