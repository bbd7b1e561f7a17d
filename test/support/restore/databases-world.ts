import { randomUUID } from 'node:crypto';
import { basename, dirname } from 'node:path';
import { NodeName, toInstant } from '#core/names.ts';
import { buildRestorePlan, type RestorePlan } from '#core/restore/plan.ts';
import type { FactRow, Facts } from '#core/sets/facts.ts';
import type { Reading } from '#core/sets/positions.ts';
import { Run as BackupRun } from '#core/sets/run.ts';
import type { Run } from '#features/restore/contracts/recovery.ts';
import type { ApplyResult } from '#features/restore/contracts/results.ts';
import type { RunRequest, RunResult } from '#features/restore/run/run.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { loadCheckedSet, type VerifiedSet } from '#vault/verify/verified-set.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { loadTestContext } from '../context.ts';
import { buildRows } from '../sets/canton-facts.ts';
import { runToyBackup } from '../sets/toy-sets.ts';
import { type Address, CantonWorld, getBackupTime } from './canton-world.ts';
import { buildNetworkPlan } from './network-plan.ts';

export type Tables = Readonly<Record<string, FactRow[]>>;

export interface WorldNode {
  readonly name: string;
  /** Each has the database `NODE_ROLE`. */
  readonly roles: readonly string[];
  /** Further keys of its entry in the config. */
  readonly config?: object;
}

interface Backups {
  readonly vault: MemoryVault;
  readonly sets: ReadonlyMap<string, VerifiedSet>;
}

/** By the class of the world, whose backups are always the same. */
const taken = new Map<unknown, Backups>();

/**
 * Nodes of one protocol, each with one backup of dumps, and commands that start and stop it. Import it after
 * `loadCantonWorld`. A subclass says what the databases have, and what a running node does to them.
 */
export abstract class DatabasesWorld extends CantonWorld {
  protected abstract readonly protocol: Protocol;
  protected abstract readonly nodes: readonly WorldNode[];
  abstract readonly lost: readonly string[];
  /** The nodes that run. */
  readonly up = new Set<string>();
  /** The nodes of which a copy runs that the deployment's commands do not reach. */
  readonly oldCopies = new Set<string>();
  /** The lost nodes that the run has started, in order. */
  readonly starts: string[] = [];
  /** By database. */
  readonly #marks = new Map<string, string>();
  #sets: Backups['sets'] = new Map();

  /** A query gets all rows of its table, so a table has only those that the queries select. */
  protected abstract readTables(node: string, role: string): Tables;
  /** Makes the databases of a node as they were at its backup. */
  protected abstract restoreNode(node: string): void;
  /** Lets the running nodes work for a moment. */
  protected abstract advance(): void;
  /** What harm the start of a lost node would do now. */
  protected abstract explainUnsafeStart(node: string): string | undefined;

