//! What the access rules add to a step (spec: A4, A6).

use crate::Arc;
use crate::access::Rules;
use crate::api::Input;
use crate::node::Node;

impl Node {
    /// Ends the sessions of expired keys before an input.
    #[inline]
    pub(crate) fn ext_before_input(&mut self, input: &Input) {
        // New rules may extend a key that has just expired.
        if self.sessions.has_expired_grant(self.cx.now.unix) && !matches!(input, Input::SetRules(_))
        {
            let effects = self.sessions.check_all(&mut self.cx); // A6.1
            effects.into_iter().for_each(|effect| self.apply(effect));
        }
    }

    pub(crate) fn set_access_rules(&mut self, mut rules: Arc<Rules>) {
        if rules.upgrade != self.cx.ext.upgrade {
            Arc::make_mut(&mut rules).upgrade = self.cx.ext.upgrade;
        }
        for after in rules.iter().filter_map(|rule| rule.after) {
            self.cx.ext_raise_counter(after); // V8.1
        }
        self.ext.subscribers.set_rules(&mut self.cx, rules.clone());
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
