import { computeCantonHash } from '../announced-keys.ts';
import { type Hosting, KEYS_FIELD, PERMISSIONS } from '../export/hosting.ts';
import { PARTY_TO_PARTICIPANT, REPLACE } from '../export/topology-stores.ts';
import { encodeMessage, wrapVersionedMessage } from '../protobuf.ts';

// Source: `topology.proto` and `crypto.proto` of Canton's protocol.

/** `HashPurpose.TopologyTransactionSignature`. */
const TRANSACTION_PURPOSE = 11;
/** `HOSTING_STATE_ACTIVE`, which only the format 31 has. */
const ACTIVE = 4n;

export interface NewHosting extends Pick<Hosting, 'serial' | 'threshold' | 'signingKeys'> {
  readonly party: string;
  readonly participant: string;
  readonly permission: (typeof PERMISSIONS)[number];
  readonly format: 30 | 31;
}

/** Encodes the versioned `TopologyTransaction` that hosts a party on one participant alone. */
export function encodeHostingTransaction(hosting: NewHosting): Buffer {
  const { party, participant, permission, serial, threshold, signingKeys, format } = hosting;
  const host = encodeMessage(
    [1, Buffer.from(participant.replace(/^PAR::/, ''))],
    [2, BigInt(PERMISSIONS.indexOf(permission))],
    [3, format === 31 ? ACTIVE : undefined],
  );
  const keys = signingKeys?.keys.map((key) => [1, Buffer.from(key, 'base64')] as const);
  const mapping = encodeMessage(
    [1, Buffer.from(party)],
    [2, BigInt(threshold)],
    [3, host],
    [KEYS_FIELD[format] ?? 0, keys && encodeMessage(...keys, [2, BigInt(signingKeys?.threshold ?? 0)])],
  );

  const transaction = encodeMessage(
    [1, BigInt(REPLACE)],
    [2, BigInt(serial)],
    [3, encodeMessage([PARTY_TO_PARTICIPANT, mapping])],
  );
  return encodeMessage([1, transaction], [2, BigInt(format)]);
}

/** In hexadecimal digits. An owner signs these 34 bytes. */
export const hashTransaction = (transaction: Buffer): string => computeCantonHash(TRANSACTION_PURPOSE, transaction);

/** Encodes a versioned `SignedTopologyTransaction` from encoded signatures. */
export const encodeSignedTransaction = (transaction: Buffer, signatures: readonly Buffer[]): Buffer =>
  wrapVersionedMessage(encodeMessage([1, transaction], ...signatures.map((each) => [2, each] as const)));
