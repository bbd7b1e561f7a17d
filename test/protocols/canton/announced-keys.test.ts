import { expect, test } from '@jest/globals';
import { buildInventoryNotes, describeForgottenKeyChanges, getBackupInventory } from '#core/rotation/inventory.ts';
import { selectKeyChanges } from '#core/rotation/key-log.ts';
import { buildKeyLog, listAnnouncedKeys } from '#protocols/canton/announced-keys.ts';
import { queryInventory } from '#protocols/canton/inventory.ts';
import { encodeKeyMapping, generatePublicKey } from '../../support/sets/key-mappings.ts';
import { bytea, NAMESPACE } from '../../support/sets/participant-rows.ts';
import { queryRows } from '../../support/sets/row-facts.ts';

const SIGNING = generatePublicKey('signing');
const NEXT_SIGNING = generatePublicKey('signing');
const ENCRYPTION = generatePublicKey('encryption');

const HISTORY = [
  encodeKeyMapping(SIGNING),
  encodeKeyMapping(SIGNING, ENCRYPTION),
  encodeKeyMapping(SIGNING, ENCRYPTION, NEXT_SIGNING),
  encodeKeyMapping(ENCRYPTION, NEXT_SIGNING),
];

/** The synchronizer's store has all of the history, and the node's own its first `ownSerial` mappings. */
function readInventory(ownSerial: number) {
  const toRows = (store: string, count: number) =>
    HISTORY.slice(0, count).map((instance, index) => ({
      store_id: store,
      transaction_type: '4',
      namespace: NAMESPACE,
      identifier: 'bank',
      is_proposal: 'f',
      serial_counter: String(index + 1),
      instance: bytea(instance),
    }));
  const tables = {
    common_node_id: [{ identifier: 'bank', namespace: NAMESPACE }],
    common_static_strings: [
      { id: '1', string: 'Authorized', source: '3' },
      { id: '2', string: 'sync::1220', source: '3' },
    ],
    common_topology_transactions: [...toRows('1', ownSerial), ...toRows('2', HISTORY.length)],
  };
  return queryInventory(queryRows(() => tables));
}

test('the key changes that a restored node has forgotten are listed in their order', async () => {
  const calls = [
    `add_key("${ENCRYPTION.fingerprint}", KeyPurpose.Encryption)`,
    `add_key("${NEXT_SIGNING.fingerprint}", KeyPurpose.Signing)`,
    `remove_key("${SIGNING.fingerprint}", KeyPurpose.Signing)`,
  ];
  expect(describeForgottenKeyChanges('bank', await readInventory(1))?.remedy).toContain(calls.join(', then '));
});

test('a newer backup shows the key changes since an older one', async () => {
  const notes = Object.entries(buildInventoryNotes(await readInventory(4)));
  const { keyLog } = getBackupInventory(Object.fromEntries(notes.map(([key, text]) => [`bank.${key}`, text])), 'bank');

  expect(selectKeyChanges([keyLog], 3, 1)).toEqual([
    { serial: 4, call: 'remove_key', purpose: 'signing', fingerprint: SIGNING.fingerprint },
  ]);
});

test('no change is listed if one of the mappings cannot be read', () => {
  const damaged = HISTORY.map((bytes, index) => [index + 1, index === 3 ? bytes.subarray(0, -20) : bytes] as const);

  expect(selectKeyChanges([buildKeyLog(new Map(damaged))], 1, 3)).toEqual([]);
  expect(listAnnouncedKeys(Buffer.from('not a transaction'))).toEqual([]);
});
