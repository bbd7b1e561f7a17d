import { expect, test } from '@jest/globals';
import {
  buildInventoryNotes,
  describeChanges,
  describeForgottenKeyChanges,
  findChanges,
  getBackupInventory,
  type Inventory,
} from '../../../src/core/rotation/inventory.ts';

const store = (inventory: Inventory) =>
  getBackupInventory(
    Object.fromEntries(Object.entries(buildInventoryNotes(inventory)).map(([name, text]) => [`bank.${name}`, text])),
    'bank',
  );

test('each key or Daml package that a node got since its backup is listed once', () => {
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

test('a Daml package is reported as new if the backup’s package list is empty', () => {
  expect(describeChanges(findChanges(store({ packages: [] }), { packages: ['p'] }))).toEqual(['packages p']);
});

test('Daml packages and keys that only the backup has are not reported as changes', () => {
  const saved = store({ packages: ['p=bonds-1.0', 'q'], keySerial: 3 });
  expect(describeChanges(findChanges(saved, { packages: ['p'], keySerial: 1 }))).toEqual([]);
});

test('a key rotation is reported as lost only if the synchronizer knows a newer key than the node', () => {
  const describe = (keySerial: number) => describeForgottenKeyChanges('bank', { keySerial, confirmedKeySerial: 3 });
  expect(describe(2)?.what).toMatch(/^bank has forgotten 1 key change,/);
  expect([describe(3), describe(4)]).toEqual([undefined, undefined]);
});
