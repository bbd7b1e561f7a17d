import { buffer } from 'node:stream/consumers';
import { Instant } from '../../../core/names.ts';
import type { ByteFilter, Clock, Encryption, Signer } from '../../../core/ports.ts';
import type { Vault } from '../../../core/vault.ts';
import { compressing, compressSmall, decompressing } from '../../../vault/compression.ts';
import { lightningKey, lightningPrefix } from '../../../vault/layout.ts';
import { newestNumber } from '../../../vault/numbered.ts';
import { decodeEntry, type Entry, EntryDamaged, encodeEntry, type Header, type Link } from './entry.ts';

/** Bytes of the largest entry: the largest write, and room. */
export const MOST = 512 * 1024 * 1024;

/** Bytes of a payload that is compressed at once, as most single writes are. */
const SMALL = 64 * 1024;

export interface LogPlace {
  readonly vault: Vault;
  readonly node: string;
  /** Fingerprint of the replica’s key. Undefined: any key, where nothing depends on it. */
  readonly signedBy?: string | undefined;
}

/** Undefined if there is none. Rejects with `EntryDamaged`. */
export async function readEntry({ vault, node, signedBy }: LogPlace, n: number): Promise<Entry | undefined> {
  const key = lightningKey(node, n);
  const bytes = await vault.get(key, MOST);
  if (bytes === undefined) return undefined;
  const entry = decodeEntry(key, bytes, signedBy);
  if (entry.header.node !== node || entry.header.n !== n) throw new EntryDamaged(key, 'it is a copy of another entry');
  return entry;
}

/** The entry after which nothing has been written yet. Undefined if the vault has nothing of this node. */
export async function readNewest(place: LogPlace): Promise<Entry | undefined> {
  const n = await newestIn(place);
  return n === 0 ? undefined : readEntry(place, n);
}

/** The number of this entry, or 0. */
export const newestIn = ({ vault, node }: LogPlace): Promise<number> =>
  newestNumber(vault, { prefix: lightningPrefix(node), keyOf: (n) => lightningKey(node, n) });

export interface LogWriter extends Omit<LogPlace, 'signedBy'> {
  readonly signer: Signer;
  readonly encryption: Encryption;
  readonly clock: Clock;
}

/** What an entry adds. `beginsState`: a state begins with it, so that earlier entries are not needed any more. */
export interface Addition extends Pick<Header, 'kind' | 'version' | 'replica'> {
  readonly payload: Uint8Array;
  readonly beginsState: boolean;
}

/** Makes the entry after `newest`. */
export async function nextEntry(
  { node, signer, encryption, clock }: LogWriter,
  newest: Link | undefined,
  { payload, beginsState, ...fields }: Addition,
): Promise<Entry> {
  const n = (newest?.header.n ?? 0) + 1;
  const header = {
    ...{ node, n, previous: newest?.sha256 ?? null, at: Instant.parse(clock.now().toISOString()) },
    ...{ base: beginsState ? n : (newest?.header.base ?? n), ...fields },
  };
  const compressed = payload.length > SMALL ? compressing('zstd')(once(payload)) : once(compressSmall(payload));
  const sealed = await buffer(encryption.filter({ node })(compressed));
  return encodeEntry(header, sealed, signer);
}

/**
 * Resolves to true when the entry is on stable storage, and to false if its number is taken: nothing in a vault is ever
 * replaced, so that versions cannot go back.
 */
export const putEntry = ({ vault }: Pick<LogPlace, 'vault'>, { header, bytes }: Entry): Promise<boolean> =>
  vault.putOnce(lightningKey(header.node, header.n), bytes);

/** What was given to `nextEntry`. Rejects as `decrypt` does. */
export async function openPayload({ header, payload }: Entry, decrypt: ByteFilter): Promise<Buffer> {
  const key = lightningKey(header.node, header.n);
  const damaged = (cause: unknown) => new EntryDamaged(key, String(cause));
  return await buffer(decompressing('zstd', damaged)(decrypt(once(payload))));
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  if (bytes.length > 0) yield bytes;
}
