import pLimit from 'p-limit';
import { sha256 } from '#io/crypto/digest.ts';
import { computeKeyFingerprint } from '#io/crypto/signatures.ts';
import { getLightningKey } from '#vault/layout/layout.ts';
import { WriteRefused } from '../errors.ts';
import type { LogRecord } from '../log/record.ts';
import type { Entry } from './entry.ts';
import { buildNextEncryptedEntry, type LogWriter, MAX_ENTRY_BYTES, putEntryIfAbsent, readNewestEntry } from './log.ts';
import { assertStreamNotVanished } from './used-streams.ts';

/** The name under which a node's single writes are stored in the vault. It is never a valid node name. */
export const getWritesStreamName = (node: string): string => `${node}~writes`;

/**
 * A node's writes in the vault, one entry each. Only one machine can append: entries are numbered and never replaced,
 * so the machine that takes the next number locks the other one out.
 */
export class VaultWrites {
  readonly #writer: LogWriter;
  /** The node's folder on the replica. */
  readonly #folder: string;
  #newest: Entry | undefined;
  /** An entry whose upload was not confirmed, and may or may not have been stored. */
  #unconfirmedEntry: Entry | undefined;
  readonly #enqueue = pLimit(1);

  private constructor(folder: string, writer: LogWriter, newest: Entry | undefined) {
    this.#folder = folder;
    this.#writer = writer;
    this.#newest = newest;
  }

  /** Rejects with `WriteRefused` if another machine has taken over the node. */
  static async open({ folder, writer }: { readonly folder: string; readonly writer: LogWriter }): Promise<VaultWrites> {
    const own = { ...writer, node: getWritesStreamName(writer.node) };
    const newest = await readNewestEntry({ vault: writer.vault, node: own.node });
    if (newest !== undefined && computeKeyFingerprint(newest.header.key) !== (await writer.signer.fingerprint()))
      throw createNodeTakenOverError(writer.node);
    assertStreamNotVanished(folder, own, newest !== undefined);
    return new VaultWrites(folder, own, newest);
  }

  /** The version of the newest write. */
  get version(): number | undefined {
    return this.#newest?.header.version ?? undefined;
  }

  /** Resolves when the vault has the write. Rejects with `WriteRefused` if another machine has taken over the node. */
  store({ version, bytes }: Pick<LogRecord, 'version' | 'bytes'>): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#unconfirmedEntry !== undefined) await this.#putEntryUnlessTakenOver(this.#unconfirmedEntry);
      await this.#putEntryUnlessTakenOver(await buildWriteEntry(this.#writer, this.#newest, { version, bytes }));
    });
  }

  /** Resolves when the vault has every write that was passed to `store`. Rejects as that does. */
  flush(): Promise<void> {
    return this.#enqueue(async () => this.#unconfirmedEntry && this.#putEntryUnlessTakenOver(this.#unconfirmedEntry));
  }

  async #putEntryUnlessTakenOver(entry: Entry): Promise<void> {
    this.#unconfirmedEntry = entry;
    if (!(await putEntryIfAbsent(this.#writer, entry))) {
      const stored = await this.#writer.vault.get(getLightningKey(entry.header.node, entry.header.n), MAX_ENTRY_BYTES);
      if (stored === undefined || sha256(stored) !== entry.sha256) throw createNodeTakenOverError(this.#writer.node);
    }
    if (this.#newest === undefined) assertStreamNotVanished(this.#folder, this.#writer, true);
    this.#newest = entry;
    this.#unconfirmedEntry = undefined;
  }
}

/** Claims the next entry number for this machine with an empty entry. Resolves to false if another machine won. */
export async function claimWriteStream(writer: LogWriter, newestEntry: Entry, version: number): Promise<boolean> {
  return putEntryIfAbsent(writer, await buildWriteEntry(writer, newestEntry, { version, bytes: Buffer.alloc(0) }));
}

const buildWriteEntry = (
  writer: LogWriter,
  previousEntry: Entry | undefined,
  { version, bytes }: Pick<LogRecord, 'version' | 'bytes'>,
) =>
  buildNextEncryptedEntry(writer, previousEntry, {
    kind: 'writes',
    version,
    payload: bytes,
    beginsState: false,
    // A dummy log position: this entry holds one write straight from the node, not a part of the replica's log file.
    replica: { log: 1, position: 0 },
  });

const createNodeTakenOverError = (node: string): WriteRefused =>
  new WriteRefused(
    `another machine has taken over ${node}: it was restored from the vault`,
    'Never start this node again: its database is old, and would lose the funds of its channels.',
  );
