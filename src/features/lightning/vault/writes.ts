import { sha256 } from '../../../io/digest.ts';
import { fingerprintOf } from '../../../io/signatures.ts';
import { lightningKey } from '../../../vault/layout.ts';
import { WriteRefused } from '../errors.ts';
import type { LogRecord } from '../log/record.ts';
import type { Entry } from './entry.ts';
import { type LogWriter, MOST, nextEntry, putEntry, readNewest } from './log.ts';

/** The name under which the single writes of a node are in the vault. No node can have it. */
export const writesOf = (node: string): string => `${node}~writes`;

/**
 * The writes of a node in the vault, an entry each. Only one machine can add to them: entries are numbered, and never
 * replaced, so whoever takes the next number shuts the other one out.
 */
export class VaultWrites {
  readonly #writer: LogWriter;
  #newest: Entry | undefined;
  /** An entry that may have arrived without an answer. */
  #open: Entry | undefined;
  #turn: Promise<unknown> = Promise.resolve();

  private constructor(writer: LogWriter, newest: Entry | undefined) {
    this.#writer = writer;
    this.#newest = newest;
  }

  /** Rejects with `WriteRefused` if another machine goes on with the node. */
  static async open(writer: LogWriter): Promise<VaultWrites> {
    const own = { ...writer, node: writesOf(writer.node) };
    const newest = await readNewest({ vault: writer.vault, node: own.node });
    if (newest !== undefined && fingerprintOf(newest.header.key) !== (await writer.signer.fingerprint()))
      throw otherMachine(writer.node);
    return new VaultWrites(own, newest);
  }

  /** The version of the newest write. */
  get version(): number | undefined {
    return this.#newest?.header.version ?? undefined;
  }

  /** Resolves when the vault has it. Rejects with `WriteRefused` if another machine goes on with the node. */
  store({ version, bytes }: Pick<LogRecord, 'version' | 'bytes'>): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#open !== undefined) await this.#put(this.#open);
      await this.#put(await entryAfter(this.#writer, this.#newest, { version, bytes }));
    });
  }

  /** Resolves when nothing is under way any more. */
  settle(): Promise<void> {
    return this.#inTurn(async () => undefined);
  }

  async #put(entry: Entry): Promise<void> {
    this.#open = entry;
    if (!(await putEntry(this.#writer, entry))) {
      const there = await this.#writer.vault.get(lightningKey(entry.header.node, entry.header.n), MOST);
      if (there === undefined || sha256(there) !== entry.sha256) throw otherMachine(this.#writer.node);
    }
    this.#newest = entry;
    this.#open = undefined;
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    const result = this.#turn.then(act);
    this.#turn = result.catch(() => undefined);
    return result;
  }
}

/** Takes the next number for this machine, without a write. Resolves to false if another machine was faster. */
export async function takeWrites(writer: LogWriter, newest: Entry, version: number): Promise<boolean> {
  return putEntry(writer, await entryAfter(writer, newest, { version, bytes: Buffer.alloc(0) }));
}

const entryAfter = (
  writer: LogWriter,
  newest: Entry | undefined,
  { version, bytes }: Pick<LogRecord, 'version' | 'bytes'>,
) =>
  nextEntry(writer, newest, {
    ...{ kind: 'writes', version, payload: bytes, beginsState: false },
    // They come from no file.
    replica: { log: 1, position: 0 },
  });

const otherMachine = (node: string): WriteRefused =>
  new WriteRefused(
    `another machine goes on with ${node}: it was restored from the vault`,
    'Never start this node again: its database is old, and would lose the funds of its channels.',
  );
