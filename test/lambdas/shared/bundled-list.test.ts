import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { DeliveryList } from '../../../lambdas/deliver-member/contract.ts';
import { ApiList } from '../../../lambdas/member-api/contract.ts';
import { readBundledListFile } from '../../../lambdas/shared/bundled-list.ts';

describe('the member list bundled with a Lambda', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-list-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));
  const write = (text: string) => writeFileSync(join(folder, 'list.json'), text);

  test('a Lambda reads the consortium members and their AWS accounts from a file packaged with its code', () => {
    const list = { members: { 'bank-a': '333333333333' }, chains: { consortium: { enabled: true, timesADay: 4 } } };
    write(JSON.stringify(list));
    expect(readBundledListFile(folder, ApiList)).toEqual(list);
    const delivery = { members: list.members, off: ['bank-a'] };
    write(JSON.stringify(delivery));
    expect(readBundledListFile(folder, DeliveryList)).toEqual(delivery);
  });

  test.each([
    ['is not there', undefined],
    ['is not JSON', '{"members":{"bank-a":"333333333333"}'],
    ['is empty', ''],
    ['names no members', '{"off":[]}'],
    ['has an account id of the wrong length', '{"members":{"bank-a":"33333333333"},"off":[]}'],
    ['has an account that is a number', '{"members":{"bank-a":333333333333},"off":[]}'],
    ['has an invalid member id', '{"members":{"Bank A":"333333333333"},"off":[]}'],
    ['has an unknown field', '{"members":{},"off":[],"accounts":{"bank-a":"333333333333"}}'],
  ])('a consortium member list that %s is refused with a named error', (_, text) => {
    if (text !== undefined) write(text);
    expect(() => readBundledListFile(folder, DeliveryList)).toThrow(
      expect.objectContaining({
        name: 'MemberListUnreadable',
        message: expect.not.stringContaining('333'),
        remedy: expect.stringContaining('Deploy the stack again'),
      }),
    );
  });
});
