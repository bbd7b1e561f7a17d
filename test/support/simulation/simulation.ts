import type { ManagedVolumeSnapshot } from '#core/sets/volumes.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createSeededRandom, type SeededRandom } from '../seeded-random.ts';
import type { Process } from './process.ts';
import { type Entry, Store } from './store.ts';

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

export const VALIDATOR = 'validator';
export const SEQUENCER = 'sequencer';
export const CHAIN = 'chain';

/** The randomly chosen config of a scenario. */
export interface Setup {
  readonly nodes: readonly string[];
  readonly hasSecondVault: boolean;
  /** Whether the validator is backed up by snapshots of a volume instead of dumps. */
  readonly hasSnapshots: boolean;
  readonly keepLast: number;
  readonly isEncrypted: boolean;
  readonly hasRestoreTests: boolean;
}

/** Looks like an age recipient. */
export const toKey = (n: number): string => `age1${'q'.repeat(58 - n)}${'p'.repeat(n)}`;

/** A database's content: the true times of its events. The validator reads the sequencer's. */
export type Events = readonly number[];

/** A time, and what the backup machine's clock showed at that time. */
export interface Moment {
  readonly trueTime: number;
  readonly clockTime: number;
}

/** What a dump or snapshot really contains. */
export interface Capture extends Moment {
  readonly events: Events;
  readonly snapshot?: string;
  /** The key that opens it, if it is encrypted. */
  readonly key?: string;
  /** Since when the dumps do not load, as `Simulation.latestClockTime`. */
  readonly dumpsBrokenAt?: number;
}

/** What is true of a backup, whatever its documents say. */
export interface Backup extends Moment {
  readonly id: string;
  readonly node: string;
  readonly seq: number;
  readonly key: string;
  readonly digest: string;
  readonly previous: string | null;
  /** The files with the data, for a chain from genesis on. */
  readonly files: readonly string[];
  /** Absent for a chain. */
  readonly capture?: Capture;
}

export interface Member {
  readonly store: Store;
  isAway: boolean;
  hasLeft: boolean;
}

export class OracleViolation extends Error {
  readonly oracle: string;

  constructor(oracle: string, message: string) {
    super(message);
    this.oracle = oracle;
  }
}

/** The fields of manifests and records that say which files belong to a backup. */
interface ManifestFields {
  readonly node: string;
  readonly seq: number;
  readonly previous: string | null;
  readonly components?: readonly { readonly artifacts: readonly { readonly key: string }[] }[];
  readonly records?: readonly { readonly key: string }[];
}

/** The ground truth of one scenario: what has really happened, whatever the product reports. */
export class Simulation {
  readonly random: SeededRandom;
  readonly setup: Setup;
  readonly logLines: string[] = [];
  readonly #counts: Record<string, number>;
  readonly isVerbose: boolean;

  trueTime: number;
  /** How far the backup machine's clock is ahead. The nodes' clocks are right. */
  clockOffset = 0;
  readonly startedAt: number;
  /** In place of the config that `setup` gives. */
  config: LoadedConfig | undefined;
  configChangedAt: number;
  /** If set, all commands run in this process, beside a scheduler. */
  machine: Process<Simulation> | undefined;
  #latestClockTime = 0;
  /** The clock at the start of the last `serve` that ran to its end on this vault. */
  servedAt: number | undefined;
  /** `latestClockTime` at the end of the last `serve`, also a killed one. */
  schedulerSeenAt = 0;

  operatorKey: string | undefined = toKey(1);
  configKey = toKey(1);
  #keyCount = 1;
  /** When the operator lost each earlier key, as `latestClockTime`. */
  readonly lostKeys = new Map<string, number>();
  dumpsBrokenAt: number | undefined;
  /** The captures of each `serve` that ran to its end: it could have tested them. */
  readonly testable = new Set<Capture>();
  /** Nodes that answer, but get no new events. */
  readonly idle = new Set<string>();

  readonly vault = new Store('file:///simulation/vault');
  readonly second = new Store('file:///simulation/second');
  readonly members = new Map<string, Member>();
  /** By path, also the folders that members had before: an older vault still names them. */
  readonly folders = new Map<string, Member>();
  readonly snapshots = new Map<string, ManagedVolumeSnapshot & { readonly node: string }>();
  readonly stateFiles = new Map<string, unknown>();
  /** Earlier contents of the vault, to which it can be rolled back. */
  readonly images: {
    readonly trueTime: number;
    readonly entries: ReadonlyMap<string, Entry>;
    readonly deleted: Simulation['deleted'];
  }[] = [];
  /** Deleted or corrupted files, whose original bytes the operator can put back. */
  deleted: { readonly store: Store; readonly key: string; readonly entry: Entry }[] = [];

  readonly databases = new Map<string, Events>();
  blockCount = 2;
  readonly frozen = new Set<string>();
  /** Nodes that have gone back and make no progress, with what they had before. */
  readonly rolledBack = new Map<string, Events>();
  /** The last backups before a node's rollback. They must be kept from its detection until the operator accepts it. */
  readonly rollbackHolds = new Set<Backup>();
  readonly restores: { readonly from: Backup; readonly clockTime: number; readonly record: Entry | undefined }[] = [];

  /** By the key of the file. */
  readonly captures = new Map<string, Capture>();
  /** By the manifest's digest. */
  readonly backups = new Map<string, Backup>();
  /** What the running command has written. */
  written: { readonly store: Store; readonly key: string }[] = [];
  hasPinged = false;

