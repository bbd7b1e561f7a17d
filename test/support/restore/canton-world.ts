import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeName, toInstant } from '#core/names.ts';
import { buildRestorePlan, type PlannedTarget, type RestorePlan } from '#core/restore/plan.ts';
import { MARK_FORMAT } from '#core/restore/state.ts';
import type { FactRow, Facts } from '#core/sets/facts.ts';
import { Run as BackupRun } from '#core/sets/run.ts';
import type { Run } from '#features/restore/contracts/recovery.ts';
import type { ApplyResult } from '#features/restore/contracts/results.ts';
import type { Obstacle, Service } from '#features/restore/deployment/deployment.ts';
import { unblockBackupsAfterRestore } from '#features/restore/run/resume.ts';
import { abandonRecovery, type RunRequest, type RunResult, runRecovery } from '#features/restore/run/run.ts';
import type { Context } from '#features/shared/context.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import type { CollationMismatch } from '#io/postgres/servers/collations.ts';
import { canton } from '#protocols/canton/canton.ts';
import { buildBackupGuardFromRestoreLog } from '#vault/sets/backup-guard.ts';
import { loadCheckedSet, type VerifiedSet } from '#vault/verify/verified-set.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { loadTestContext } from '../context.ts';
import { buildReading, generateKeys, runToyBackup } from '../sets/toy-sets.ts';
import type { RecoveryCommands, World } from './disturbances.ts';

export interface CantonSetup {
  /** Without a deployment. */
  readonly isByHand?: boolean;
  /** The backup lacks a DAR, without which the participant crashes when it connects. */
  readonly lacksDar?: boolean;
  /** pgBackRest restores the whole server. */
  readonly isPhysical?: boolean;
  /** systemd starts the participant, and later its app. */
  readonly isSplit?: boolean;
  /** In RDS: the restored instance keeps its own name. */
  readonly hasNewNames?: boolean;
}

export interface Database {
  readonly oid: string;
  identity: string;
  /** The plan that has restored it. */
  readonly plan?: RestorePlan;
  comment: string | null;
  /** The time of its newest event. */
  at: number;
  hasDar: boolean;
  /** The time after which it has only received events, and processed none. */
  stuckAt?: number;
}

export type Address = Record<'host' | 'database', string>;

const START = Date.parse('2026-11-01T00:00:00Z');
const HASH = `1220${'a'.repeat(64)}`;
const SYNCHRONIZER = `net::${HASH}::35-0`;
const DAR = 'b'.repeat(64);
export const getBackupTime = (seq: number): number => START + seq * 60_000;

const keys = generateKeys();
const backups = new MemoryVault();

async function takeBackups(node: string, role: string, identity: string): Promise<VerifiedSet[]> {
  const sets: VerifiedSet[] = [];
  for (const seq of [1, 2]) {
    const components = BackupRun.shape.components.parse([{ component: role, role }]);
    const fixture = { vault: backups, keys, protocol: canton, now: () => new Date(getBackupTime(seq)) };
    const readings = { [role]: { ...buildReading(role, 'ledger-end', seq), identity } };
    await runToyBackup(
      fixture,
      `backup-${seq}`,
      { node: NodeName.parse(node), protocol: 'canton', components },
      readings,
    );
    sets.push(
      await loadCheckedSet(node, seq, { vault: backups, publicKeys: [keys.publicKey], lookupProtocol: () => canton }),
    );
  }
  return sets;
}

const SETS = {
  participant: await takeBackups('bank', 'participant', `PAR::bank::${HASH}`),
  sequencer: await takeBackups('sync', 'sequencer', `SEQ::sync::${HASH}`),
};

function buildConfig({ isByHand, isPhysical, isSplit }: CantonSetup, participant?: object): object {
  const toComponents = (role: string, more = {}) => ({
    [role]: { postgres: { url: `postgres://canton@127.0.0.1:1/${role}`, ...more } },
  });
  const commands = { start: 'true', stop: 'true', postgres: { start: 'true', stop: 'true' } };
  const components = participant
    ? { participant }
    : toComponents('participant', isPhysical && { pgbackrest: { stanza: 'main', data: '/data' } });
  const deployment = isSplit === true ? { systemd: { units: ['participant', 'app'], postgres: 'db' } } : { commands };
  const nodes = [
    { name: 'bank', protocol: 'canton', components, ...(isByHand !== true && { deployment }) },
    {
      name: 'sync',
      protocol: 'canton',
      components: toComponents('sequencer'),
      deployment: { commands: { start: 'true', stop: 'true' } },
    },
  ];
  return {
    network: 'toy-net',
    vault: { folder: 'vault' },
    encryption: 'none',
    signing: { keyFile: 'key.pem' },
    nodes,
  };
}

