import { createECDH, createHash } from 'node:crypto';
import { base58 } from '@scure/base';

/** What a chain writes its addresses and keys with; each chain has its own. Hexadecimal, as `getblockchainparams` says it. */
export interface AddressForm {
  readonly 'address-pubkeyhash-version': string;
  readonly 'address-scripthash-version': string;
  readonly 'private-key-version': string;
  readonly 'address-checksum-value': string;
}

/** What addresses of public keys are written with. */
export type PublicForm = Pick<AddressForm, 'address-pubkeyhash-version' | 'address-checksum-value'>;

export const addressOfPublicKey = (publicKey: Buffer, form: PublicForm): string =>
  encoded(hash160(publicKey), bytesOf(form['address-pubkeyhash-version']), form);

/** The address that a private key signs for; undefined for text that is no key of this chain. */
export function addressOfKey(text: string, form: AddressForm): string | undefined {
  const secret = decoded(text, bytesOf(form['private-key-version']), form);
  if (secret === undefined) return undefined;
  try {
    const publicKey = publicKeyOf(secret);
    return publicKey && addressOfPublicKey(publicKey, form);
  } finally {
    secret.fill(0);
  }
}

/** The address of a redeem script in hexadecimal. */
export const addressOfScript = (script: string, form: AddressForm): string =>
  encoded(hash160(bytesOf(script)), bytesOf(form['address-scripthash-version']), form);

/** 32 bytes, and behind them a 1 if the public key is written in its short form. Undefined for anything else. */
function publicKeyOf(secret: Buffer): Buffer | undefined {
  const isShort = secret.length === 33 && secret[32] === 1;
  if (!isShort && secret.length !== 32) return undefined;
  const curve = createECDH('secp256k1');
  try {
    curve.setPrivateKey(secret.subarray(0, 32));
  } catch {
    // Zero, or not below the curve's order.
    return undefined;
  }
  return curve.getPublicKey(null, isShort ? 'compressed' : 'uncompressed');
}

/** Each byte of the version stands before a part of the payload, all as long as the first; the last has the rest too. */
function encoded(payload: Buffer, version: Buffer, form: Checked): string {
  const part = partLength(payload.length, version);
  const body = Buffer.concat(
    [...version].flatMap((byte, at) => {
      const end = at === version.length - 1 ? payload.length : (at + 1) * part;
      return [Buffer.of(byte), payload.subarray(at * part, end)];
    }),
  );
  return base58.encode(Buffer.concat([body, checksum(body, form)]));
}

/** The payload; undefined where version or checksum are not this chain's. */
function decoded(text: string, version: Buffer, form: AddressForm): Buffer | undefined {
  const bytes = bytesIn(text);
  if (bytes === undefined || bytes.length <= version.length + CHECKSUM_BYTES) return undefined;
  const body = bytes.subarray(0, -CHECKSUM_BYTES);
  const part = partLength(body.length - version.length, version);
  const places = [...version.keys()].map((at) => at * (part + 1));
  const isOurs =
    checksum(body, form).equals(bytes.subarray(-CHECKSUM_BYTES)) &&
    places.every((place, at) => body[place] === version[at]);
  const payload = isOurs ? Buffer.from(body.filter((_, at) => !places.includes(at))) : undefined;
  bytes.fill(0);
  return payload;
}

function bytesIn(text: string): Buffer | undefined {
  try {
    return Buffer.from(base58.decode(text));
  } catch {
    return undefined;
  }
}

const CHECKSUM_BYTES = 4;

type Checked = Pick<AddressForm, 'address-checksum-value'>;

const partLength = (length: number, version: Buffer): number => Math.floor(length / version.length);

function checksum(body: Buffer, form: Checked): Buffer {
  const mask = bytesOf(form['address-checksum-value']);
  const digest = digestOf('sha256', digestOf('sha256', body));
  return Buffer.from(digest.subarray(0, CHECKSUM_BYTES).map((byte, at) => byte ^ (mask[at] ?? 0)));
}

const hash160 = (bytes: Buffer): Buffer => digestOf('ripemd160', digestOf('sha256', bytes));

const digestOf = (name: 'sha256' | 'ripemd160', bytes: Buffer): Buffer => createHash(name).update(bytes).digest();

const bytesOf = (hex: string): Buffer => Buffer.from(hex, 'hex');
