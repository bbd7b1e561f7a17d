import type { Keccak } from '../blocks/keccak.ts';
import { headLength, isList, listItems, payloadAt, writeHead } from '../blocks/rlp.ts';
import { RlpInvalid } from '../errors.ts';

const BLOOM_BYTES = 256;

/**
 * Turns the short receipts of an `ere` archive, `[type, status, gas, logs]`, into those that a block's header commits to:
 * `[status, gas, bloom, logs]`, behind its type if that is not 0.
 */
export function fullReceipts(bytes: Uint8Array, keccak: Keccak): Uint8Array {
  const items: number[] = [];
  const count = listItems(bytes, 0, bytes.length, items);
  return listOf(Array.from({ length: count }, (_, n) => fullReceipt(bytes, items[n] ?? 0, items[n + 1] ?? 0, keccak)));
}

function fullReceipt(bytes: Uint8Array, at: number, end: number, keccak: Keccak): Uint8Array {
  const parts: number[] = [];
  if (listItems(bytes, at, end, parts) !== 4) throw new RlpInvalid(at, 'a receipt must have four parts');
  const [type = 0, status = 0, gas = 0, logs = 0] = parts;
  const bloom = withHead(0x80, [bloomOf(bytes, logs, end, keccak)]);
  const receipt = listOf([bytes.subarray(status, gas), bytes.subarray(gas, logs), bloom, bytes.subarray(logs, end)]);
  // 0 is written as an empty string.
  return bytes[type] === 0x80 ? receipt : withHead(0x80, [bytes.subarray(type, status), receipt]);
}

/** The filter for addresses and topics (yellow paper, section 4.4.1): three bits for each. */
function bloomOf(bytes: Uint8Array, at: number, end: number, keccak: Keccak): Uint8Array {
  const bloom = new Uint8Array(BLOOM_BYTES);
  const add = (from: number, to: number) => {
    const hash = keccak(bytes.subarray(payloadAt(bytes, from), to));
    for (const pair of [0, 2, 4]) {
      const bit = (((hash[pair] ?? 0) << 8) | (hash[pair + 1] ?? 0)) & 0x7ff;
      const byte = BLOOM_BYTES - 1 - (bit >> 3);
      bloom[byte] = (bloom[byte] ?? 0) | (1 << (bit & 7));
    }
  };
  const [logs, log, topics]: [number[], number[], number[]] = [[], [], []];
  const count = listItems(bytes, at, end, logs);
  for (let n = 0; n < count; n++) {
    listItems(bytes, logs[n] ?? 0, logs[n + 1] ?? 0, log);
    const [address = 0, list = 0, data = 0] = log;
    add(address, list);
    const topicCount = listItems(bytes, list, data, topics);
    for (let topic = 0; topic < topicCount; topic++) add(topics[topic] ?? 0, topics[topic + 1] ?? 0);
  }
  return bloom;
}

export const listOf = (parts: readonly Uint8Array[]): Uint8Array => withHead(0xc0, parts);

function withHead(base: 0x80 | 0xc0, parts: readonly Uint8Array[]): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const item = new Uint8Array(headLength(length) + length);
  let at = writeHead(item, 0, base, length);
  for (const part of parts) {
    item.set(part, at);
    at += part.length;
  }
  return item;
}

/** The whole of `bytes` must be one list. */
export function assertList(bytes: Uint8Array): void {
  if (bytes.length === 0 || !isList(bytes, 0)) throw new RlpInvalid(0, 'there is no list');
  const items: number[] = [];
  const count = listItems(bytes, 0, bytes.length, items);
  if (items[count] !== bytes.length) throw new RlpInvalid(items[count] ?? 0, 'bytes follow a list');
}
