import type { StoredLock } from '#core/vault.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { NETWORK, parseSimulatedConfig } from './config.ts';
import { DAY, HOUR, Simulation, toKey, VALIDATOR } from './simulation.ts';
import { Store } from './store.ts';
import { VersionedStore } from './versioned-store.ts';

export const WEEK = 7 * DAY;
export const LOCK_DAYS = 60;
export const STANZA = 'ledger';

/** The participant keeps this much of its ledger, so the history needs every second of the weekly backups. */
const PRUNING_WINDOW = 20 * DAY;

/** A loss that a listing shows must reach a receiver within this time. Only a read-back finds the others. */
export const AUDIT_BOUND = 26 * HOUR;
const READ_BACK_BOUND = WEEK + AUDIT_BOUND;

export interface Variant {
  readonly kind: 'dumps' | 'RDS snapshots' | 'pgBackRest backups';
  /** Buckets with versions, or folders. */
  readonly stores: 'buckets' | 'folders';
}

export interface Policy {
  readonly keepLast: number;
  readonly monthly: number;
  readonly yearly?: number;
  readonly historyDays?: number;
}

export interface Policies {
  readonly policy: Policy;
  readonly secondPolicy?: Policy;
}

/** The ledger gets one offset in each hour. */
export const toOffset = (time: number): number => Math.floor(time / HOUR);

/** What one component's capture really contains: the offsets above `after`, up to `to`. */
export interface Part {
  readonly component: string;
  readonly key: string;
  readonly bytes: Uint8Array;
  /** The name of its RDS snapshot or pgBackRest backup. */
  readonly outside?: string | undefined;
  readonly recipient?: string | undefined;
  readonly dataAt: number;
  readonly after: number;
  readonly to: number;
}

/** A backup that was made, whatever has become of it. */
export interface Made {
  readonly id: string;
  readonly node: string;
  readonly manifest: Pick<Part, 'key' | 'bytes'>;
  readonly parts: readonly Part[];
  readonly participant: Part;
  readonly madeAt: number;
  /** The time of its data, in ISO 8601. */
  readonly dataDate: string;
}

/** An RDS snapshot or a pgBackRest backup. `needs`: those that an incremental backup builds on. */
export interface OutsideData {
  readonly node: string;
  readonly slot: string;
  readonly fence: number;
  readonly needs: readonly string[];
}

/** `hidden`: it is lost, but nothing had to show that yet. */
export type Truth = 'whole' | 'hidden' | 'lost';

const pickWorst = (all: readonly Truth[]): Truth =>
  (['lost', 'hidden'] as const).find((each) => all.includes(each)) ?? 'whole';

/** The ground truth of some years of one participant with weekly backups in two vaults. */
export class InventorySimulation extends Simulation {
  readonly variant: Variant;
  override readonly vault: Store;
  override readonly second: Store;

  declare config: LoadedConfig;
  /** What the config says. */
  node = VALIDATOR;
  policy: Policy;
  readonly secondPolicy: Policy | undefined;
  lockMode: StoredLock['mode'] | undefined;
  /** A policy that was shortened, and whose week is not over. */
  earlierPolicy: Policy | undefined;

  /** Oldest first. */
  readonly made: Made[] = [];
  /** By the key of the file. */
  readonly parts = new Map<string, Part>();
  readonly outside = new Map<string, OutsideData>();
  readonly #expired = new Set<Made>();
  readonly held = new Set<Made>();
  /** The backups whose hold was deleted. A copy may bring it back after they have expired. */
  readonly onceHeld = new Set<Made>();
  readonly operatorKeys = new Set([toKey(1)]);
  /** The recipients for which a test has shown that the operator has no key. */
  readonly failedKeys = new Set<string>();
  /** The backups that an event has harmed, and that are not known to be repaired. */
  readonly harmed = new Set<Made>();
  /** The backups whose manifests the operator has given up. */
  readonly forgotten = new Set<Made>();
  /** The harmed backups whose remains the operator has given up. */
  readonly givenUp = new Set<Made>();
  newestTested: Made | undefined;
  failingListing: 'outside' | Store | undefined;
  /** While an import runs: the time of its dumps. */
  importedAt: number | undefined;
  /** Whether an event has begun whose remedy has not ended. */
  isTroubled = false;

  /** The raised alarms, and all that the receiver got since the present event began. */
  readonly alarms = new Set<string>();
  calls: string[] = [];
  /** The problems that the last `serve` has printed, with their remedies. */
  advice = '';

  constructor(
    [seed, counts, isVerbose]: readonly [number, Record<string, number>, boolean],
    variant: Variant,
    fixed?: Policies,
  ) {
    const plain = { hasSnapshots: false, hasRestoreTests: false, keepLast: 2 };
    super(seed, counts, isVerbose, { nodes: [VALIDATOR], hasSecondVault: true, isEncrypted: true, ...plain });
    const { random } = this;
    this.variant = variant;
    // Just after a new year, so that an imported dump can be of the year before.
    this.trueTime = Date.parse('2027-01-03T00:00:00Z') + random.below(4 * DAY);
    const createStore = (name: string) =>
      variant.stores === 'buckets'
        ? new VersionedStore(`s3://${name}`, () => new Date(this.trueTime))
        : new Store(`file:///simulation/${name}`);
    this.vault = createStore('vault');
    this.second = createStore('second');
    const history = variant.kind === 'RDS snapshots' ? {} : { historyDays: random.one([120, 240]) };
    this.policy = fixed?.policy ?? {
      keepLast: 1 + random.below(3),
      monthly: 4 + random.below(3),
      yearly: 2,
      ...history,
    };
    const longer = random.chance(0.5) ? { ...this.policy, keepLast: 4, monthly: 9 } : undefined;
    this.secondPolicy = fixed === undefined ? longer : fixed.secondPolicy;
    this.writeConfig();
  }

