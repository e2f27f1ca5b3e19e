//! What the access rules add to a step (spec: A4, A6).

use crate::Arc;
use crate::access::Rules;
use crate::api::Input;
use crate::history::calendar::Doubt;
use crate::node::Node;

/// The runtime's rules, and the doubt about dates that restricts them.
#[derive(Clone, Debug, Default)]
pub(crate) struct GivenRules {
    rules: Option<Arc<Rules>>,
    doubt: Option<Doubt>,
}

impl Node {
    /// Applies the current date before an input: corrects stored dates, and ends the sessions of expired keys.
    #[inline]
    pub(crate) fn check_dates_and_keys(&mut self, input: &Input) {
        // A store passes its dates one by one, and they have to be corrected together.
        if !matches!(
            input,
            Input::Restore { .. } | Input::History(_) | Input::Silence(_)
        ) {
            self.check_dates();
        }
        // New rules may extend a key that has just expired.
        if self.sessions.has_expired_grant(self.cx.now.unix) && !matches!(input, Input::SetRules(_))
        {
            let effects = self.sessions.check_all(&mut self.cx); // A6.1
            effects.into_iter().for_each(|effect| self.apply(effect));
        }
    }

    /// Applies the rules again if the doubt about stored dates has begun or ended.
    #[inline]
    pub(super) fn apply_doubt(&mut self) {
        let doubt = self
            .cx
            .calendar
            .as_ref()
            .and_then(|calendar| calendar.doubt);
        if self.given_rules.doubt != doubt {
            self.given_rules.doubt = doubt;
            if let Some(rules) = self.given_rules.rules.clone() {
                self.set_access_rules(rules);
            }
        }
    }

    pub(crate) fn set_access_rules(&mut self, mut rules: Arc<Rules>) {
        self.given_rules.rules = Some(rules.clone());
        if let Some(Doubt { since, until, .. }) = self.given_rules.doubt {
            Arc::make_mut(&mut rules).postpone_from(since..=until); // V8.3
        }
        self.subscribers.set_rules(&mut self.cx, rules.clone());
        let effects = self.sessions.set_rules(&mut self.cx, rules);
        effects.into_iter().for_each(|effect| self.apply(effect));
    }

    #[inline]
    pub(crate) fn check_waiting_headers(&mut self) {
        while let Some(effect) = self.sessions.check_next(&mut self.cx) {
            self.apply(effect);
        }
    }
}
