import { generateKeyPairSync, sign } from 'node:crypto';
import { computeFingerprint } from '#protocols/canton/announced-keys.ts';
import { encodeMessage } from '#protocols/canton/protobuf.ts';

/** Those that Canton allows by default. */
export const CURVES = ['ed25519', 'P-256', 'P-384', 'secp256k1'] as const;
type Curve = (typeof CURVES)[number];

const DIGESTS = { ed25519: null, 'P-256': 'sha256', 'P-384': 'sha384', secp256k1: 'sha256' } as const;

/** A key of an external party's owner. */
export interface OwnerKey {
  readonly curve: Curve;
  readonly der: Buffer;
  readonly fingerprint: string;
  /** As Canton's `SigningPublicKey`. */
  readonly encoded: Buffer;
  /** Both are in hexadecimal digits. */
  sign(hash: string): string;
}

export function createOwnerKey(curve: Curve = 'ed25519'): OwnerKey {
  const { publicKey, privateKey } =
    curve === 'ed25519' ? generateKeyPairSync(curve) : generateKeyPairSync('ec', { namedCurve: curve });
  const der = publicKey.export({ format: 'der', type: 'spki' });
  return {
    curve,
    der,
    fingerprint: computeFingerprint(der),
    encoded: encodeMessage([2, 4n], [3, der]),
    sign: (hash) => sign(DIGESTS[curve], Buffer.from(hash, 'hex'), privateKey).toString('hex'),
  };
}
