import { ProbeUnavailable } from '#core/aws/probe.ts';
import type { WorkflowReport } from '#core/restore/workflow.ts';
import type { Facts } from '#core/sets/facts.ts';
import type { runSteps } from '#features/restore/loop/loop.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { overrideFunction } from '../override.ts';
import type { WorkflowStack } from './recovery-workflow.ts';
import { mockSource, replaceExports } from './replace-exports.ts';

/*
 * A participant in RDS whose databases hold commits. The fake RDS restores and renames them, and the probe reads them.
 * Import this file before any other that loads the product.
 */

const HASH = `1220${'ab'.repeat(32)}`;
const SYNCHRONIZER = `sync::${HASH}::35-0`;

export interface Commit {
  readonly at: number;
  /** Not every commit is a ledger event: a new user is none. */
  readonly isEvent: boolean;
}

let current: RdsParticipant;

mockSource('aws/deployment/probe', {
  openProbe: () => ({ openDatabase: (_: string, name: string) => current.openReader(name) }),
});
const unreachable = () => Promise.reject(new DatabaseUnavailable('no route to host', 'Use the probe.'));
mockSource('protocols/readers/database-reader', {
  createDirectReader: () => new Proxy({}, { get: () => unreachable }),
});
await replaceExports('local/timers', { pause: async () => current.wait() });
const loop = await import('#features/restore/loop/loop.ts');
const runWatchedSteps: typeof runSteps = (recovery, run, journal, options) =>
  loop.runSteps(recovery, run, journal, {
    ...options,
    staySeconds: 0,
    onStep: (event) => {
      void options.onStep?.(event);
      if (event.type === 'ended') current.onStepEnd(event.step.id);
    },
  });
await replaceExports('features/restore/loop/loop', { runSteps: runWatchedSteps });
const { startWorkflowStack } = await import('./recovery-workflow.ts');
const { SECRET } = await import('./rds-stack.ts');
const { canton } = await import('#protocols/canton/canton.ts');

export class RdsParticipant {
  /** The CLI measures its time limits with the monotonic clock. */
  readonly #restoreClock = overrideFunction(performance, 'now', () => Date.now());
  readonly stack: WorkflowStack;
  isProbeFailing = false;
  /** The probe does not know the question for a server's databases. */
  isProbeOld = false;
  /** The databases of others, on the first instance and on its copies. */
  neighbors: string[] = [];
  /** The SQL that would lift the write protection of the first database and its copies. */
  protections: string[] = [];
  /** Another program that may write is connected to the first database. */
  hasOldWriter = false;
  /** The probe has shown an event that the node processed on a restored database. */
  wasSeenProcessing = false;
  /** Called when a step of the recovery has ended. */
  onStepEnd: (step: string) => void = () => {};
  onWait: () => void = () => {};
  /** By resource id. */
  readonly #databases = new Map<string, Commit[]>();
  /** The database to which the node is connected. */
  #connected: Commit[] | undefined;

  private constructor(stack: WorkflowStack) {
    this.stack = stack;
    this.#databases.set('db-FIRST', [{ at: this.#now() - 7_200_000, isEvent: true }]);
  }

  /** The node runs, and has no deployment, so a person stops and starts it. */
  static async create(): Promise<RdsParticipant> {
    const stack = await startWorkflowStack();
    const probe = 'probe: { subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }';
    const positions = `positions: { url: { secretsManager: '${SECRET}' }, databaseName: participant }`;
    await stack.editConfig('protocol: canton,', `protocol: canton, ${probe},`);
    await stack.editConfig('rds: ledger,', `rds: ledger, ${positions},`);
    current = new RdsParticipant(stack);
    current.start();
    return current;
  }

  readonly #now = (): number => this.stack.now().getTime();

  /** The database that the node had at first. */
  get old(): readonly Commit[] {
    return this.#databases.get('db-FIRST') ?? [];
  }

  /** The database under the name that the node uses. */
  get live(): readonly Commit[] | undefined {
    return this.#find('ledger');
  }

