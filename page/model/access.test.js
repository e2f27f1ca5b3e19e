// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import test from 'node:test';

import { bestKey, grantOf, namedChannels } from './access.js';

const PRIVATE = '_0MiN_3AFxaWxFgmdloFPA';
const rule = (permissions, name, channels = ['club'], prefixes = []) => ({
  permissions: permissions.split('+'),
  name,
  channels,
  prefixes,
});

test('rules add up, but only under one name', () => {
  const rules = [rule('read'), rule('write', 'Bob', [], ['cl']), rule('read', 'Dad')];
  assert.deepEqual(grantOf({ rules }, 'club'), { name: 'Bob', mayRead: true, mayWrite: true });
  assert.deepEqual(grantOf({ rules }, 'club', 'Dad'), {
    name: 'Dad',
    mayRead: true,
    mayWrite: false,
  });
  assert.equal(grantOf({ rules }, 'family'), null);
});

test('Y3.2: a private channel needs the setting and both permissions', () => {
  const allows = (permissions, isOn) =>
    grantOf({ rules: [rule(permissions)], private: isOn }, PRIVATE) !== null;
  assert.deepEqual(
    [allows('read+write', true), allows('read', true), allows('read+write', false)],
    [true, false, false],
  );
});

test('A12.2: a private channel is not opened by its name', () => {
  assert.deepEqual(namedChannels({ rules: [rule('read', 'Bob', [PRIVATE, 'club'], ['a'])] }), [
    'club',
  ]);
});

test("a person's own keys come before a stronger key of somebody else", () => {
  const keys = Object.entries({
    eva: rule('read+write', 'Eva'),
    weak: rule('read', 'Bob'),
    strong: rule('read+write', 'Bob'),
  }).map(([key, only]) => ({ key, description: { rules: [only] } }));
  const present = { channel: 'club', key: 'weak', boundName: 'Bob' };
  assert.deepEqual(
    [3, 2, 1, 0].map((count) => bestKey(keys.slice(0, count), present)?.key),
    ['strong', 'weak', 'eva', undefined],
  );
});
