import type { Keccak } from '../blocks/keccak.ts';
import { getPayloadStart, getRlpPrefixLength, isList, readItemOffsets, writeRlpPrefix } from '../blocks/rlp.ts';
import { RlpInvalid } from '../errors.ts';

const BLOOM_BYTES = 256;

/**
 * Turns the short receipts of an `ere` archive, `[type, status, gas, logs]`, into those that a block's header commits to:
 * `[status, gas, bloom, logs]`, prefixed with the type unless that is 0.
 */
export function addBloomsToShortReceipts(bytes: Uint8Array, keccak: Keccak): Uint8Array {
  const items: number[] = [];
  const count = readItemOffsets(bytes, 0, bytes.length, items);
  return wrapRlpList(
    Array.from({ length: count }, (_, n) => addBloomToShortReceipt(bytes, items[n] ?? 0, items[n + 1] ?? 0, keccak)),
  );
}

function addBloomToShortReceipt(bytes: Uint8Array, receiptStart: number, end: number, keccak: Keccak): Uint8Array {
  const parts: number[] = [];
  if (readItemOffsets(bytes, receiptStart, end, parts) !== 4)
    throw new RlpInvalid(receiptStart, 'a receipt must have four parts');
  const [type = 0, status = 0, gas = 0, logs = 0] = parts;
  const bloom = prependRlpPrefix(0x80, [computeLogsBloom(bytes, logs, end, keccak)]);
  const receipt = wrapRlpList([
    bytes.subarray(status, gas),
    bytes.subarray(gas, logs),
    bloom,
    bytes.subarray(logs, end),
  ]);
  // A legacy receipt (type 0, which RLP encodes as 0x80) gets no type prefix.
  return bytes[type] === 0x80 ? receipt : prependRlpPrefix(0x80, [bytes.subarray(type, status), receipt]);
}

/** Computes a receipt's bloom filter (yellow paper, section 4.4.1): each log address and topic sets three bits. */
function computeLogsBloom(bytes: Uint8Array, logsStart: number, end: number, keccak: Keccak): Uint8Array {
  const bloom = new Uint8Array(BLOOM_BYTES);
  const addToBloom = (itemStart: number, itemEnd: number) => {
    const hash = keccak(bytes.subarray(getPayloadStart(bytes, itemStart), itemEnd));
    for (const pair of [0, 2, 4]) {
      const bit = (((hash[pair] ?? 0) << 8) | (hash[pair + 1] ?? 0)) & 0x7ff;
      const byte = BLOOM_BYTES - 1 - (bit >> 3);
      bloom[byte] = (bloom[byte] ?? 0) | (1 << (bit & 7));
    }
  };
  const logs: number[] = [];
  const log: number[] = [];
  const topics: number[] = [];
  const count = readItemOffsets(bytes, logsStart, end, logs);
  for (let n = 0; n < count; n++) {
    readItemOffsets(bytes, logs[n] ?? 0, logs[n + 1] ?? 0, log);
    const [address = 0, list = 0, data = 0] = log;
    addToBloom(address, list);
    const topicCount = readItemOffsets(bytes, list, data, topics);
    for (let topic = 0; topic < topicCount; topic++) addToBloom(topics[topic] ?? 0, topics[topic + 1] ?? 0);
  }
  return bloom;
}

export const wrapRlpList = (parts: readonly Uint8Array[]): Uint8Array => prependRlpPrefix(0xc0, parts);

function prependRlpPrefix(base: 0x80 | 0xc0, parts: readonly Uint8Array[]): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const item = new Uint8Array(getRlpPrefixLength(length) + length);
  let at = writeRlpPrefix(item, 0, base, length);
  for (const part of parts) {
    item.set(part, at);
    at += part.length;
  }
  return item;
}

/** Throws `RlpInvalid` unless `bytes` is exactly one RLP list. */
export function assertExactlyOneRlpList(bytes: Uint8Array): void {
  if (bytes.length === 0 || !isList(bytes, 0)) throw new RlpInvalid(0, 'there is no list');
  const items: number[] = [];
  const count = readItemOffsets(bytes, 0, bytes.length, items);
  if (items[count] !== bytes.length) throw new RlpInvalid(items[count] ?? 0, 'bytes follow a list');
}
