import { generateKeyPairSync, hash, type KeyObject } from 'node:crypto';
import { expect, test } from '@jest/globals';
import {
  buildInventoryNotes,
  describeForgottenKeyChanges,
  getBackupInventory,
} from '../../../src/core/rotation/inventory.ts';
import { selectKeyChanges } from '../../../src/core/rotation/key-log.ts';
import { buildKeyLog, listAnnouncedKeys } from '../../../src/protocols/canton/announced-keys.ts';
import { queryInventory } from '../../../src/protocols/canton/inventory.ts';
import { encodeMessage, wrapVersionedMessage } from '../../../src/protocols/canton/protobuf.ts';
import { bytea, NAMESPACE } from '../../support/sets/participant-rows.ts';
import { queryRows } from '../../support/sets/row-facts.ts';

function toKey(publicKey: KeyObject) {
  const der = publicKey.export({ type: 'spki', format: 'der' });
  const isSigning = publicKey.asymmetricKeyType === 'ed25519';
  const hashed = Buffer.concat([Buffer.from([0, 0, 0, 12]), isSigning ? der.subarray(-32) : der]);
  const message = encodeMessage([isSigning ? 1 : 2, encodeMessage([2, 4n], [3, der])]);
  return { fingerprint: `1220${hash('sha256', hashed)}`, message };
}

const SIGNING = toKey(generateKeyPairSync('ed25519').publicKey);
const NEXT_SIGNING = toKey(generateKeyPairSync('ed25519').publicKey);
const ENCRYPTION = toKey(generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey);

function toTransaction(...keys: (typeof SIGNING)[]): Buffer {
  const mapping = encodeMessage([1, Buffer.from('PAR::bank')], ...keys.map(({ message }) => [2, message] as const));
  const transaction = wrapVersionedMessage(encodeMessage([1, 1n], [3, encodeMessage([4, mapping])]));
  return wrapVersionedMessage(encodeMessage([1, transaction], [2, Buffer.from('signature')]));
}

const HISTORY = [
  toTransaction(SIGNING),
  toTransaction(SIGNING, ENCRYPTION),
  toTransaction(SIGNING, ENCRYPTION, NEXT_SIGNING),
  toTransaction(ENCRYPTION, NEXT_SIGNING),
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
