import { generateKeyPairSync, hash } from 'node:crypto';
import { encodeMessage, wrapVersionedMessage } from '#protocols/canton/protobuf.ts';

export interface PublicKey {
  readonly fingerprint: string;
  readonly message: Buffer;
}

/** A new key of the kind that Canton creates by default. */
export function generatePublicKey(purpose: 'signing' | 'encryption'): PublicKey {
  const isSigning = purpose === 'signing';
  const { publicKey } = isSigning ? generateKeyPairSync('ed25519') : generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const der = publicKey.export({ type: 'spki', format: 'der' });

  const hashed = Buffer.concat([Buffer.from([0, 0, 0, 12]), isSigning ? der.subarray(-32) : der]);
  const message = encodeMessage([isSigning ? 1 : 2, encodeMessage([2, 4n], [3, der])]);
  return { fingerprint: `1220${hash('sha256', hashed)}`, message };
}

/** An `OwnerToKeyMapping`, as `common_topology_transactions.instance` has it. */
export function encodeKeyMapping(...keys: PublicKey[]): Buffer {
  const mapping = encodeMessage([1, Buffer.from('PAR::bank')], ...keys.map(({ message }) => [2, message] as const));
  const transaction = wrapVersionedMessage(encodeMessage([1, 1n], [3, encodeMessage([4, mapping])]));
  return wrapVersionedMessage(encodeMessage([1, transaction], [2, Buffer.from('signature')]));
}
