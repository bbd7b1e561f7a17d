import { join } from 'node:path';
import pLimit from 'p-limit';
import { getErrorMessage } from '#core/errors.ts';
import { computeKeyFingerprint } from '#io/crypto/signatures.ts';
import { WriteRefused } from '../errors.ts';
import { getVersionDelta } from '../log/decide.ts';
import { removeGradually } from '../log/in-steps.ts';
import type { WriteJournal } from '../log/journal.ts';
import type { LogRecord } from '../log/record.ts';
import type { ReplicaStatus } from '../ports.ts';
import type { MaintenanceOptions } from '../replica/maintenance.ts';
import { ReplicatedNode } from '../replica/node.ts';
import { Timings } from '../replica/timings.ts';
import type { EntryLink } from './entry.ts';
import type { LogWriter } from './log.ts';
import { maintainVault, type VaultMaintenanceOptions } from './maintain.ts';
import { findShippingResumePoint } from './resume.ts';
import { uploadNextEntry } from './ship.ts';
import { VaultWrites } from './writes.ts';

export interface VaultNodeOptions extends MaintenanceOptions, Omit<VaultMaintenanceOptions, 'folder' | 'writer'> {
  readonly writer: Omit<LogWriter, 'node'>;
}

/**
 * A node whose writes are also stored in the vault before they are acknowledged. The local log is shipped to the vault
 * periodically, so that a restore needs only the most recent single writes.
 */
export class VaultNode extends ReplicatedNode {
  readonly #options: VaultMaintenanceOptions;
  readonly #timings = new Timings();
  #writes: Promise<VaultWrites> | undefined;
  #shipped: EntryLink | undefined;
  readonly #enqueueShipment = pLimit(1);

  constructor(name: string, folder: string, journal: WriteJournal, options: VaultNodeOptions) {
    super(name, join(folder, name), journal, options);
    this.#options = { ...options, folder: join(folder, name), writer: { ...options.writer, node: name } };
  }

  /** Resolves when new writes can follow those in the vault. Rejects with `WriteRefused` if they never can. */
  openVaultWriteStream(): Promise<VaultWrites> {
    this.#writes ??= this.#openWriteStreamAndShipLog().catch((error: unknown) => {
      this.#writes = undefined;
      throw error;
    });
    return this.#writes;
  }

  /** Uploads the log's new part to the vault. Only warns on failure: each write is also stored there on its own. */
  async shipLogOrWarn(): Promise<void> {
    await this.#storeReachedVersionMarker()
      .then(() => this.#shipLogToVault())
      .catch((error: unknown) => this.#options.warn(getErrorMessage(error)));
  }

  override async append(lease: number, version: number, packedStatements: Buffer): Promise<LogRecord> {
    const start = performance.now();
    this.validateAndAdoptLease(lease);
    const writes = await this.openVaultWriteStream();
    // A node that `check` has brought forward never repeats its last write, so the vault must get that one first.
    await writes.flush();
    const record = await super.append(lease, version, packedStatements);
    await writes.store(record);
    this.#timings.add(performance.now() - start);
    return record;
  }

  /** Also records the version in the vault: this machine may be lost before the next snapshot. */
  override async recordReachedVersion(version: number): Promise<void> {
    await super.recordReachedVersion(version);
    await this.#storeReachedVersionMarker();
  }

  /** Always throws: the spool flag would be lost with this machine, and a restore from the vault would miss writes. */
  override setSpoolFlag(): void {
    throw new WriteRefused(
      `${this.name} waits for a vault, so it cannot continue alone`,
      'Run `ledgerhold lightning setup --alone-after 0` on the node, then start it again.',
    );
  }

  /** Re-reads the vault first: if another machine now serves the node, nothing may be restored from this one. */
  override async raiseLeaseForRestore(clientHandlesSpool: boolean): Promise<number> {
    await (await this.openVaultWriteStream()).flush();
    this.#writes = undefined;
    await this.openVaultWriteStream();
    const lease = await super.raiseLeaseForRestore(clientHandlesSpool);
    await (await this.openVaultWriteStream()).flush();
    return lease;
  }

  override async resetLogFromUploadedDatabase(): Promise<number> {
    const writes = await VaultWrites.open(this.#options);
    await this.#assertUploadNotOlder(writes);
    const version = await super.resetLogFromUploadedDatabase();
    // A restore must find this database before the writes that follow it.
    await this.#shipLogToVault();
    await writes.store({ version, bytes: Buffer.alloc(0) });
    this.#writes = Promise.resolve(writes);
    return version;
  }

  override status(isPluginConnected: boolean): ReplicaStatus {
    return {
      ...super.status(isPluginConnected),
      perWrite: this.#timings.perWrite,
      waitsFor: this.#options.writer.vault.url,
    };
  }

  override async close(): Promise<void> {
    await this.#enqueueShipment(() => undefined);
    await super.close();
  }

  /** Records in the vault, as an empty entry, that the node is ahead of it, so that no stale state is recovered. */
  async #storeReachedVersionMarker(): Promise<void> {
    const version = this.newerVersion;
    if (version === undefined) return;
    const writes = await this.openVaultWriteStream();
    if (writes.version !== version) await writes.store({ version, bytes: Buffer.alloc(0) });
  }

  async #openWriteStreamAndShipLog(): Promise<VaultWrites> {
    const writes = await VaultWrites.open(this.#options);
    const shipped = await findShippingResumePoint(this.#options);
    for (const version of [writes.version, shipped?.header.version ?? undefined])
      if (version !== undefined && getVersionDelta(this.newerVersion ?? this.newest ?? 0, version) > 0)
        throw createRolledBackError(this.name, version);
    await this.#shipLogToVault();
    return writes;
  }

  async #assertUploadNotOlder({ version }: VaultWrites): Promise<void> {
    if (
      version === undefined ||
      // The log refuses an upload that is older than itself, with a better remedy.
      version === this.status(false).version ||
      getVersionDelta(await this.checkUploadIntegrity(), version) <= 0
    )
      return;
    await removeGradually(this.uploadPath);
    throw createRolledBackError(this.name, version);
  }

  #shipLogToVault(): Promise<void> {
    return this.#enqueueShipment(async () => {
      const { folder, writer, signedBy } = this.#options;
      const newest = this.#shipped ?? (await findShippingResumePoint(this.#options));
      // Cleared so that the vault is re-read after an error: an entry may have been stored without a response.
      this.#shipped = undefined;
      const isOurs = newest === undefined || computeKeyFingerprint(newest.header.key) === signedBy;
      this.#shipped = await maintainVault(
        this.#options,
        isOurs ? newest : await uploadNextEntry(folder, writer, newest, true),
      );
    });
  }
}

const createRolledBackError = (node: string, version: number): WriteRefused =>
  new WriteRefused(
    `the vault has version ${version} of ${node}, and this machine has an older one: its disk was rolled back`,
    'Do not start a node from this machine’s data. Start the replica with an empty --folder and --identity: the newest database is in the vault.',
  );
