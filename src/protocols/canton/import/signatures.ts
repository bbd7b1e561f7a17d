import { createPublicKey, verify } from 'node:crypto';
import * as z from 'zod';
import { tryOrUndefined } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { computeFingerprint, ED25519_PREFIX } from '../announced-keys.ts';
import { Message } from '../export/message.ts';
import { encodeMessage } from '../protobuf.ts';
import { SignaturesUnreadable } from './errors.ts';

/** Other members are allowed, so that owners can add the signature to their line of the hashes. */
const SignatureLine = z.object({ party: z.string(), signature: z.string().nullish() });

export interface OwnerSignature {
  readonly party: string;
  readonly bytes: Buffer;
  /** Its file and line, for messages. */
  readonly where: string;
}

/** Reads JSON Lines whose signatures are in hexadecimal digits or base64. Throws `SignaturesUnreadable`. */
export function parseSignatures(file: string, text: string): OwnerSignature[] {
  if (text.trim() === '') throw new SignaturesUnreadable(file, 'it is empty');

  return text.split(/\r\n?|\n/).flatMap((line, index) => {
    if (line.trim() === '') return [];

    const parsed = SignatureLine.safeParse(tryParseJson(line.trim())).data;
    if (parsed === undefined)
      throw new SignaturesUnreadable(file, `line ${index + 1} is not one JSON object with a party`);
    const signature = parsed.signature?.trim() ?? '';
    if (signature === '') return [];

    const [, digits] = /^(?:0x)?((?:[0-9a-f]{2})+)$/i.exec(signature) ?? [];
    const bytes = digits === undefined ? Buffer.from(signature, 'base64') : Buffer.from(digits, 'hex');
    return { party: parsed.party.trim(), bytes, where: `${file}, line ${index + 1}` };
  });
}

interface Scheme {
  /** The digest that the algorithm applies to the hash. */
  readonly digest: 'sha256' | 'sha384' | null;
  /** Values of Canton's `SignatureFormat` and `SigningAlgorithmSpec`. */
  readonly format: bigint;
  readonly algorithm: bigint;
}

const DER = 2n;
const CONCAT = 3n;

/** By Node's name of the curve, or of the key's type. */
const SCHEMES: Readonly<Record<string, Scheme>> = {
  ed25519: { digest: null, format: CONCAT, algorithm: 1n },
  prime256v1: { digest: 'sha256', format: DER, algorithm: 2n },
  secp256k1: { digest: 'sha256', format: DER, algorithm: 2n },
  secp384r1: { digest: 'sha384', format: DER, algorithm: 3n },
  'ml-dsa-65': { digest: null, format: DER, algorithm: 4n },
};

const RAW_ED25519_BYTES = 32;

export interface PublicKey {
  readonly fingerprint: string;
  /** X.509's `SubjectPublicKeyInfo`. */
  readonly der: Buffer;
}

/** Reads Canton's `SigningPublicKey`. Old ones have a raw Ed25519 key. */
export function parsePublicKey(encoded: Buffer): PublicKey {
  const key = new Message('a public key', encoded).getBytes(3);
  const der = key.length === RAW_ED25519_BYTES ? Buffer.concat([ED25519_PREFIX, key]) : key;
  return { fingerprint: computeFingerprint(der), der };
}

/** Returns Canton's encoded `Signature`, or undefined unless this key has signed the hash. */
export function verifySignature(hash: string, { der, fingerprint }: PublicKey, signature: Buffer): Buffer | undefined {
  const key = tryOrUndefined(() => createPublicKey({ key: der, format: 'der', type: 'spki' }));
  const scheme = SCHEMES[key?.asymmetricKeyDetails?.namedCurve ?? key?.asymmetricKeyType ?? ''];
  if (key === undefined || scheme === undefined) return undefined;
  if (!verify(scheme.digest, Buffer.from(hash, 'hex'), key, signature)) return undefined;

  return encodeMessage([1, scheme.format], [2, signature], [3, Buffer.from(fingerprint)], [4, scheme.algorithm]);
}
