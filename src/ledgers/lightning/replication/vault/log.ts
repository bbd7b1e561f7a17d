import { toInstant } from '#core/names.ts';
import { assertStorable, type SizeLimit } from '#core/parsing/stored-limits.ts';
import type { ByteFilter, Clock, Encryption, Signer } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { toByteStream } from '#io/streams/chunks.ts';
import { getLightningKey, getLightningPrefix } from '#vault/layout/layout.ts';
import { findNewestNumber } from '#vault/logs/numbered.ts';
import { compressZstdSync, createCompressor, createDecompressor } from '#vault/transfer/compression.ts';
import {
  createSignedEntry,
  decodeSignedEntry,
  type Entry,
  EntryDamaged,
  type EntryLink,
  type Header,
} from './entry.ts';

/** The largest write, plus headroom. */
export const MAX_ENTRY_BYTES = 512 * 1024 * 1024;

const ENTRY_LIMIT: SizeLimit = {
  name: 'an entry of a Lightning log',
  maxBytes: MAX_ENTRY_BYTES,
  remedy: 'Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
};

/** Payloads up to this size, such as most single writes, are compressed in one call instead of streamed. */
const SMALL_PAYLOAD_BYTES = 64 * 1024;

export interface LogLocation {
  readonly vault: Vault;
  readonly node: string;
  /** Fingerprint of the replica's key. If undefined, any key is accepted: only for reads that need no trust. */
  readonly signedBy?: string | undefined;
}

/** Reads a vault entry by number. Resolves to undefined if it does not exist. Rejects with `EntryDamaged`. */
export async function readVerifiedEntry(
  { vault, node, signedBy }: LogLocation,
  entryNumber: number,
): Promise<Entry | undefined> {
  const key = getLightningKey(node, entryNumber);
  const bytes = await vault.get(key, MAX_ENTRY_BYTES);
  if (bytes === undefined) return undefined;
  const entry = decodeSignedEntry(key, bytes, signedBy);
  if (entry.header.node !== node || entry.header.n !== entryNumber)
    throw new EntryDamaged(key, 'it is a copy of another entry');
  return entry;
}

/** Resolves to undefined if the vault has no entry of this node. */
export async function readNewestEntry(location: LogLocation): Promise<Entry | undefined> {
  const n = await findNewestEntryNumber(location);
  return n === 0 ? undefined : readVerifiedEntry(location, n);
}

/** Resolves to 0 if the vault has no entry of this node. */
export const findNewestEntryNumber = ({ vault, node }: LogLocation): Promise<number> =>
  findNewestNumber(vault, { prefix: getLightningPrefix(node), keyOf: (n) => getLightningKey(node, n) });

export interface LogWriter extends Omit<LogLocation, 'signedBy'> {
  readonly signer: Signer;
  readonly encryption: Encryption;
  readonly clock: Clock;
}

/** The content of a new entry. `beginsState`: it starts a full state, so earlier entries are not needed to restore. */
export interface NewEntryContent extends Pick<Header, 'kind' | 'version' | 'replica'> {
  readonly payload: Uint8Array;
  readonly beginsState: boolean;
}

/** Builds the compressed, encrypted and signed entry that follows the given entry. */
export async function buildNextEncryptedEntry(
  { node, signer, encryption, clock }: LogWriter,
  previousEntry: EntryLink | undefined,
  { payload, beginsState, ...fields }: NewEntryContent,
): Promise<Entry> {
  const n = (previousEntry?.header.n ?? 0) + 1;
  const header = {
    node,
    n,
    previous: previousEntry?.sha256 ?? null,
    at: toInstant(clock.now()),
    base: beginsState ? n : (previousEntry?.header.base ?? n),
    ...fields,
  };
  const compressed =
    payload.length > SMALL_PAYLOAD_BYTES
      ? createCompressor('zstd')(toByteStream(payload))
      : toByteStream(compressZstdSync(payload));
  const sealed = await joinChunks(encryption.filter({ node })(compressed));
  return createSignedEntry(header, sealed, signer);
}

/**
 * Resolves to true when the entry is on stable storage, and to false if its number is taken: nothing in a vault is ever
 * replaced, so that versions cannot go back.
 */
export async function putEntryIfAbsent(
  { vault }: Pick<LogLocation, 'vault'>,
  { header, bytes }: Entry,
): Promise<boolean> {
  const key = getLightningKey(header.node, header.n);
  assertStorable(key, bytes.length, ENTRY_LIMIT);
  return await vault.putOnce(key, bytes);
}

/** Returns the original payload that was passed to `buildNextEncryptedEntry`. Rejects as `decrypt` does. */
export async function openPayload({ header, payload }: Entry, decrypt: ByteFilter): Promise<Buffer> {
  const key = getLightningKey(header.node, header.n);
  const toDamageError = (cause: unknown) => new EntryDamaged(key, String(cause));
  return await joinChunks(createDecompressor('zstd', toDamageError)(decrypt(toByteStream(payload))));
}

/** `buffer` of `node:stream/consumers` makes one more copy. */
const joinChunks = async (chunks: AsyncIterable<Uint8Array>): Promise<Buffer> =>
  Buffer.concat(await Array.fromAsync(chunks));
