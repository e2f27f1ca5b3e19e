// SPDX-License-Identifier: MPL-2.0
//
// The page runs in Safari 15.4 (March 2022) and in other browsers of that time. This finds what came later, as far as it is
// in the list. Properties of CSS that a browser does not know do no harm, so they are not in it.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import test from 'node:test';

const LATER = { // the Safari that has it first
  js: {
    'copying array methods (16)': /\.(toReversed|toSorted|toSpliced|with)\(/,
    'array grouping (17.4)': /\.groupBy\(|\.fromAsync\(/,
    'set methods (17)': /\.(union|intersection|difference|symmetricDifference|isSubsetOf|isSupersetOf|isDisjointFrom)\(/,
    'iterator helpers (18.4)': /(?<!Object)\.(keys|values|entries|matchAll)\([^()]*\)\.(map|filter|some|every|find|reduce|toArray|take|drop|flatMap|forEach)\(|\bIterator\./,
    'well-formed strings (16.4)': /\.(isWellFormed|toWellFormed)\(/,
    'Promise.withResolvers and try (17.4)': /Promise\.(withResolvers|try)\(/,
    'lookbehind (16.4)': /\(\?<[=!]/,
    'regular expressions with the flag v (17)': /\/[dgimsuy]*v[dgimsuy]*[.,;)\s]/,
    'static blocks (16.4)': /\bstatic \{/,
    'import attributes (17.2)': /\bimport .* with \{/,
    'URL.canParse and parse (17)': /\bURL\.(canParse|parse)\(/,
    'AbortSignal.timeout and any (16)': /AbortSignal\.(timeout|any)\(/,
    'popovers (17)': /\b(show|hide|toggle)Popover\(|toggle'/,
    'requestSubmit, requestClose (16)': /\.request(Submit|Close)\(/,
    'canvas off screen, round rectangles (16)': /OffscreenCanvas|\.roundRect\(/,
    'compression (16.4)': /(Dec|C)ompressionStream/,
    'idle callbacks (none)': /requestIdleCallback/,
    'scrollend, checkVisibility (17.4)': /'scrollend'|checkVisibility\(/,
  },
  css: {
    'ranges in media queries (16.4)': /@media[^{]*[<>]/,
    'container queries, scopes, starting styles (16)': /@(container|scope|starting-style|property)\b/,
    'nesting (17.2)': /^\s*&|\{[^{}]*\{[^{}]*\{[^{}]*\{/m,
    'colour functions (16.2)': /\b(color-mix|light-dark|contrast-color)\(|\bfrom var\(/,
    'units (16.4)': /\d(r?lh|rcap|rex|ric|cq[whib])\b/,
    'newer selectors (16.4)': /:(popover-open|open|modal|user-(in)?valid|state)\b|:nth-child\([^)]* of /,
  },
  html: {
    'attributes (15.5)': /<[^>]*\s(popover|popovertarget|inert|closedby|command|commandfor)\b/,
    'import maps (16.4)': /"importmap"/,
    'the keyboard resizes the page (none)': /interactive-widget/,
  },
};

const here = new URL('.', import.meta.url);

/** What is later than Safari 15.4 in a text, without what is asked for first, as in `value.method?.()`. */
function findLater(kind, text) {
  return Object.entries(LATER[kind]).filter(([, pattern]) => pattern.test(text)).map(([name]) => name);
}

test('the page needs nothing that is later than Safari 15.4', () => {
  const names = readdirSync(here, { recursive: true }).filter((name) => /\.(js|css|html)$/.test(name) && !name.endsWith('.test.js'));
  assert.ok(names.length > 7);
  for (const name of names) {
    const text = readFileSync(new URL(name, here), 'utf8').replace(/^\s*(\/\/|\/?\*).*$/gm, '');
    assert.deepEqual(findLater(name.split('.').at(-1), text), [], name);
  }
});

test('what is later is found', () => {
  const examples = {
    js: [
      'a.toReversed()', 'Object.groupBy(a, b)', 'a.union(b)', 'map.values().map(f)', 'a.isWellFormed()', 'Promise.withResolvers()',
      '/(?<!a)b/', 'a(/[a--b]/v)', 'static {', "import a from 'a' with { type: 'json' }", 'URL.parse(a)', 'AbortSignal.timeout(1)',
      "on('beforetoggle')", 'form.requestSubmit()', 'new OffscreenCanvas(1, 1)', 'new CompressionStream(a)', 'requestIdleCallback(f)',
      "on('scrollend')",
    ],
    css: [
      '@media (width < 9rem) {}', '@container (a) {}', 'a {\n  & b {} }', 'a { color: light-dark(#000, #fff); }', 'a { height: 2lh; }',
      'a:popover-open {}',
    ],
    html: ['<p id="a" popover>', '<script type="importmap">', '<meta content="interactive-widget=resizes-content">'],
  };
  for (const [kind, patterns] of Object.entries(LATER)) {
    assert.deepEqual(examples[kind].map((text) => findLater(kind, text)), Object.keys(patterns).map((name) => [name]), kind);
  }
});