  /** A copy has its source's commits up to the time that RDS was asked for. */
  #find(name: string): Commit[] | undefined {
    const { shape } = this.stack.rds.state.instances.get(name) ?? {};
    const id = shape?.DbiResourceId;
    if (id === undefined) return undefined;
    if (!this.#databases.has(id)) {
      const asked = this.stack
        .listCalls('RestoreDBInstanceToPointInTime')
        .findLast((call) => name === 'ledger' || call['TargetDBInstanceIdentifier'] === name);
      const until = asked ? Date.parse(asked['RestoreTime'] as string) : this.#now() - 3_600_000;
      this.#databases.set(
        id,
        this.old.filter(({ at }) => at <= until),
      );
    }
    return this.#databases.get(id);
  }

  start(isEvent = true): void {
    this.stack.pass(2);
    this.#connected ??= this.#find('ledger');
    this.#connected?.push({ at: this.#now(), isEvent });
  }

  stop(): void {
    this.#connected = undefined;
  }

  /** Each pause of the product takes minutes. */
  wait(): void {
    this.stack.pass(400);
    this.onWait();
  }

  openReader(name: string) {
    const answer =
      <T>(read: (commits: Commit[]) => T) =>
      async (): Promise<T> => {
        const commits = this.#find(name);
        if (this.isProbeFailing || commits === undefined) throw new ProbeUnavailable('it timed out', 'Read its log.');
        return read(commits);
      };
    const client = { text: 'canton', mayWrite: true, ours: false };
    return {
      readPositions: answer((commits) => this.#readFacts(commits)),
      readWaitProgress: answer((commits) => this.#readFacts(commits)),
      readInventory: answer(() => ({ keys: [], packages: [], keySerial: 1 })),
      readSynchronizers: answer(() => []),
      countChangedRows: answer((commits) => commits.length),
      listClients: answer((commits) => [
        ...(commits === this.#connected ? [client] : []),
        ...(commits === this.old && this.hasOldWriter ? [{ ...client, text: 'stray' }] : []),
      ]),
      readNotes: answer(() => ({})),
      listUnprotectStatements: answer(() => this.protections),
      listServerDatabases: answer(() => {
        if (this.isProbeOld) throw new ProbeUnavailable('its input is invalid', 'Read its log.');
        const own = { name: 'participant', isOwn: true, isDefault: false, isEmpty: false };
        return [own, ...this.neighbors.map((other) => ({ ...own, name: other, isOwn: false }))];
      }),
    };
  }

  #readFacts(commits: Commit[]): Facts {
    if (commits === this.#connected) this.start();
    const events = commits.filter(({ isEvent }) => isEvent);
    if (events.some((event) => !this.old.includes(event))) this.wasSeenProcessing = true;
    const time = `${events.at(-1)?.at}000`;
    const tables: Record<string, Record<string, string>[]> = {
      common_node_id: [{ identifier: 'bank', namespace: HASH }],
      lapi_parameters: [{ participant_id: `bank::${HASH}`, ledger_end: String(events.length) }],
      common_static_strings: [{ id: '1', string: SYNCHRONIZER }],
      common_sequenced_events: [{ physical_synchronizer_idx: '1', ts: time }],
      lapi_ledger_end_synchronizer_index: [{ synchronizer_id: '1', record_time: time }],
    };
    const names = [...canton.positions.queries.map(({ table, as = table }) => as), ...Object.keys(tables)];
    return Object.fromEntries(
      names.map((name) => [name, [{ schema: 'public', status: 'rows', rows: tables[name] ?? [] }]]),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#restoreClock();
    return this.stack[Symbol.asyncDispose]();
  }
}

/** Follows `next` as a person does, up to the end or to the step `until`. */
export async function follow(
  world: RdsParticipant,
  input: object,
  until?: string,
): Promise<WorkflowReport | undefined> {
  let report = await world.stack.execute(input);
  for (let left = 10; left > 0 && ['CHECKED', 'WAITING'].includes(report?.status ?? ''); left -= 1) {
    const step = /at the step ([\w-]+)/.exec(report?.message ?? '')?.[1];
    if (step !== undefined && step === until) break;
    if (step === 'stop-bank') world.stop();
    if (step === 'start-bank') world.start();
    report = await world.stack.execute(report?.next);
  }
  return report;
}