  protected override async configure(): Promise<void> {
    const backups = taken.get(this.constructor) ?? (await this.#takeBackups());
    taken.set(this.constructor, backups);
    this.#sets = backups.sets;
    this.vault.objects.clear();
    for (const [key, bytes] of backups.vault.objects) this.vault.objects.set(key, bytes);

    const nodes = this.nodes.map(({ name, roles, config }) => ({
      name,
      protocol: this.protocol.name,
      components: Object.fromEntries(
        roles.map((role) => [role, { postgres: { url: `postgres://canton@127.0.0.1:1/${name}_${role}` } }]),
      ),
      deployment: { commands: { start: `start-${name}`, stop: `stop-${name}` } },
      ...config,
    }));
    const site = {
      network: 'toy-net',
      vault: { folder: 'vault' },
      encryption: 'none',
      signing: { keyFile: 'key.pem' },
    };
    const cwd = dirname(this.writeFile({ ...site, nodes }, 'ledgerhold.yaml'));
    this.ctx = await loadTestContext({ cwd, env: { XDG_STATE_HOME: cwd }, clock: { now: () => new Date(++this.now) } });
    Object.assign(this.ctx, { readTrustedKeys: async () => [this.keys.publicKey] });
  }

  /** A new world has the databases of its backups. */
  async #takeBackups(): Promise<Backups> {
    const { protocol, keys } = this;
    const vault = new MemoryVault();
    const fixture = { vault, keys, protocol, now: () => new Date(getBackupTime(1)) };
    const sets = new Map<string, VerifiedSet>();

    for (const { name, roles } of this.nodes) {
      const components = BackupRun.shape.components.parse(roles.map((role) => ({ component: role, role })));
      const read = (role: string) => protocol.positions.read(role, this.#toFacts(name, role)) as Reading;
      const readings = Object.fromEntries(roles.map((role) => [role, read(role)]));
      const run = { node: NodeName.parse(name), protocol: protocol.name, components };
      await runToyBackup(fixture, 'backup-1', run, readings);

      const trust = { vault, publicKeys: [keys.publicKey], lookupProtocol: () => protocol };
      sets.set(name, await loadCheckedSet(name, 1, trust));
    }
    return { vault, sets };
  }

  override run(request: Partial<RunRequest> = {}): Promise<RunResult> {
    const [node = ''] = this.lost;
    return super.run({ choice: { node }, ...request });
  }

  protected planNode(node: string): RestorePlan {
    const { manifest, proof } = this.#sets.get(node) as VerifiedSet;
    const toTarget = (role: string) => ({ server: '127.0.0.1:1', database: `${node}_${role}` });
    const plan = buildRestorePlan({
      id: randomUUID(),
      createdAt: toInstant(this.ctx.clock.now()),
      vault: this.vault.url,
      manifest,
      accepted: [],
      protocol: this.protocol,
      artifacts: Object.fromEntries(proof.artifacts.map(({ component, artifact }) => [component, artifact])),
      targets: Object.fromEntries(proof.artifacts.map(({ component }) => [component, toTarget(component)])),
      digest: sha256,
    });
    const unchanged = { keys: [], packages: [], keyChanges: 0, isComplete: true };
    return { ...plan, changes: Object.fromEntries(plan.components.map(({ component }) => [component, unchanged])) };
  }

  override async writePlan(): Promise<string> {
    const plans = this.lost.map((node) => this.planNode(node));
    const [first] = plans as [RestorePlan];
    if (plans.length === 1) return this.writeFile(first);

    return this.writeFile(buildNetworkPlan(plans, (plan) => basename(this.writeFile(plan))));
  }

  isRestored = (node: string): boolean => [...this.#marks.keys()].some((database) => database.startsWith(`${node}_`));

  #isInUse = (node: string): boolean => this.up.has(node) || this.oldCopies.has(node);

  #restore(plan: RestorePlan): void {
    const { node, components } = plan;
    if (this.#isInUse(node)) this.harms.push(`the data of ${node} was replaced under a running node`);
    if (!this.isRestored(node)) this.restoreNode(node);
    for (const part of components)
      this.#marks.set(
        `${node}_${part.component}`,
        this.formatMark({ state: 'in-place' }, { ...plan, components: [part] }),
      );
  }

  protected startNode(node: string): void {
    if (this.lost.includes(node)) {
      const unrestored = this.lost.find((each) => !this.isRestored(each));
      const harm = this.explainUnsafeStart(node);
      if (unrestored !== undefined) this.harms.push(`${node} was started before the restore of ${unrestored}`);
      if (this.#isInUse(node)) this.harms.push(`a second copy of ${node} was started`);
      if (harm !== undefined) this.harms.push(`${node} was started, but ${harm}`);
      this.starts.push(node);
    }
    this.up.add(node);
  }

  override doByHand(_step: string): void {
    this.advance();
  }

  override createRun(notes: Run['notes']) {
    const apply: Run['apply'] = async (plan) => {
      this.#restore(plan as RestorePlan);
      return { kind: 'databases-restored', status: 'restored' } as ApplyResult;
    };
    const execute: Run['execute'] = async (commands) => {
      for (const { run } of commands) {
        const [, verb, node = ''] = /\b(start|stop)-(\w+)/.exec(run) ?? [];
        if (verb === 'start') this.startNode(node);
        if (verb === 'stop') this.up.delete(node);
      }
      this.advance();
    };
    return { ...super.createRun(notes), apply, execute };
  }

  override connect(address?: Address) {
    const name = address?.database ?? '';
    const isInUse = this.#isInUse(name.split('_')[0] ?? '');
    return {
      listDatabases: async () => [{ ...this.database, oid: name, name, comment: this.#marks.get(name) ?? null }],
      listClients: async () => (isInUse ? [{ text: 'canton', mayWrite: true, ours: false }] : []),
    };
  }

  override readFacts({ database }: Address): Facts {
    const [node = '', role = ''] = database.split('_');
    return this.#toFacts(node, role);
  }

  #toFacts(node: string, role: string): Facts {
    const tables = this.readTables(node, role);
    const { queries, processed } = this.protocol.positions;
    const whole = Object.keys(tables).map((table) => ({ table, as: table }));
    const answers = [...queries.concat(processed?.query ?? []), ...whole].map(({ table, as = table }) => {
      const rows = tables[table];
      return [as, rows === undefined ? [] : buildRows(...rows)];
    });
    return Object.fromEntries(answers);
  }
}
