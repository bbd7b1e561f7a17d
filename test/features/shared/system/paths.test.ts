import { homedir } from 'node:os';
import { expect, test } from '@jest/globals';
import { resolveUserPath } from '#features/shared/system/paths.ts';

test.each([
  ['~/usb/vault', `${homedir()}/usb/vault`],
  ['~', homedir()],
  ['./~/vault', '/etc/ledgerhold/~/vault'],
  ['vault', '/etc/ledgerhold/vault'],
  ['../vault', '/etc/vault'],
  ['/srv/~/vault', '/srv/~/vault'],
])('the configured path %s resolves to %s', (written, meant) => {
  expect(resolveUserPath('/etc/ledgerhold', written)).toBe(meant);
});

test('a path that starts with ~user is refused, not expanded', () => {
  expect(() => resolveUserPath('/etc', '~anna/vault')).toThrow('another user');
});
