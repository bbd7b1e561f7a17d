import * as z from 'zod';
import type { Reading } from '../../../core/sets/positions.ts';
import type { ContentReader } from '../../protocol.ts';
import { ChainParameters, copiedCounter, KEY_COUNT } from '../document.ts';
import { ownAddresses, WALLET_PATH } from './copied-wallet.ts';
import { NEEDED } from './files.ts';
import { TarDamaged, type TarEntry, tarReader } from './tar.ts';

/** What `Artifact.content` says of a stored data folder. */
export const STATE_CONTENT = 'multichain-state-tar';

/** Where the archive has the record. A node ignores the file. */
export const RECORD_PATH = 'ledgerhold.json';

export const CopiedForm = z.object({
  'address-pubkeyhash-version': ChainParameters.shape['address-pubkeyhash-version'],
  'address-checksum-value': ChainParameters.shape['address-checksum-value'],
});

/** What the node said right before it was stopped. */
export const StateRecord = z.object({
  format: z.literal('ledgerhold/multichain-state/1'),
  chain: z.string(),
  height: z.int().min(0),
  hash: z.string(),
  /** The address that it greets its peers with. */
  identity: z.string().nullable(),
  /** How many private keys its wallet had. */
  keys: z.int().min(0),
  /** What its addresses are written with. Absent if `wallet.dat` could not be read: then only numbers are compared. */
  form: CopiedForm.optional(),
});
export type StateRecord = z.infer<typeof StateRecord>;

/** `own`: the own addresses in `wallet.dat`. */
export const readingOf = ({ identity, height, keys }: StateRecord, own: readonly string[] | undefined): Reading => ({
  ...{ status: 'known', role: 'state', identity },
  counters: [
    { name: 'height', unit: 'block', value: String(height), source: 'getlastblockinfo' },
    own === undefined
      ? { name: KEY_COUNT, unit: 'offset', value: String(keys), source: 'listaddresses' }
      : copiedCounter(own, 'wallet.dat'),
  ],
});

interface StateReader {
  push(bytes: Uint8Array): void;
  end(): Reading;
}

/** Reads an archive to its end: it must have every file that a node needs. */
function stateReader(): StateReader {
  const missing = new Set(NEEDED);
  const kept: Record<string, Buffer[]> = { [RECORD_PATH]: [], [WALLET_PATH]: [] };
  let file: Buffer[] | undefined;
  const onEntry = ({ path }: TarEntry) => {
    missing.delete(path.split('/', 1)[0] ?? '');
    file = kept[path];
  };
  const tar = tarReader(onEntry, (bytes) => file?.push(Buffer.from(bytes)));
  const whole = (path: string) => Buffer.concat(kept[path] ?? []);
  return {
    push: tar.push,
    end: () => {
      tar.end();
      const [first] = missing;
      if (first !== undefined) throw new TarDamaged(`it has no ${first}`);
      const parsed = StateRecord.safeParse(jsonIn(whole(RECORD_PATH)));
      if (!parsed.success) throw new TarDamaged(`it has no valid ${RECORD_PATH}`);
      const { form } = parsed.data;
      const own = form && ownAddresses(whole(WALLET_PATH), form);
      if (form !== undefined && own === undefined) throw new TarDamaged(`its ${WALLET_PATH} is cut`);
      return readingOf(parsed.data, own);
    },
  };
}

function jsonIn(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return undefined;
  }
}

const orUnknown = (error: unknown): Reading => {
  if (error instanceof TarDamaged) return { status: 'unknown', reason: error.message };
  throw error;
};

export const STATE_READINGS: Readonly<Record<string, ContentReader>> = {
  [STATE_CONTENT]: Object.assign(
    (bytes: Uint8Array): Reading => {
      const reader = stateReader();
      try {
        reader.push(bytes);
        return reader.end();
      } catch (error) {
        return orUnknown(error);
      }
    },
    {
      stream: async (bytes: AsyncIterable<Uint8Array>): Promise<Reading> => {
        const reader = stateReader();
        try {
          for await (const piece of bytes) reader.push(piece);
          return reader.end();
        } catch (error) {
          return orUnknown(error);
        }
      },
    },
  ),
};
