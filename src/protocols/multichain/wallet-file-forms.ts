import type { Counter, Reading } from '../../core/sets/positions.ts';
import type { ContentReader } from '../protocol.ts';
import { STATE_READINGS } from './state/reading.ts';
import { walletSize } from './state/wallet-dat.ts';

/** What `Artifact.content` says of the files that a node writes of its wallet. */
export const WALLET_FILE_CONTENT = 'multichain-wallet-dat';
export const WALLET_DUMP_CONTENT = 'multichain-wallet-dump';

/** A file that a node has not written to its end reads as unknown: it reports success for those too. */
export const WALLET_FILE_READINGS: Readonly<Record<string, ContentReader>> = {
  ...STATE_READINGS,
  [WALLET_FILE_CONTENT]: (bytes) =>
    isWholeWallet(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
      ? known('wallet-file', [])
      : unknown('the copy of wallet.dat is cut, or is something else'),
  [WALLET_DUMP_CONTENT]: (bytes) => {
    const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const [, height] = /^# \* Best block at time of backup was (\d+) /m.exec(text.toString('latin1', 0, 1000)) ?? [];
    if (height === undefined || !text.toString('latin1', text.length - 100).endsWith(DUMP_END)) {
      return unknown('the dump of the wallet is cut, or is something else');
    }
    return known('wallet-dump', [{ name: 'height', unit: 'block', value: height, source: 'dumpwallet' }]);
  },
};

const DUMP_END = '\n# End of dump\n';

const known = (role: string, counters: Counter[]): Reading => ({ status: 'known', role, identity: null, counters });
const unknown = (reason: string): Reading => ({ status: 'unknown', reason });

/** Of wallets of version 1: Berkeley DB writes its mark and the length of a page into the first one. */
const BERKELEY_MARK = 0x053162;

function isWholeWallet(bytes: Buffer): boolean {
  if (bytes.length < 512) return false;
  const size = walletSize(bytes);
  if (size !== undefined) return size === bytes.length;
  return bytes.readUInt32LE(12) === BERKELEY_MARK && bytes.length % bytes.readUInt32LE(20) === 0;
}
