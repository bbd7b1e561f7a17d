import type { Counter, Reading } from '#core/sets/positions.ts';
import type { ContentReader } from '../protocol.ts';
import { STATE_READINGS } from './state/reading.ts';
import { readUsedByteCount } from './state/wallet-dat.ts';

/** `Artifact.content` of the wallet files that a node exports. */
export const WALLET_FILE_CONTENT = 'multichain-wallet-dat';
export const WALLET_DUMP_CONTENT = 'multichain-wallet-dump';

/**
 * A truncated file reads as `unknown`. The check is needed because the node reports success even for a partial write.
 */
export const WALLET_FILE_READINGS: Readonly<Record<string, ContentReader>> = {
  ...STATE_READINGS,
  [WALLET_FILE_CONTENT]: (bytes) =>
    isCompleteWallet(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
      ? toKnownReading('wallet-file', [])
      : toUnknownReading('the copy of wallet.dat is cut, or is something else'),
  [WALLET_DUMP_CONTENT]: (bytes) => {
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const [, height] = /^# \* Best block at time of backup was (\d+) /m.exec(text.toString('latin1', 0, 1000)) ?? [];
    if (height === undefined || !text.toString('latin1', text.length - 100).endsWith(DUMP_END)) {
      return toUnknownReading('the dump of the wallet is cut, or is something else');
    }
    return toKnownReading('wallet-dump', [{ name: 'height', unit: 'block', value: height, source: 'dumpwallet' }]);
  },
};

const DUMP_END = '\n# End of dump\n';

const toKnownReading = (role: string, counters: Counter[]): Reading => ({
  status: 'known',
  role,
  identity: null,
  counters,
});
const toUnknownReading = (reason: string): Reading => ({ status: 'unknown', reason });

/** Version 1 wallets are Berkeley DB files, whose first page holds this magic number and the page size. */
const BERKELEY_DB_MAGIC = 0x053162;

function isCompleteWallet(bytes: Buffer): boolean {
  if (bytes.length < 512) return false;
  const size = readUsedByteCount(bytes);
  if (size !== undefined) return size === bytes.length;
  return bytes.readUInt32LE(12) === BERKELEY_DB_MAGIC && bytes.length % bytes.readUInt32LE(20) === 0;
}
