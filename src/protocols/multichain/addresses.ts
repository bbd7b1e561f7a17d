import { createECDH, createHash } from 'node:crypto';
import { base58 } from '@scure/base';
import { tryOrUndefined } from '#core/errors.ts';

/**
 * The chain-specific parameters for encoding addresses and keys, in hexadecimal as `getblockchainparams` returns them.
 */
export interface AddressFormat {
  readonly 'address-pubkeyhash-version': string;
  readonly 'address-scripthash-version': string;
  readonly 'private-key-version': string;
  readonly 'address-checksum-value': string;
}

/** The parameters needed to encode the address of a public key. */
export type PublicAddressFormat = Pick<AddressFormat, 'address-pubkeyhash-version' | 'address-checksum-value'>;

export const derivePublicKeyAddress = (publicKey: Buffer, format: PublicAddressFormat): string =>
  encodeBase58Check(computeHash160(publicKey), decodeHex(format['address-pubkeyhash-version']), format);

/** Returns undefined if `text` is not a private key of this chain. */
export function derivePrivateKeyAddress(text: string, format: AddressFormat): string | undefined {
  const secret = decodeBase58Check(text, decodeHex(format['private-key-version']), format);
  if (secret === undefined) return undefined;
  try {
    const publicKey = derivePublicKey(secret);
    return publicKey && derivePublicKeyAddress(publicKey, format);
  } finally {
    secret.fill(0);
  }
}

/** `script` is a redeem script in hexadecimal. */
export const deriveScriptAddress = (script: string, format: AddressFormat): string =>
  encodeBase58Check(computeHash160(decodeHex(script)), decodeHex(format['address-scripthash-version']), format);

/** `secret` is 32 bytes, followed by a 1 if the public key is compressed. Returns undefined for anything else. */
function derivePublicKey(secret: Buffer): Buffer | undefined {
  const isCompressed = secret.length === 33 && secret[32] === 1;
  if (!isCompressed && secret.length !== 32) return undefined;
  const curve = createECDH('secp256k1');
  try {
    curve.setPrivateKey(secret.subarray(0, 32));
  } catch {
    // The key is zero, or not below the curve's order.
    return undefined;
  }
  return curve.getPublicKey(null, isCompressed ? 'compressed' : 'uncompressed');
}

/**
 * MultiChain splits the payload into equal parts, each preceded by one version byte. The last part takes the remainder.
 */
function encodeBase58Check(payload: Buffer, version: Buffer, format: ChecksumFormat): string {
  const part = getPayloadBytesPerVersionByte(payload.length, version);
  const body = Buffer.concat(
    [...version].flatMap((byte, at) => {
      const end = at === version.length - 1 ? payload.length : (at + 1) * part;
      return [Buffer.of(byte), payload.subarray(at * part, end)];
    }),
  );
  return base58.encode(Buffer.concat([body, computeChecksum(body, format)]));
}

/** Returns the payload, or undefined if the version or the checksum does not match this chain. */
function decodeBase58Check(text: string, version: Buffer, format: AddressFormat): Buffer | undefined {
  const bytes = tryOrUndefined(() => Buffer.from(base58.decode(text)));
  if (bytes === undefined || bytes.length <= version.length + CHECKSUM_BYTES) return undefined;
  const body = bytes.subarray(0, -CHECKSUM_BYTES);
  const part = getPayloadBytesPerVersionByte(body.length - version.length, version);
  const versionOffsets = [...version.keys()].map((at) => at * (part + 1));
  const isOurs =
    computeChecksum(body, format).equals(bytes.subarray(-CHECKSUM_BYTES)) &&
    versionOffsets.every((offset, at) => body[offset] === version[at]);
  const payload = isOurs ? Buffer.from(body.filter((_, at) => !versionOffsets.includes(at))) : undefined;
  bytes.fill(0);
  return payload;
}

const CHECKSUM_BYTES = 4;

type ChecksumFormat = Pick<AddressFormat, 'address-checksum-value'>;

const getPayloadBytesPerVersionByte = (length: number, version: Buffer): number => Math.floor(length / version.length);

function computeChecksum(body: Buffer, format: ChecksumFormat): Buffer {
  const mask = decodeHex(format['address-checksum-value']);
  const digest = computeDigest('sha256', computeDigest('sha256', body));
  return Buffer.from(digest.subarray(0, CHECKSUM_BYTES).map((byte, at) => byte ^ (mask[at] ?? 0)));
}

const computeHash160 = (bytes: Buffer): Buffer => computeDigest('ripemd160', computeDigest('sha256', bytes));

const computeDigest = (name: 'sha256' | 'ripemd160', bytes: Buffer): Buffer => createHash(name).update(bytes).digest();

const decodeHex = (hex: string): Buffer => Buffer.from(hex, 'hex');
