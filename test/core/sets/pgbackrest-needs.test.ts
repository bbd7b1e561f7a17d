import { expect, test } from '@jest/globals';
import {
  addKeptSettings,
  formatSettings,
  omitKeptNeeds,
  parsePgBackRestNeeds,
  resolveSettings,
} from '#core/sets/pgbackrest-needs.ts';

const CONFIG = `[global]
repo-path=/old
repo1-s3-key-secret=login
# repo1-type=azure
[global:restore]
process-max=4
[main]
repo1-path = /own
repo1-cipher-pass=a=phrase
pg1-port=1
[other]
repo2-cipher-pass=foreign`;
const settings = resolveSettings('main', CONFIG, 'PGBACKREST_PG1_PORT=2\nPGBACKREST_CONFIG=/file\n');
const needs = {
  settings,
  command: ['postgres', '-c', 'primary_conninfo=argument'],
  files: [{ path: '/pg_hba.conf', text: 'ldap' }],
  folders: [],
};

test('a stanza’s settings follow pgBackRest’s precedence, and leave other stanzas out', () => {
  expect(formatSettings('main', settings)).toBe(
    '\n[main]\nrepo1-s3-key-secret=login\nrepo1-path=/own\nrepo1-cipher-pass=a=phrase\npg1-port=2\n\n[main:restore]\nprocess-max=4\n',
  );
});

test('a store’s login is never stored, and other secrets only with encryption', () => {
  const findSecrets = (isEncrypted: boolean) =>
    JSON.stringify(omitKeptNeeds(needs, isEncrypted)).match(/login|phrase|argument|ldap/g);
  expect([findSecrets(true), findSecrets(false)]).toEqual([['phrase', 'argument', 'ldap'], null]);
});

test('only the kept settings come from the machine', () => {
  const atHand = resolveSettings('main', CONFIG.replace('/own', '/live'), '');
  expect(addKeptSettings(omitKeptNeeds(needs, false).settings, atHand)).toEqual(settings);
});

test('a backup of an earlier release has no needs', () => {
  expect(parsePgBackRestNeeds(Buffer.from('{"stanza":"main"}'))).toBeUndefined();
});
