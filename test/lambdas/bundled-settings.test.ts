import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { SETTINGS_FILE } from '#core/step.ts';
import { readBundledSettings } from '#lambdas/bundled-settings.ts';
import { deliverMember } from '#lambdas/deliver-member/contract.ts';
import { retainNode } from '#lambdas/retain-node/contract.ts';
import { serve } from '#lambdas/serve.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-settings-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const write = (text: string) => writeFileSync(join(folder, SETTINGS_FILE), text);
const POLICY = { keep: { keepLast: 2 }, timeZone: 'UTC' };

test('a Lambda reads its settings from the file next to its code, and not from the released variable', () => {
  write(JSON.stringify(POLICY));
  const RETENTION = JSON.stringify({ ...POLICY, keep: { keepLast: 1 } });

  expect(readBundledSettings(retainNode, { RETENTION }, folder)).toEqual(POLICY);
});

test('settings with a token come from the variable that the file names', () => {
  write('{"inVariable":"RETENTION"}');

  expect(readBundledSettings(retainNode, { RETENTION: JSON.stringify(POLICY) }, folder)).toEqual(POLICY);
});

test.each([
  ['are missing', undefined],
  ['are not JSON', '{"members":{"bank-a":"333333333333"}'],
  ['are empty', ''],
  ['are null', 'null'],
  ['name no members', '{"off":[]}'],
  ['have an account id of the wrong length', '{"members":{"bank-a":"33333333333"},"off":[]}'],
  ['have an account that is a number', '{"members":{"bank-a":333333333333},"off":[]}'],
  ['have an invalid member id', '{"members":{"Bank A":"333333333333"},"off":[]}'],
  ['have an unknown field', '{"members":{},"off":[],"accounts":{"bank-a":"333333333333"}}'],
  ['name a variable that is not set', '{"inVariable":"RETENTION"}'],
])('settings that %s are refused with a remedy, and not quoted', (_, text) => {
  if (text !== undefined) write(text);

  expect(() => readBundledSettings(deliverMember, {}, folder)).toThrow(
    expect.objectContaining({
      name: 'SettingsUnreadable',
      message: expect.not.stringContaining('33333333333'),
      remedy: expect.stringContaining('Deploy the stack again'),
    }),
  );
});

test('the error names the setting that is invalid', () => {
  write(JSON.stringify({ ...POLICY, keep: { keepLast: 0 } }));

  expect(() => readBundledSettings(retainNode, {}, folder)).toThrow('are missing or invalid: keep.keepLast: ');
});

test('retention without its settings fails before it has the means to delete', () => {
  const environment = Object.fromEntries(
    [...retainNode.env, 'RETENTION'].map((name) => [name, JSON.stringify(POLICY)]),
  );
  const createPorts = jest.fn();

  expect(() => serve(retainNode, () => Promise.reject(new Error('ran')), createPorts, environment)).toThrow(
    'the settings of retain-node',
  );
  expect(createPorts).not.toHaveBeenCalled();
});
