//! What the access rules add to a step (spec: A4, A6).

use crate::Arc;
use crate::access::Rules;
use crate::api::Input;
use crate::node::Node;

impl Node {
    /// Applies the current date before an input: corrects stored dates, and ends the sessions of expired keys.
    #[inline]
    pub(crate) fn check_dates_and_keys(&mut self, input: &Input) {
        // Restored messages arrive one by one, and their dates have to be corrected together.
        if !matches!(input, Input::Restore { .. } | Input::History(_)) {
            self.check_dates();
        }
        // New rules may extend a key that has just expired.
        if self.sessions.has_expired_grant(self.cx.now.unix) && !matches!(input, Input::SetRules(_))
        {
            let effects = self.sessions.check_all(&mut self.cx); // A6.1
            effects.into_iter().for_each(|effect| self.apply(effect));
        }
    }

    pub(crate) fn set_access_rules(&mut self, mut rules: Arc<Rules>) {
        if rules.doubted != self.cx.doubted_dates() {
            Arc::make_mut(&mut rules).doubted = self.cx.doubted_dates();
        }
        self.subscribers.set_rules(&mut self.cx, rules.clone());
        let effects = self.sessions.set_rules(&mut self.cx, rules);
        effects.into_iter().for_each(|effect| self.apply(effect));
    }

    /// Applies the rules again if the doubted dates have changed (V8.3).
    #[inline]
    pub(super) fn hide_doubted_dates(&mut self) {
        let doubted = self.cx.doubted_dates();
        if let Some(rules) = self
            .sessions
            .rules()
            .filter(|rules| rules.doubted != doubted)
        {
            self.set_access_rules(Arc::new(rules.clone()));
        }
    }

    #[inline]
    pub(crate) fn check_waiting_headers(&mut self) {
        while let Some(effect) = self.sessions.check_next(&mut self.cx) {
            self.apply(effect);
        }
    }
}