  get components(): string[] {
    return this.variant.kind === 'dumps' ? ['app', 'participant'] : ['participant'];
  }

  get stores(): Store[] {
    return [this.vault, this.second];
  }

  writeConfig(): void {
    const { kind, stores } = this.variant;
    const objectLock = this.lockMode && {
      mode: this.lockMode,
      records: `${LOCK_DAYS} days`,
      artifacts: `${LOCK_DAYS} days`,
    };
    const locate = (name: string, more = {}) =>
      stores === 'folders' ? { folder: name } : { s3: { bucket: name, region: 'eu-west-1', ...more } };
    const describe = (name: string) => {
      const url = `postgres://backup@db.invalid/${name}`;
      if (kind === 'RDS snapshots') return { rds: 'ledger', positions: { url } };
      if (kind === 'dumps') return { postgres: { url }, ...(name === 'app' && { role: 'app' }) };
      return { postgres: { url, pgbackrest: { stanza: STANZA, data: '/data', backup: true } } };
    };
    const components = Object.fromEntries(this.components.map((name) => [name, describe(name)]));
    const quiesce = kind === 'RDS snapshots' && { quiesce: { stop: 'true', start: 'true' } };
    this.config = parseSimulatedConfig({
      network: NETWORK,
      vault: locate('vault', { objectLock }),
      secondVault: { ...locate('second'), retention: this.secondPolicy && formatPolicy(this.secondPolicy) },
      signing: { keyFile: 'signing.pem' },
      encryption: { recipients: [this.configKey] },
      retention: formatPolicy(this.policy),
      nodes: [{ name: this.node, protocol: 'canton', every: '7d', components, ...quiesce }],
    });
    this.configChangedAt = this.trueTime;
  }

  /** What a capture would contain now. */
  readLedger(): Pick<Part, 'dataAt' | 'after' | 'to'> {
    const dataAt = this.importedAt ?? this.trueTime;
    return { dataAt, after: toOffset(dataAt - PRUNING_WINDOW), to: toOffset(dataAt) };
  }

  override recordPut(store: Store, key: string): void {
    const manifestKey = key.replace('/tombstones/', '/manifests/');
    const isExpiry = store === this.vault && manifestKey !== key;
    const expired = isExpiry ? this.listOwn().find(({ manifest }) => manifest.key === manifestKey) : undefined;
    if (expired !== undefined) this.#expired.add(expired);
    const known = this.backups.size;
    super.recordPut(store, key);
    const backup = this.backups.size === known ? undefined : [...this.backups.values()].at(-1);
    if (backup === undefined) return;
    const parts = backup.files.flatMap((file) => this.parts.get(file) ?? []);
    const participant = parts.find(({ component }) => component === 'participant');
    const bytes = store.get(key)?.bytes;
    if (participant === undefined || bytes === undefined) throw new Error(`${backup.id} has no known capture`);
    const { id, node } = backup;
    const dataDate = new Date(participant.dataAt).toISOString();
    this.made.push({ id, node, manifest: { key, bytes }, parts, participant, madeAt: this.trueTime, dataDate });
  }

  /** The backups of the config's node. If a number was used twice, it belongs to the one whose manifest is there. */
  listOwn(): Made[] {
    const byId = Map.groupBy(
      this.made.filter(({ node }) => node === this.node),
      ({ id }) => id,
    );
    const isIn = (store: Store) => (each: Made) => this.judgeFiles(store, each, []) === 'whole';
    return [...byId.values()].flatMap(
      (all) => all.find(isIn(this.vault)) ?? all.find(isIn(this.second)) ?? all.slice(0, 1),
    );
  }

  isExpired = (backup: Made): boolean => this.#expired.has(backup);

  /** Whether a store has the manifest and these parts' files. */
  judgeFiles(store: Store, { manifest, parts }: Made, only = parts): Truth {
    const bound = this.variant.stores === 'buckets' ? AUDIT_BOUND : READ_BACK_BOUND;
    const judge = ({ key, bytes }: Made['manifest']): Truth => {
      const entry = store.get(key);
      if (entry?.bytes.length !== bytes.length) return 'lost';
      if (Buffer.compare(entry.bytes, bytes) === 0) return 'whole';
      return this.trueTime < (entry.corruptedAt ?? 0) + bound ? 'hidden' : 'lost';
    };
    return pickWorst([manifest, ...only].map(judge));
  }

  /** Also counts the data outside the vault, which ends with the tombstone even if pgBackRest cannot delete it yet. */
  judgeData(store: Store, backup: Made, only = backup.parts): Truth {
    const exists = (name: string) => this.outside.get(name)?.needs.every((each) => this.outside.has(each)) === true;
    const isGone = only.some(({ outside }) => outside !== undefined && (!exists(outside) || this.isExpired(backup)));
    return isGone ? 'lost' : this.judgeFiles(store, backup, only);
  }

  /** Also counts whether the operator has a key. */
  judge(store: Store, backup: Made, only = backup.parts): Truth {
    const { recipient } = backup.participant;
    const ifLocked = this.failedKeys.has(recipient ?? '') ? 'lost' : 'hidden';
    const opens = recipient === undefined || this.operatorKeys.has(recipient);
    return pickWorst([this.judgeData(store, backup, only), opens ? 'whole' : ifLocked]);
  }
}

const formatPolicy = ({ historyDays, ...counts }: Policy): object => ({
  ...counts,
  ...(historyDays !== undefined && { history: `${historyDays} days` }),
});