/** The participant `bank`, which has two backups and a damaged database, and its sequencer. Get it from `loadCantonWorld`. */
export class CantonWorld implements World {
  static current: CantonWorld;
  readonly setup: CantonSetup;
  readonly vault = new MemoryVault();
  /** The files of the state folder, by name. */
  readonly localState = new Map<string, unknown>();
  readonly keys = keys;
  /** What its backups would say of their volume snapshots. */
  readonly volumeFacts: Record<string, string> = {};
  /** What the run has done. */
  readonly acts: string[] = [];
  /** Why its deployment cannot be stopped and started. */
  readonly obstacles: Obstacle[] = [];
  ctx!: Context;
  now = getBackupTime(4);
  sequencerAt: number | undefined = getBackupTime(3);
  database: Database = { oid: 'old', identity: 'bank', comment: null, at: getBackupTime(3), hasDar: true };
  isServerUp = true;
  isArchiving = true;
  /** `old`: a copy on another machine, which the deployment's commands do not reach. */
  running: 'own' | 'old' | undefined;
  staysOffline = false;
  /** Canton lets go of its database for some seconds at each start. */
  isInStartGap = false;
  /** The start command of the run ends with this, and the node is not up yet. */
  startError: Error | undefined;
  #isAppUp = false;
  #isConnected = false;
  protected plan: RestorePlan | undefined;
  readonly #kept: Database[] = [];
  protected readonly harms: string[] = [];
  readonly #folder = mkdtempSync(join(tmpdir(), 'ledgerhold-world-'));

  readonly commands: RecoveryCommands = {
    run: async (options) => (await this.run(options)).pending,
    abandon: () => abandonRecovery(this.ctx, { choice: {} }),
    resume: () => unblockBackupsAfterRestore(this.ctx, { node: 'bank' }),
  };

  constructor(setup: CantonSetup) {
    this.setup = setup;
  }

  static async create<W extends CantonWorld>(this: new (setup: CantonSetup) => W, setup: CantonSetup = {}): Promise<W> {
    const world = new this(setup);
    const cwd = world.#folder;
    CantonWorld.current = world;
    for (const [key, bytes] of backups.objects) world.vault.objects.set(key, bytes);
    writeFileSync(join(cwd, 'key.pem'), keys.privateKey, { mode: 0o600 });
    await world.configure();
    return world;
  }

  /** `participant`: its entry in the config. */
  protected async configure(participant?: object): Promise<void> {
    const cwd = this.#folder;
    this.writeFile(buildConfig(this.setup, participant), 'ledgerhold.yaml');
    this.ctx = await loadTestContext({ cwd, env: { XDG_STATE_HOME: cwd }, clock: { now: () => new Date(++this.now) } });
    Object.assign(this.ctx, { readTrustedKeys: async () => [keys.publicKey] });
  }

  run(request: Partial<RunRequest> = {}): Promise<RunResult> {
    const usual = { choice: { node: 'bank' }, options: {}, timeoutSeconds: 0, staySeconds: 0 };
    return runRecovery(this.ctx, {
      ...usual,
      confirm: async () => ({}),
      reloadContext: async () => this.ctx,
      ...request,
    });
  }

  /** A node exits without its server, or if another copy has locked the database. */
  start(copy: 'own' | 'old' = 'own'): void {
    if (this.running !== undefined || !this.isServerUp) return;
    this.running = copy;
    if (copy === 'old' || !this.staysOffline) this.connectNode();
  }

