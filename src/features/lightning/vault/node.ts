import { join } from 'node:path';
import { messageOf } from '../../../core/errors.ts';
import { fingerprintOf } from '../../../io/signatures.ts';
import { WriteRefused } from '../errors.ts';
import { versionsBetween } from '../log/decide.ts';
import { removeInSteps } from '../log/in-steps.ts';
import type { Journal } from '../log/journal.ts';
import { encodeRecord, RECORD } from '../log/record.ts';
import type { ReplicaStatus } from '../ports.ts';
import { KeptNode } from '../replica/node.ts';
import { Timings } from '../replica/timings.ts';
import type { UpkeepOptions } from '../replica/upkeep.ts';
import { arePragmas } from '../statements.ts';
import type { Link } from './entry.ts';
import { keepVault, type VaultUpkeep } from './keep.ts';
import type { LogWriter } from './log.ts';
import { resume } from './resume.ts';
import { shipNext } from './ship.ts';
import { VaultWrites } from './writes.ts';

export interface VaultNodeOptions extends UpkeepOptions, Omit<VaultUpkeep, 'folder' | 'writer'> {
  readonly writer: Omit<LogWriter, 'node'>;
}

/**
 * A node whose every write is in the vault, too, before it is answered. What this machine has is shipped to the vault now
 * and then, so that a restore needs only the last single writes.
 */
export class VaultNode extends KeptNode {
  readonly #upkeep: VaultUpkeep;
  readonly #timings = new Timings();
  #writes: Promise<VaultWrites> | undefined;
  #shipped: Link | undefined;
  #shipping: Promise<unknown> = Promise.resolve();

  constructor(name: string, folder: string, journal: Journal, options: VaultNodeOptions) {
    super(name, join(folder, name), journal, options);
    this.#upkeep = { ...options, folder: join(folder, name), writer: { ...options.writer, node: name } };
  }

  /** Resolves when a write can follow what the vault has. Rejects with `WriteRefused` if none may. */
  open(): Promise<VaultWrites> {
    this.#writes ??= this.#open().catch((error: unknown) => {
      this.#writes = undefined;
      throw error;
    });
    return this.#writes;
  }

  /** Brings to the vault what is new in the log. Never rejects: single writes do not depend on it. */
  async ship(): Promise<void> {
    await this.#storeNewerVersion()
      .then(() => this.#ship())
      .catch((error: unknown) => this.#upkeep.warn(messageOf(error)));
  }

  override async append(lease: number, version: number, packed: Buffer): Promise<void> {
    const start = performance.now();
    this.admit(lease);
    const writes = await this.open();
    await super.append(lease, version, packed);
    await writes.store(encodeRecord(arePragmas(packed) ? RECORD.beside : RECORD.write, version, packed));
    this.#timings.add(performance.now() - start);
  }

  /** The vault learns it, too: this machine may be lost before the next snapshot. */
  override async noteVersion(version: number): Promise<void> {
    await super.noteVersion(version);
    await this.#storeNewerVersion();
  }

  /** Its mark would be lost with this machine, and a restore from the vault would not know of the spool. */
  override allowSpool(): void {
    throw new WriteRefused(
      `${this.name} waits for a vault, so it cannot go on alone`,
      'Run `ledgerhold lightning setup --alone-after 0` on the node, then start it again.',
    );
  }

  /** Asks the vault again: if another machine goes on with the node, nothing may be restored from this one. */
  override async takeOver(knowsSpool: boolean): Promise<number> {
    await (await this.open()).settle();
    this.#writes = undefined;
    await this.open();
    const lease = await super.takeOver(knowsSpool);
    await (await this.open()).settle();
    return lease;
  }

  override async beginAnew(): Promise<number> {
    const writes = await VaultWrites.open(this.#upkeep.writer);
    await this.#refuseOlder(writes);
    const version = await super.beginAnew();
    // A restore must find this database before the writes that follow it.
    await this.#ship();
    await writes.store({ version, bytes: Buffer.alloc(0) });
    this.#writes = Promise.resolve(writes);
    return version;
  }

  override status(connected: boolean): ReplicaStatus {
    return { ...super.status(connected), perWrite: this.#timings.perWrite };
  }

  override async close(): Promise<void> {
    await this.#shipping;
    await super.close();
  }

  /** An entry without a record, whose version the entries before it do not reach: `recover` refuses after it. */
  async #storeNewerVersion(): Promise<void> {
    const version = this.newerVersion;
    if (version === undefined) return;
    const writes = await this.open();
    if (writes.version !== version) await writes.store({ version, bytes: Buffer.alloc(0) });
  }

  async #open(): Promise<VaultWrites> {
    const { writer } = this.#upkeep;
    const writes = await VaultWrites.open(writer);
    const shipped = await resume(this.#upkeep);
    for (const version of [writes.version, shipped?.header.version ?? undefined])
      if (version !== undefined && versionsBetween(this.newerVersion ?? this.newest ?? 0, version) > 0)
        throw setBack(this.name, version);
    await this.#ship();
    return writes;
  }

  /** The vault may be ahead by the newest write: a node that was killed has never committed it. */
  async #refuseOlder({ version }: VaultWrites): Promise<void> {
    if (version === undefined || versionsBetween(await this.upkeep.check(this.uploaded), version) <= 1) return;
    await removeInSteps(this.uploaded);
    throw setBack(this.name, version);
  }

  #ship(): Promise<void> {
    const result = this.#shipping.then(async () => {
      const { folder, writer, signedBy } = this.#upkeep;
      const newest = this.#shipped ?? (await resume(this.#upkeep));
      // After an error, an entry may have arrived without an answer.
      this.#shipped = undefined;
      const isOurs = newest === undefined || fingerprintOf(newest.header.key) === signedBy;
      this.#shipped = await keepVault(this.#upkeep, isOurs ? newest : await shipNext(folder, writer, newest, true));
    });
    this.#shipping = result.catch(() => undefined);
    return result;
  }
}

const setBack = (node: string, version: number): WriteRefused =>
  new WriteRefused(
    `the vault has version ${version} of ${node}, and this machine has an older one: its disk was set back`,
    'Start no node with what is here. Begin with an empty --folder and --identity: the newest database is in the vault.',
  );