  constructor(seed: number, counts: Record<string, number>, isVerbose: boolean, setup?: Setup) {
    const random = createSeededRandom(seed);
    this.random = random;
    this.#counts = counts;
    this.isVerbose = isVerbose;
    const nodes = random.one([[VALIDATOR], [VALIDATOR], [VALIDATOR, SEQUENCER], [CHAIN], [CHAIN]]);
    const hasSnapshots = nodes.includes(VALIDATOR) && random.chance(0.35);
    const hasDumps = nodes.includes(VALIDATOR) && !hasSnapshots;
    this.setup = setup ?? {
      nodes,
      hasSecondVault: random.chance(0.5),
      hasSnapshots,
      isEncrypted: hasDumps && random.chance(0.6),
      hasRestoreTests: hasDumps && random.chance(0.5),
      keepLast: 1 + random.below(2),
    };
    this.trueTime =
      this.startedAt =
      this.configChangedAt =
        Date.parse('2027-01-01T00:00:00Z') + random.below(365 * 24 * 60) * MINUTE;
    for (const node of [VALIDATOR, SEQUENCER]) this.databases.set(node, [this.trueTime - MINUTE]);
  }

  get clockTime(): number {
    return this.trueTime + this.clockOffset;
  }

  /** The latest time that the clock has shown. What was recorded before now is dated no later. */
  get latestClockTime(): number {
    this.#latestClockTime = Math.max(this.#latestClockTime, this.clockTime);
    return this.#latestClockTime;
  }

  setClock(offset: number): void {
    this.#latestClockTime = this.latestClockTime;
    this.clockOffset = offset;
  }

  makeKey = (): string => toKey(++this.#keyCount);

  get databaseNodes(): string[] {
    return this.setup.nodes.filter((node) => node !== CHAIN);
  }

  getEvents = (node: string): Events => this.databases.get(node) ?? [];

  count(name: string, by = 1): void {
    this.#counts[name] = (this.#counts[name] ?? 0) + by;
  }

  log(line: string): void {
    this.logLines.push(`${new Date(this.trueTime).toISOString().slice(0, 16)} ${line}`);
  }

  fail(oracle: string, message: string): never {
    throw new OracleViolation(oracle, message);
  }

  /** Lets time pass, in which the ledgers that run make progress. A validator that has forked stops. */
  advanceTime(ms: number): void {
    this.trueTime += ms;
    const runs = (node: string) => !this.frozen.has(node) && !this.rolledBack.has(node) && !this.idle.has(node);
    if (runs(CHAIN)) this.blockCount += this.random.below(3);
    if (runs(SEQUENCER)) this.databases.set(SEQUENCER, [...this.getEvents(SEQUENCER), this.trueTime - 1000]);
    if (runs(VALIDATOR) && isPrefix(this.getEvents(VALIDATOR), this.getEvents(SEQUENCER)))
      this.databases.set(VALIDATOR, this.getEvents(SEQUENCER));
  }

  /** Learns of a backup when its manifest is first written. */
  recordPut(store: Store, key: string): void {
    this.written.push({ store, key });
    const { bytes } = store.get(key) ?? {};
    if (bytes === undefined || !MANIFEST_KEY.test(key) || this.backups.has(sha256(bytes))) return;
    const {
      node,
      seq,
      previous,
      components,
      records = [],
    } = JSON.parse(Buffer.from(bytes).toString()) as ManifestFields;
    const files = components?.flatMap(({ artifacts }) => artifacts.map((each) => each.key)) ?? [
      ...(this.backups.get(previous ?? '')?.files ?? []),
      ...records.map((each) => each.key.replace('/records/', '/').replace(/\.json$/, '')),
    ];
    const capture = this.captures.get(files.find((file) => this.captures.has(file)) ?? '');
    const { trueTime, clockTime } = capture ?? this;
    const digest = sha256(bytes);
    const backup = { id: `${node}/${seq}`, node, seq, key, digest, previous, files, trueTime, clockTime };
    this.backups.set(digest, { ...backup, ...(capture && { capture }) });
  }

  /** The backups whose manifests a store has, oldest first. */
  listBackups(store: Store, node: string): Backup[] {
    return store.listKeys(`${node === CHAIN ? 'chain' : 'sets'}/${node}/manifests/`).flatMap((key) => {
      const { bytes } = store.get(key) ?? {};
      return (bytes && this.backups.get(sha256(bytes))) ?? [];
    });
  }

  hasManifest(store: Store, { key, digest }: Backup): boolean {
    const { bytes } = store.get(key) ?? {};
    return bytes !== undefined && sha256(bytes) === digest;
  }

  /** Whether a store has a backup's manifest and files. */
  hasFiles = (store: Store, backup: Backup): boolean =>
    this.hasManifest(store, backup) && backup.files.every(store.has);

  /** Whether the backup's data exists, including its snapshot. */
  hasData(store: Store, backup: Backup): boolean {
    const snapshot = backup.capture?.snapshot;
    return this.hasFiles(store, backup) && (snapshot === undefined || this.snapshots.has(snapshot));
  }

  /** Whether a copy has a backup of the node that the vault has never heard of. */
  isAhead(copy: Store, node: string): boolean {
    const newest = this.listBackups(copy, node).at(-1);
    const own = this.listBackups(this.vault, node).at(-1);
    return newest !== undefined && !this.listAncestors(own).includes(newest);
  }

  /** A backup and those before it in its log. */
  listAncestors(backup: Backup | undefined): Backup[] {
    return backup === undefined ? [] : [backup, ...this.listAncestors(this.backups.get(backup.previous ?? ''))];
  }
}

const MANIFEST_KEY = /^(?:sets|chain)\/[^/]+\/manifests\/\d+\.json$/;

export const isPrefix = (start: Events, whole: Events): boolean => start.every((event, at) => whole[at] === event);