  protected connectNode(): void {
    if (this.running === undefined || this.database.plan === undefined || this.#isForked() || !this.database.hasDar)
      return;
    this.#isConnected = true;
    this.database.at = ++this.now;
    this.sequencerAt &&= this.now;
  }

  die(): void {
    this.running = undefined;
    this.#isAppUp = false;
    this.#isConnected = false;
  }

  reboot(): void {
    this.die();
    this.isServerUp = false;
  }

  /** The node's next start makes a new database, with a new identity. */
  loseData(): void {
    this.die();
    this.database = { oid: randomUUID(), identity: 'fresh', comment: null, at: START, hasDar: false };
  }

  /** To between the two backups. */
  takeSequencerBack(): void {
    this.sequencerAt = getBackupTime(1.5);
  }

  #isForked = (): boolean => this.database.at > (this.sequencerAt ?? Number.POSITIVE_INFINITY);
  hasPlannedData = (): boolean => this.database.plan === this.plan;
  isPromoted = (): boolean => this.isServerUp && this.hasPlannedData();
  isPaused = async (): Promise<boolean> =>
    (await buildBackupGuardFromRestoreLog(this.vault, 'bank')).unfinished !== undefined;
  listHarms = (): string[] => this.harms;

  explainNotRecovered(): string | undefined {
    if (this.database.plan === undefined) return 'the data is not restored';
    if (this.#isForked()) return 'the node has forked';
    if (this.setup.isSplit === true && !this.#isAppUp) return 'its app does not run';
    return this.#isConnected ? undefined : 'no connected node runs';
  }

  doByHand(step: string): void {
    if (step === 'stop-bank') this.die();
    // Without a deployment, the run waits at the data that it cannot read.
    if (/^(postgres|data)-/.test(step)) this.isServerUp = true;
    if (step.startsWith('restore-bank') && this.setup.isPhysical !== true && this.running === undefined) this.apply();
    if (step === 'offline-bank') this.staysOffline = true;
    if (/^start-.*bank/.test(step)) this.start();
    if (step === 'start-bank') this.#isAppUp = true;
    // The ledger is idle, so waiting brings no event. Only a copy that the run has not started is pinged.
    if (step === 'catch-up-bank') this.now += 80_000;
    if (step === 'catch-up-bank' && this.running === 'old') this.connectNode();
    // A participant that connects without the DAR crashes before it can take one.
    if (step === 'additions-bank' && this.running === 'own' && this.staysOffline) this.database.hasDar = true;
    if (step !== 'connect-bank') return;
    this.staysOffline = false;
    this.connectNode();
  }

  followAdvice(advice: string): void {
    if (advice.includes('Start PostgreSQL')) this.isServerUp = true;
    if (advice.includes('Stop that copy')) this.die();
  }

  listServices(): Service[] {
    const units = this.setup.isSplit === true ? { participant: this.running === 'own', app: this.#isAppUp } : {};
    return Object.entries(units).map(([name, isUp]) => ({ name, state: isUp ? 'up' : 'down' }));
  }

  /** Takes the newest backup that fits. */
  protected planRestore(role: keyof typeof SETS, target?: PlannedTarget): RestorePlan {
    const set = SETS[role].findLast(
      ({ manifest }) => getBackupTime(manifest.value.seq) <= (this.sequencerAt ?? this.now),
    );
    if (set === undefined) throw new Error('no backup fits');
    const { isPhysical, lacksDar } = this.setup;
    const plan = buildRestorePlan({
      id: randomUUID(),
      createdAt: toInstant(this.ctx.clock.now()),
      vault: this.vault.url,
      manifest: set.manifest,
      accepted: [],
      protocol: canton,
      artifacts: Object.fromEntries(set.proof.artifacts.map(({ component, artifact }) => [component, artifact])),
      targets: { [role]: target ?? { server: '127.0.0.1:1', database: role, ...(isPhysical && { volume: 'main' }) } },
      digest: sha256,
    });
    const packages = lacksDar === true ? [DAR.slice(0, 12)] : [];
    return { ...plan, changes: { [role]: { keys: [], packages, keyChanges: 0, isComplete: true } } };
  }

  async writePlan(): Promise<string> {
    this.plan = this.planRestore('participant');
    return this.writeFile(this.plan);
  }

  protected writeFile(content: object, name = `${randomUUID()}.json`): string {
    writeFileSync(join(this.#folder, name), JSON.stringify(content));
    return join(this.#folder, name);
  }

  protected createRestored(plan = this.plan as RestorePlan): Database {
    const hasDar = this.setup.lacksDar !== true;
    return { oid: randomUUID(), identity: plan.node, plan, comment: null, at: getBackupTime(plan.seq), hasDar };
  }

  replaceData(): void {
    if (this.running !== undefined) this.harms.push('the data was replaced under a running node');
    this.#kept.push(this.database);
    this.database = this.createRestored();
  }

  protected formatMark(state: object, { id: plan, set, manifest, components } = this.plan as RestorePlan): string {
    const about = { plan, set, manifest, artifact: components[0]?.artifact.sha256 };
    return JSON.stringify({
      format: MARK_FORMAT,
      ...about,
      at: toInstant(this.ctx.clock.now()),
      fencedBy: '',
      ...state,
    });
  }

  protected apply(_node = 'bank'): void {
    const old = this.database;
    this.connect();
    if (this.setup.isPhysical === true) old.comment = this.formatMark({ state: 'in-place' });
    else if (!this.hasPlannedData()) {
      this.replaceData();
      old.comment = this.formatMark({ state: 'replaced', by: this.database.oid });
    }
  }

  createRun(notes: Run['notes']): Pick<Run, 'ctx' | 'notes' | 'verify' | 'apply' | 'execute' | 'backUp'> {
    return {
      ctx: this.ctx,
      notes,
      verify: async () => {},
      apply: async ({ node }) => {
        this.acts.push('restore');
        this.apply(node);
        return { kind: 'databases-restored', status: 'restored' } as ApplyResult;
      },
      execute: async (_commands, step = '') => {
        this.acts.push(step);
        if (/^start-.*bank/.test(step)) {
          if (this.startError !== undefined) throw this.startError;
          if (this.setup.isSplit === true ? this.running === 'old' : this.running !== undefined)
            this.harms.push('a second copy was started');
          if (this.#isForked()) this.harms.push('the node was started into a fork');
          if (!this.hasPlannedData()) this.harms.push('the node was started on other data');
        }
        if (step !== 'stop-bank' || this.running !== 'old') this.doByHand(step);
      },
      backUp: async () => {
        this.acts.push('backup');
        const why = this.explainNotRecovered();
        if (why !== undefined) this.harms.push(`a backup was taken although ${why}`);
      },
    };
  }

  connect(_address?: Address) {
    if (!this.isServerUp) throw new DatabaseUnavailable('the server is down: ECONNREFUSED', 'Start PostgreSQL.');
    return {
      listDatabases: async () => [
        { ...this.database, name: 'participant' },
        ...this.#kept.map((each) => ({ ...each, name: each.oid })),
      ],
      listClients: async () =>
        this.running === undefined || this.isInStartGap ? [] : [{ text: 'canton', mayWrite: true, ours: false }],
    };
  }

  /** The methods of a session that runs SQL. Only a recovery of several sequencers needs any. */
  openSession(_address: Address): object {
    return {};
  }

  /** The databases of others on the participant's server. */
  neighbors: string[] = [];

  /** The collations whose versions differ on the restored server. */
  collations: CollationMismatch[] = [];

  listServerDatabases(address: Address) {
    this.connect(address);
    const own = { name: address.database, isOwn: true, isDefault: false, isEmpty: false };
    return [own, ...this.neighbors.map((name) => ({ ...own, name, isOwn: false }))];
  }

  readFacts({ database }: Address, participant = this.database): Facts {
    const tables = database === 'sequencer' ? this.#readSequencer() : this.#readParticipant(participant);
    // An idle mediator has no event after the backup.
    if (database === 'mediator')
      Object.assign(tables, {
        lapi_parameters: [],
        mediator_synchronizer_configuration: [{ physical_synchronizer_id: SYNCHRONIZER }],
        common_sequenced_events: [{ physical_synchronizer_idx: '1', ts: `${START}000` }],
      });
    const names = [...canton.positions.queries.map(({ table, as = table }) => as), ...Object.keys(tables)];
    return Object.fromEntries(
      names.map((name) => [name, [{ schema: 'public', status: 'rows', rows: tables[name] ?? [] }]]),
    );
  }

  #readSequencer(): Record<string, FactRow[]> {
    if (this.sequencerAt === undefined)
      throw new DatabaseUnavailable('the sequencer’s server is down: ECONNREFUSED', 'Start it.');
    return {
      common_node_id: [{ identifier: 'sync', namespace: HASH }],
      sequencer_synchronizer_configuration: [{ physical_synchronizer_id: SYNCHRONIZER }],
      seq_block_height: [{ latest_event_ts: `${this.sequencerAt}000` }],
      sequencer_members: [{ member: `PAR::bank::${HASH}`, enabled: 't' }],
    };
  }

  #readParticipant({ identity, at, hasDar, stuckAt = at }: Database): Record<string, FactRow[]> {
    this.connect();
    return {
      common_node_id: [{ identifier: identity, namespace: HASH }],
      lapi_parameters: [{ participant_id: `${identity}::${HASH}`, ledger_end: '1' }],
      common_static_strings: [{ id: '1', string: SYNCHRONIZER }],
      common_sequenced_events: [{ physical_synchronizer_idx: '1', ts: `${at}000` }],
      lapi_ledger_end_synchronizer_index: [{ synchronizer_id: '1', record_time: `${stuckAt}000` }],
      par_daml_packages: hasDar ? [{ package_id: DAR }] : [],
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    rmSync(this.#folder, { recursive: true });
  }
}
