import { existsSync } from 'node:fs';
import type { Replica } from '../connect.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { getVersionDelta } from '../log/decide.ts';
import { getPackedStatements, type LogRecord, RECORD } from '../log/record.ts';
import type { AnyWrite, ReplicaStatus } from '../ports.ts';
import type { ReplicaConnection } from './persistent-connection.ts';
import { createSpoolMissingError, isRecordedSpoolMissing, readSpoolId, Spool, type SpoolInfo } from './spool.ts';

/** When a node continues without its replica. */
export interface SpoolPolicy {
  /** How long the node waits for the replica before it starts spooling. */
  readonly afterMs: number;
  /** Maximum size of the spool. Once it is full, the node waits. */
  readonly maxBytes: number;
}

export interface SpoolConfig {
  /** The folder in which this node buffers writes while its replica is unreachable. */
  readonly folder: string;
  /** The SHA-256 fingerprint (pin) of the replica's public key. */
  readonly replica: string;
  /** When to spool. If undefined, the node always waits for the replica. */
  readonly policy: SpoolPolicy | undefined;
  /** Why there is no policy, although the operator has set one. */
  readonly problem?: string | undefined;
}

/** The replica methods that the plugin uses. */
export type SpoolReplica = Pick<
  Replica,
  'ended' | 'newest' | 'status' | 'report' | 'append' | 'allowSpool' | 'endSpool' | 'close'
>;

/**
 * Lets a node continue without its replica, if the operator enabled that. Allowed only after the replica has accepted a
 * write: after a start, only the replica knows whether a newer database exists.
 */
export class Spooling {
  /** Called again for each connection, so that the settings can be changed while the node runs. */
  readonly #config: () => Promise<SpoolConfig>;
  #isCompared: boolean;
  #currentConfig: SpoolConfig | undefined;
  #spool: Spool | undefined;

  /** `isCompared`: a replica has already accepted a write from this lightningd process. */
  constructor(config: () => Promise<SpoolConfig>, isCompared: boolean) {
    this.#config = config;
    this.#isCompared = isCompared;
  }

  /** The changes that exist only on this machine. Undefined if there are none. */
  get spool(): (Pick<SpoolInfo, 'changes' | 'size'> & { readonly folder: string }) | undefined {
    return this.#spool?.changes === 0 ? undefined : this.#spool;
  }

  /** How long the node waits for its replica, in milliseconds. */
  get spoolAfterMs(): number {
    const { policy, replica = '' } = this.#currentConfig ?? {};
    const isAllowed = this.#isCompared && this.#spool?.hasReplicaPin(replica) === true;
    return policy === undefined || !isAllowed ? Number.POSITIVE_INFINITY : policy.afterMs;
  }

  /** Whether spooling is enabled, but must wait until the replica has accepted the first write. */
  get waitsForFirst(): boolean {
    return this.#currentConfig?.policy !== undefined && !this.#isCompared;
  }

  get problem(): string | undefined {
    return this.#currentConfig?.problem;
  }

  /** Opens the spool if there is one. It may have changes from an earlier worker. */
  async loadConfigAndOpenSpool(): Promise<SpoolConfig> {
    const config = await this.#config();
    if (this.#spool?.folder !== config.folder) {
      this.close();
      if (existsSync(config.folder)) this.#spool = Spool.open(config.folder);
    }
    this.#currentConfig = config;
    return config;
  }

  /** Adds a write to the spool, and throws the spool's errors. Call only while `spoolAfterMs` is finite. */
  add(write: AnyWrite): void {
    const { policy } = this.#currentConfig ?? {};
    if (this.#spool === undefined || policy === undefined) throw new TypeError('this node has no spool');
    this.#spool.add(write, policy.maxBytes);
  }

  /** Sends the spooled changes to the replica, and agrees with it on whether the node may spool from now on. */
  async drainSpoolAndWrapConnection(replica: SpoolReplica): Promise<ReplicaConnection> {
    const config = await this.loadConfigAndOpenSpool();
    const status = await replica.status();
    const { inVault } = status;
    let mustUnmark = false;
    if (!isRecordedSpoolMissing(config.folder, status)) {
      await this.#drainAndRegisterSpool(replica, config, status);
      mustUnmark = config.policy === undefined && status.maySpool === true;
    } else if (!this.#isCompared) throw createSpoolMissingError(config.folder);
    // A running node has the newest database, so it continues, but spools nowhere else.
    else this.close();
    return {
      ended: replica.ended,
      newest: () => replica.newest(),
      report: (report) => replica.report(report),
      close: () => replica.close(),
      append: async (write) => {
        if (!this.#isCompared && inVault !== undefined && getVersionDelta(write.version, inVault) > 0)
          throw createOlderThanVaultError(write.version, inVault);
        await replica.append(write);
        this.#isCompared = true;
        if (!mustUnmark) return;
        await replica.endSpool(write.version);
        mustUnmark = (await replica.status()).maySpool === true;
      },
    };
  }

  /** Closes the spool. No further write can be spooled. */
  close(): void {
    this.#spool?.close();
    this.#spool = undefined;
    this.#currentConfig = undefined;
  }

  async #drainAndRegisterSpool(
    replica: SpoolReplica,
    { folder, policy, replica: pin }: SpoolConfig,
    { spoolId }: ReplicaStatus,
  ): Promise<void> {
    if (this.#spool !== undefined) await sendRecordsMissingFromReplica(this.#spool.yieldRecordsThenClear(), replica);
    if (policy === undefined) return this.#spool?.saveOrClearReplicaPin(undefined);
    const spool = (this.#spool ??= Spool.open(folder));
    if (spoolId === undefined) await replica.allowSpool(readSpoolId(folder));
    spool.saveOrClearReplicaPin(pin);
  }
}

const createOlderThanVaultError = (sentVersion: number, vaultVersion: number): WriteRefused =>
  new WriteRefused(
    `the node's database is older than the vault's: it sends version ${sentVersion}, and ${vaultVersion} is stored. The replica was rolled back, too`,
    'Never start this node with this database. `ledgerhold lightning restore --vault URL` says what can be recovered.',
  );

/** Sends the replica the records that it is missing, in order. Resending a record is harmless. */
export async function sendRecordsMissingFromReplica(
  records: Iterable<LogRecord>,
  replica: Pick<Replica, 'status' | 'report' | 'append'>,
): Promise<void> {
  const { committed, failure } = await replica.status();
  await replica.report({ isDraining: true });
  for (const record of records) {
    if (committed === undefined)
      throw new TargetAway(failure ?? 'the replica is older than this plugin', 'Look at its log, and update it.');
    // PRAGMAs at the committed version are resent, because they apply to the writes after them.
    const isKnown = getVersionDelta(committed, record.version) < (record.kind === RECORD.write ? 1 : 0);
    if (!isKnown) await replica.append({ version: record.version, packed: getPackedStatements(record) });
  }
  await replica.report({ isDraining: false });
}
