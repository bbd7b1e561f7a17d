import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { TarEntry } from '#io/compression/pack.ts';
import type { ContentReader } from '../../protocol.ts';
import { readUnlessDamaged } from '../../shared/readings.ts';
import { buildKeyCountScopedByAddresses, ChainParameters, KEY_COUNT } from '../document.ts';
import { extractOwnedAddresses, WALLET_PATH } from './copied-wallet.ts';
import { REQUIRED_ENTRIES } from './files.ts';
import { createTarReader, TarDamaged } from './tar.ts';

/** `Artifact.content` of a stored data folder. */
export const STATE_CONTENT = 'multichain-state-tar';

/** Path of the `StateRecord` inside the archive. The node ignores this file. */
export const RECORD_PATH = 'ledgerhold.json';

export const CopiedAddressFormat = z.object({
  'address-pubkeyhash-version': ChainParameters.shape['address-pubkeyhash-version'],
  'address-checksum-value': ChainParameters.shape['address-checksum-value'],
});

/** What the node reported right before it was stopped. */
export const StateRecord = z.object({
  format: z.literal('ledgerhold/multichain-state/1'),
  chain: z.string(),
  height: z.int().min(0),
  hash: z.string(),
  /** The node's handshake address. */
  identity: z.string().nullable(),
  /** The number of private keys in the node's wallet. */
  keys: z.int().min(0),
  /** The chain's address format. Absent if `wallet.dat` could not be parsed; then only key counts are compared. */
  form: CopiedAddressFormat.optional(),
});
export type StateRecord = z.infer<typeof StateRecord>;

/** `ownedAddresses` lists the addresses owned by `wallet.dat`, or is undefined if the file could not be parsed. */
export const toStateReading = (
  { identity, height, keys }: StateRecord,
  ownedAddresses: readonly string[] | undefined,
): Reading => ({
  status: 'known',
  role: 'state',
  identity,
  counters: [
    { name: 'height', unit: 'block', value: String(height), source: 'getlastblockinfo' },
    ownedAddresses === undefined
      ? { name: KEY_COUNT, unit: 'offset', value: String(keys), source: 'listaddresses' }
      : buildKeyCountScopedByAddresses(ownedAddresses, 'wallet.dat'),
  ],
});

interface StateReader {
  push(bytes: Uint8Array): void;
  end(): Reading;
}

/** Creates a streaming reader that checks that an archive is complete and has every file a node needs. */
function createStateArchiveValidator(): StateReader {
  const missing = new Set(REQUIRED_ENTRIES);
  const retained = new Map<string, Buffer[]>([RECORD_PATH, WALLET_PATH].map((path) => [path, []]));
  let file: Buffer[] | undefined;
  const onEntry = ({ path }: TarEntry) => {
    missing.delete(path.split('/', 1)[0] ?? '');
    file = retained.get(path);
  };
  const tar = createTarReader(onEntry, (bytes) => file?.push(Buffer.from(bytes)));
  const getFileBytes = (path: string) => Buffer.concat(retained.get(path) ?? []);
  return {
    push: tar.push,
    end: () => {
      tar.end();
      const [first] = missing;
      if (first !== undefined) throw new TarDamaged(`it has no ${first}`);
      const parsed = StateRecord.safeParse(tryParseJson(getFileBytes(RECORD_PATH)));
      if (!parsed.success) throw new TarDamaged(`it has no valid ${RECORD_PATH}`);
      const { form } = parsed.data;
      const ownedAddresses = form && extractOwnedAddresses(getFileBytes(WALLET_PATH), form);
      if (form !== undefined && ownedAddresses === undefined) throw new TarDamaged(`its ${WALLET_PATH} is cut`);
      return toStateReading(parsed.data, ownedAddresses);
    },
  };
}

export const STATE_READINGS: Readonly<Record<string, ContentReader>> = {
  [STATE_CONTENT]: Object.assign(
    (bytes: Uint8Array): Reading =>
      readUnlessDamaged(TarDamaged, () => {
        const reader = createStateArchiveValidator();
        reader.push(bytes);
        return reader.end();
      }),
    {
      stream: async (bytes: AsyncIterable<Uint8Array>): Promise<Reading> => {
        const reader = createStateArchiveValidator();
        try {
          for await (const chunk of bytes) reader.push(chunk);
          return reader.end();
        } catch (error) {
          if (error instanceof TarDamaged) return { status: 'unknown', reason: error.message };
          throw error;
        }
      },
    },
  ),
};
