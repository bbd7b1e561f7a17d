import { expect, test } from '@jest/globals';
import {
  buildInventoryNotes,
  type CantonInventory,
  describeChanges,
  describeForgottenKeyChanges,
  findChanges,
  getBackupInventory,
} from '#core/rotation/inventory.ts';

const store = (inventory: CantonInventory) =>
  getBackupInventory(
    Object.fromEntries(Object.entries(buildInventoryNotes(inventory)).map(([name, text]) => [`bank.${name}`, text])),
    'bank',
  );

test('comparing a node with its backup lists each newly added key or Daml package once', () => {
  const saved = { keys: ['a'], packages: ['p'], keySerial: 1 };
  const newer = { keys: ['a', 'b'], packages: ['p', 'q=bonds-1.0', 'r'], keySerial: 3 };
  expect(describeChanges(findChanges(saved, newer, { keys: ['b', 'c'], keySerial: 2 }))).toEqual([
    'the key b',
    'the key c',
    'the DAR bonds-1.0 with id q',
    '2 key changes',
  ]);
});

test('no Daml packages are reported as new if the backup has no package list', () => {
  expect(describeChanges(findChanges(store({}), { packages: ['p'], keySerial: 4 }))).toEqual([]);
});

test('a node’s smart-contract (Daml) package is reported as not backed up if the backup lists zero packages', () => {
  expect(describeChanges(findChanges(store({ packages: [] }), { packages: ['p'] }))).toEqual(['packages p']);
});

test('comparing a node with its backup ignores keys and Daml packages that only the backup has', () => {
  const saved = store({ packages: ['p=bonds-1.0', 'q'], keySerial: 3 });
  expect(describeChanges(findChanges(saved, { packages: ['p'], keySerial: 1 }))).toEqual([]);
});

test('a Canton node is reported as missing a key change only if its key version is below the network’s', () => {
  const describe = (keySerial: number) => describeForgottenKeyChanges('bank', { keySerial, confirmedKeySerial: 3 });
  expect(describe(2)?.what).toMatch(/^bank has forgotten 1 key change,/);
  expect([describe(3), describe(4)]).toEqual([undefined, undefined]);
});
