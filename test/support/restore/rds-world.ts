import type { CaptureOrder } from '#core/ports.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { buildRestoreTags, type FoundCopy, type NamedInRds, type RdsTarget } from '#core/restore/rds.ts';
import type { Facts } from '#core/sets/facts.ts';
import { avoidUsedNames } from '#features/restore/kinds/rds/needs.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { buildToySnapshotReference } from '../snapshots/sets.ts';
import { type Address, CantonWorld, type Database } from './canton-world.ts';

const ORDER = {
  network: 'toy-net',
  node: 'bank',
  slot: 'backup-2',
  fence: 1,
  component: 'participant',
  predecessors: [],
};
const snapshot = buildToySnapshotReference(ORDER as unknown as CaptureOrder, 'instance', new Date(0));

interface Instance extends Pick<FoundCopy, 'tags' | 'resourceId'> {
  data: Database;
}

/** The participant's database is in RDS, which this world also plays. `database` is the one that the node reaches. */
export class RdsWorld extends CantonWorld {
  readonly #instances = new Map<string, Instance>([['db', { resourceId: 'old', tags: {}, data: this.database }]]);
  /** The name in the node's own settings, which it reads when it starts. */
  #endpoint = 'db';
  #configured = 'db';
  #target!: RdsTarget;

  protected override configure(): Promise<void> {
    const rds = this.#configured;
    return super.configure({ rds, positions: { url: `postgres://canton@${rds}.localhost:1/participant` } });
  }

  override async writePlan(): Promise<string> {
    const plan = await avoidUsedNames(this.ctx, this.planRestore('participant', { snapshot }));
    const { resourceId } = this.#instances.get('db') ?? {};
    const replaces = { id: 'db', keptAs: `kept-${plan.id}`, resourceId, members: [], attached: [] };
    const planned = plan.components[0]?.target as RdsTarget;
    this.#target = this.setup.hasNewNames === true ? planned : { ...planned, beside: `db-${plan.id}`, replaces };
    this.plan = { ...plan, components: plan.components.map((each) => ({ ...each, target: this.#target })) };
    return this.writeFile(this.plan);
  }

  #findRestored = (): Instance | undefined =>
    [...this.#instances.values()].find(({ resourceId }) => resourceId === this.plan?.id);

  protected override apply(): void {
    const plan = this.plan as RestorePlan;
    const instance = { resourceId: plan.id, tags: buildRestoreTags(plan, this.#target), data: this.createRestored() };
    if (!this.#instances.has(this.#target.beside) && this.#findRestored() === undefined)
      this.#instances.set(this.#target.beside, instance);
  }

  async find({ beside, replaces }: NamedInRds): Promise<FoundCopy | undefined> {
    const id = this.#instances.has(beside) ? beside : (replaces?.id ?? '');
    const found = this.#instances.get(id);
    if (found === undefined || found.resourceId === replaces?.resourceId) return undefined;
    const endpoint = { host: `${id}.localhost`, port: 1 };
    return { ...found, id, status: 'available', members: [], endpoint, createdAt: new Date(this.plan?.createdAt ?? 0) };
  }

  async snapshot(): Promise<{ readonly status: string }> {
    return { status: 'available' };
  }

  async listTies(): Promise<{ ties: []; unchecked: [] }> {
    return { ties: [], unchecked: [] };
  }

  async listProxies(): Promise<string[]> {
    return [];
  }

  async modify(_kind: string, from: string, { name }: { name: string }): Promise<void> {
    if (this.running !== undefined) this.harms.push('a database was renamed under a running node');
    this.#instances.set(name, this.#instances.get(from) as Instance).delete(from);
    this.#followEndpoint();
  }

  #followEndpoint(name = this.#endpoint): void {
    if (this.running === undefined) this.database = this.#instances.get(name)?.data ?? this.database;
  }

  /** The old copy has the old settings. */
  override start(copy?: 'own' | 'old'): void {
    if (copy === 'old') this.#followEndpoint('db');
    super.start(copy);
  }

  override die(): void {
    super.die();
    this.#followEndpoint();
  }

  override reboot(): void {
    this.die();
  }

  /** The instance keeps its tags. */
  override loseData(): void {
    super.loseData();
    const instance = this.#findRestored() ?? this.#instances.get(this.#endpoint);
    if (instance !== undefined) instance.data = this.database;
    this.#followEndpoint();
  }

  // oxlint-disable-next-line typescript/no-misused-promises -- the sweeps await it
  override async doByHand(step: string): Promise<void> {
    super.doByHand(step);
    if (step === 'endpoints-bank') this.#endpoint = this.#target.beside;
    this.#followEndpoint();
    if (step !== 'sources-bank') return;
    this.#configured = this.#target.beside;
    await this.configure();
  }

  override followAdvice(advice: string): void {
    if (advice.includes('Stop every copy')) this.die();
  }

  #reach({ host }: Address): Database {
    const instance = this.#instances.get(host.replace('.localhost', ''));
    if (instance === undefined) throw new DatabaseUnavailable(`getaddrinfo ENOTFOUND ${host}`, 'Wait.');
    return instance.data;
  }

  override connect(address?: Address) {
    const isIdle = address?.database === 'participant' && this.#reach(address) !== this.database;
    return { ...super.connect(), ...(isIdle && { listClients: async () => [] }) };
  }

  override readFacts(address: Address): Facts {
    return super.readFacts(address, address.database === 'participant' ? this.#reach(address) : undefined);
  }
}
