import { createECDH, createHash } from 'node:crypto';
import { base58 } from '@scure/base';
import type { AddressFormat } from '#protocols/multichain/addresses.ts';

/** A private key as a node has it. */
export interface WalletKey {
  readonly text: string;
  readonly publicKey: string;
  readonly address: string;
}

/** Derives the encoded private key, public key and address of a 32-byte secret in the chain's format. */
export function deriveKey(secret: Buffer, form: AddressFormat): WalletKey {
  const curve = createECDH('secp256k1');
  curve.setPrivateKey(secret);
  const publicKey = curve.getPublicKey('hex', 'compressed');
  return {
    publicKey,
    text: encodeBase58Check(Buffer.concat([secret, Buffer.of(1)]), form['private-key-version'], form),
    address: derivePublicKeyAddress(publicKey, form),
  };
}

/** Parses an encoded private key. Returns undefined if a node would reject it. */
export function readKey(text: string, form: AddressFormat): WalletKey | undefined {
  const secret = decodeBase58Check(text, form['private-key-version'], form);
  return secret?.length === 33 && secret[32] === 1 ? deriveKey(secret.subarray(0, 32), form) : undefined;
}

export const isAddress = (text: string, form: AddressFormat): boolean =>
  [form['address-pubkeyhash-version'], form['address-scripthash-version']].some(
    (version) => decodeBase58Check(text, version, form)?.length === 20,
  );

export const isScriptAddress = (text: string, form: AddressFormat): boolean =>
  decodeBase58Check(text, form['address-scripthash-version'], form)?.length === 20;

export const derivePublicKeyAddress = (publicKey: string, form: AddressFormat): string =>
  encodeBase58Check(hash160(publicKey), form['address-pubkeyhash-version'], form);

export const deriveScriptAddress = (script: string, form: AddressFormat): string =>
  encodeBase58Check(hash160(script), form['address-scripthash-version'], form);

const hash160 = (hex: string): Buffer =>
  createHash('ripemd160').update(createHash('sha256').update(hex, 'hex').digest()).digest();

function encodeBase58Check(payload: Buffer, version: string, form: AddressFormat): string {
  const marks = version.match(/../g) ?? [];
  const size = Math.floor(payload.length / marks.length);
  const last = marks.length - 1;
  const body = marks.map(
    (mark, n) => `${mark}${payload.toString('hex', n * size, n < last ? (n + 1) * size : undefined)}`,
  );
  return base58.encode(Buffer.from(`${body.join('')}${computeChecksum(body.join(''), form)}`, 'hex'));
}

function decodeBase58Check(text: string, version: string, form: AddressFormat): Buffer | undefined {
  if (!/^[1-9A-HJ-NP-Za-km-z]+$/.test(text)) return undefined;
  const hex = Buffer.from(base58.decode(text)).toString('hex');
  const body = hex.slice(0, -8);
  const sum = hex.slice(-8);
  const marks = version.match(/../g) ?? [];
  const size = Math.floor((body.length / 2 - marks.length) / marks.length) * 2;
  const parts = marks.map((_, n) =>
    body.slice(n * (size + 2), n < marks.length - 1 ? (n + 1) * (size + 2) : undefined),
  );
  const isOurs = computeChecksum(body, form) === sum && parts.every((part, n) => part.startsWith(marks[n] ?? ''));
  return isOurs ? Buffer.from(parts.map((part) => part.slice(2)).join(''), 'hex') : undefined;
}

function computeChecksum(body: string, form: AddressFormat): string {
  const twice = createHash('sha256').update(createHash('sha256').update(body, 'hex').digest()).digest();
  const mixed = twice.readUInt32BE(0) ^ Number.parseInt(form['address-checksum-value'], 16);
  return (mixed >>> 0).toString(16).padStart(8, '0');
}
