// SPDX-License-Identifier: MPL-2.0
//
// Runs inside the page, and waits for what a browser test needs. It never repeats an action.

/** @param {number} limit Milliseconds after which a function returns what it has last seen. */
// eslint-disable-next-line no-unused-vars -- the tests append the call
function waiting(limit) {
  /** Focus, scrolling and storage change without a mutation of the document. */
  const POLL_MS = 50;
  const deadline = performance.now() + limit;
  const isLate = () => performance.now() > deadline;

  const nextChange = () =>
    new Promise((resolve) => {
      const stop = () => {
        clearInterval(timer);
        observer.disconnect();
        resolve();
      };
      const timer = setInterval(stop, POLL_MS); // some tests disable setTimeout
      const observer = new MutationObserver(stop);
      observer.observe(document, {
        subtree: true,
        childList: true,
        attributes: true,
        characterData: true,
      });
    });

  return {
    /**
     * @param {() => Promise<unknown>} read
     * @param {unknown} wanted
     * @returns {Promise<unknown>} The wanted value, or else the last value or error.
     */
    async valueOf(read, wanted) {
      for (;;) {
        const change = nextChange();
        const value = (await read().catch((error) => ({ thrown: String(error) }))) ?? null;
        if (JSON.stringify(value) === JSON.stringify(wanted) || isLate()) return value;
        await change;
      }
    },

    /**
     * Waits until the same element has the same place in two successive frames.
     *
     * @param {string} selector
     * @returns {Promise<string>} `stable`, or why the element cannot be clicked.
     */
    async stable(selector) {
      for (let last = {}; ;) {
        await new Promise(requestAnimationFrame);
        const element = document.querySelector(selector);
        const place = JSON.stringify(element?.getClientRects()[0]);
        let state = element === last.element && place === last.place ? 'stable' : 'moving';
        if (place === undefined) state = 'missing or hidden';
        else if (element.disabled) state = 'disabled';
        if (state === 'stable' || isLate()) return state;
        last = { element, place };
      }
    },
  };
}
