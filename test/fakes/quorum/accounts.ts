import { randomBytes } from 'node:crypto';
import { type Input, RLP } from '@ethereumjs/rlp';
import secp256k1 from 'secp256k1';
import { createKeccak256, toHex } from '#protocols/ethereum/blocks/keccak.ts';

export const keccak = await createKeccak256();

/** The key of a node or of a sender. */
export interface Account {
  readonly key: Uint8Array;
  readonly address: string;
  /** The public key, as an enode URL has it. */
  readonly id: string;
}

export interface Transfer {
  readonly nonce: number;
  readonly to: string;
  readonly value: bigint;
  readonly data: string;
}

export interface Transaction extends Transfer {
  readonly hash: string;
  readonly from: string;
}

export const toBytes = (digits: string): Buffer => Buffer.from(digits.replace(/^0x/, ''), 'hex');
export const toBigInt = (bytes: Uint8Array | undefined): bigint => BigInt(`0x0${toHex(bytes ?? Buffer.of()).slice(2)}`);
export const toQuantity = (value: number | bigint): string => `0x${value.toString(16)}`;
export const toWord = (value: number | bigint | string): string => `0x${BigInt(value).toString(16).padStart(64, '0')}`;

const deriveAddress = (publicKey: Uint8Array): string => toHex(keccak(publicKey.subarray(1)).subarray(12));

export function createAccount(key: Uint8Array = randomBytes(32)): Account {
  const publicKey = secp256k1.publicKeyCreate(key, false);
  return { key, address: deriveAddress(publicKey), id: toHex(publicKey.subarray(1)).slice(2) };
}

/** 65 bytes: r, s and the recovery number. */
export function sign(hash: Uint8Array, { key }: Account): Uint8Array {
  const { signature, recid } = secp256k1.ecdsaSign(hash, key);
  return Buffer.concat([signature, Uint8Array.of(recid)]);
}

export function recoverSigner(hash: Uint8Array, seal: Uint8Array): string {
  return deriveAddress(secp256k1.ecdsaRecover(seal.subarray(0, 64), seal[64] ?? 0, hash, false));
}

const GAS = 100_000;

/** A legacy transaction without a gas price, signed by EIP-155. */
export function signTransfer({ nonce, to, value, data }: Transfer, chainId: number, sender: Account): string {
  const fields: Input[] = [nonce, 0, GAS, toBytes(to), value, toBytes(data)];
  const seal = sign(keccak(RLP.encode([...fields, chainId, 0, 0])), sender);
  const v = chainId * 2 + 35 + (seal[64] ?? 0);
  return toHex(RLP.encode([...fields, v, toBigInt(seal.subarray(0, 32)), toBigInt(seal.subarray(32, 64))]));
}

export function decodeTransaction(fields: Uint8Array[]): Transaction {
  const [nonce, , , to = Buffer.of(), value, data = Buffer.of(), v, r, s] = fields;
  const recovery = Number(toBigInt(v)) - 35;
  const signed = keccak(RLP.encode([...fields.slice(0, 6), recovery >> 1, 0, 0]));
  const seal = Buffer.concat([toBytes(toWord(toBigInt(r))), toBytes(toWord(toBigInt(s))), Buffer.of(recovery & 1)]);
  return {
    hash: toHex(keccak(RLP.encode(fields))),
    from: recoverSigner(signed, seal),
    nonce: Number(toBigInt(nonce)),
    to: toHex(to),
    value: toBigInt(value),
    data: toHex(data),
  };
}
