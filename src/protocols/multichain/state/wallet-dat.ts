/**
 * MultiChain's own form of `wallet.dat`: one record after the other. `wallet-dat.md` has its facts and their sources.
 * Wallets of version 1 are Berkeley DB, and are not read here.
 */
const FIRST_RECORD = Buffer.from('\0\0\0\0\x0d\x04\x0cwalletdbsize', 'latin1');

/** How many bytes of the file are in use; undefined for another form. */
export const walletSize = (wallet: Buffer): number | undefined =>
  wallet.length >= FIRST_RECORD.length + 4 && wallet.subarray(0, FIRST_RECORD.length).equals(FIRST_RECORD)
    ? wallet.readUInt32LE(FIRST_RECORD.length)
    : undefined;

/**
 * The public keys of all private keys in a wallet, encrypted ones too, but for reserve keys, which no address uses yet.
 * Undefined if the wallet is cut, or has another form.
 */
export function ownPublicKeys(wallet: Buffer): Buffer[] | undefined {
  const size = walletSize(wallet);
  if (size === undefined || size > wallet.length) return undefined;
  const [own, reserve] = [new Set<string>(), new Set<string>()];
  for (let at = 0; at < size; ) {
    const record = recordAt(wallet.subarray(0, size), at);
    if (record === undefined) return undefined;
    at = record.end;
    if (record.isDeleted) continue;
    const name = sized(record.key);
    const rest = record.key.subarray(1 + name.length);
    if (KEY_RECORDS.includes(name.toString('latin1'))) own.add(sized(rest).toString('hex'));
    else if (name.equals(RESERVE)) reserve.add(sized(record.value.subarray(RESERVE_HEAD_BYTES)).toString('hex'));
  }
  return [...own].filter((publicKey) => !reserve.has(publicKey)).map((publicKey) => Buffer.from(publicKey, 'hex'));
}

/** In clear, of old wallets, encrypted. */
const KEY_RECORDS: readonly string[] = ['key', 'wkey', 'ckey'];
const RESERVE = Buffer.from('pool');
/** A version and a time stand before the public key. */
const RESERVE_HEAD_BYTES = 12;

const DELETED = 0x10000;

interface WalletRecord {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isDeleted: boolean;
  readonly end: number;
}

/** Flags, the lengths of key and value, then both. The flags say how many bytes each length has. */
function recordAt(bytes: Buffer, at: number): WalletRecord | undefined {
  if (at + 4 > bytes.length) return undefined;
  const flags = bytes.readUInt32LE(at);
  const [keyBytes, valueBytes] = [1 + ((flags >> 8) & 3), 1 + ((flags >> 10) & 3)];
  const lengths = at + 4;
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

/** What follows its own length in one byte. */
const sized = (bytes: Buffer): Buffer => bytes.subarray(1, 1 + (bytes[0] ?? 0));
