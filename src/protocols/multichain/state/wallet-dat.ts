/**
 * The start of MultiChain's own `wallet.dat` format, a sequence of records documented in `wallet-dat.md`. Version 1
 * wallets use Berkeley DB, and are not parsed here.
 */
const FIRST_RECORD = Buffer.from('\0\0\0\0\x0d\x04\x0cwalletdbsize', 'latin1');

/** Returns how many bytes of the file are in use, or undefined if it has another format. */
export const readUsedByteCount = (wallet: Buffer): number | undefined =>
  wallet.length >= FIRST_RECORD.length + 4 && wallet.subarray(0, FIRST_RECORD.length).equals(FIRST_RECORD)
    ? wallet.readUInt32LE(FIRST_RECORD.length)
    : undefined;

/**
 * Returns the public key of every private key in a wallet, including encrypted ones but not the unused reserve keys.
 * Returns undefined if the wallet is truncated or has another format.
 */
export function extractOwnedPublicKeys(wallet: Buffer): Buffer[] | undefined {
  const size = readUsedByteCount(wallet);
  if (size === undefined || size > wallet.length) return undefined;
  const owned = new Set<string>();
  const reserve = new Set<string>();
  for (let at = 0; at < size;) {
    const record = parseWalletRecord(wallet.subarray(0, size), at);
    if (record === undefined) return undefined;
    at = record.end;
    if (record.isDeleted) continue;
    const name = readLengthPrefixed(record.key);
    const rest = record.key.subarray(1 + name.length);
    if (KEY_RECORDS.includes(name.toString('latin1'))) owned.add(readLengthPrefixed(rest).toString('hex'));
    else if (name.equals(RESERVE))
      reserve.add(readLengthPrefixed(record.value.subarray(RESERVE_HEAD_BYTES)).toString('hex'));
  }
  return [...owned].filter((publicKey) => !reserve.has(publicKey)).map((publicKey) => Buffer.from(publicKey, 'hex'));
}

/** Record types that hold a private key: plain, legacy and encrypted. */
const KEY_RECORDS: readonly string[] = ['key', 'wkey', 'ckey'];
const RESERVE = Buffer.from('pool');
/** Bytes of version and timestamp before the public key in a `pool` record, which holds an unused reserve key. */
const RESERVE_HEAD_BYTES = 12;

const DELETED = 0x10000;

interface WalletRecord {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isDeleted: boolean;
  readonly end: number;
}

/** Record layout: flags, key length, value length, key, value. The flags give the width of each length field. */
function parseWalletRecord(bytes: Buffer, recordStart: number): WalletRecord | undefined {
  if (recordStart + 4 > bytes.length) return undefined;
  const flags = bytes.readUInt32LE(recordStart);
  const keyBytes = 1 + ((flags >> 8) & 3);
  const valueBytes = 1 + ((flags >> 10) & 3);
  const lengths = recordStart + 4;
  const start = lengths + keyBytes + valueBytes;
  if (start > bytes.length) return undefined;
  const middle = start + bytes.readUIntLE(lengths, keyBytes);
  const end = middle + bytes.readUIntLE(lengths + keyBytes, valueBytes);
  if (end > bytes.length) return undefined;
  return {
    key: bytes.subarray(start, middle),
    value: bytes.subarray(middle, end),
    isDeleted: (flags & DELETED) !== 0,
    end,
  };
}

/** Returns the data that follows a one-byte length prefix. */
const readLengthPrefixed = (bytes: Buffer): Buffer => bytes.subarray(1, 1 + (bytes[0] ?? 0));
