import { AsyncLocalStorage } from 'node:async_hooks';
import type { RDSClient } from '@aws-sdk/client-rds';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { createRdsSource, createRdsTracker } from '#aws/snapshots/captures.ts';
import { ComponentName, type NodeName } from '#core/names.ts';
import { AFTER_TAG, TAG } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds, type Fault, type LoggedCall } from '../../fakes/snapshots/rds.ts';
import { becomeAvailableAfter, holdStatus, holdStatusThen, type Lifecycle } from '../../fakes/snapshots/state.ts';
import { AnswerLost, type Call, type Params, Refusal } from '../../fakes/snapshots/wire.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { type Keys, toyProtocol } from './toy-sets.ts';

/** `app` and `wallet` are backed up in parallel, then `ledger`, then `archive`. */
export const COMPONENTS = ['app', 'wallet', 'ledger', 'archive'].map((name) => ComponentName.parse(name));
export const ORDER = [
  ['app', 'ledger'],
  ['wallet', 'ledger'],
  ['ledger', 'archive'],
] as const;
export const protocol: Protocol = {
  ...toyProtocol,
  roles: Object.fromEntries(COMPONENTS.map((name) => [name, { kind: 'database', holds: name, required: true }])),
  order: ORDER,
};
export const BEFORE: Readonly<Record<string, readonly string[]>> = {
  app: [],
  wallet: [],
  ledger: ['app', 'wallet'],
  archive: ['app', 'wallet', 'ledger'],
};

/** Thrown by every side effect of a Lambda that was killed. */
export class Killed extends Error {
  override readonly name: string;
  constructor(name: string) {
    super('the process is gone');
    this.name = name;
  }
}

/** One call of one step. */
interface Invocation {
  /** Side effects left until it is killed. */
  left: number;
  readonly after: boolean;
  readonly error: string;
  /** Its clock's error, in milliseconds. */
  readonly skew: number;
  /** Snapshots that it has seen to be available. */
  readonly seen: Set<string>;
}

/** A node on a fake RDS with seeded random faults, whose steps can be killed between any two side effects. */
export function createSeededFixture(random: SeededRandom, keys: Keys, node: NodeName) {
  const vault = new MemoryVault();
  const now = () => new Date();
  const rds = createFakeRds({ now });
  const invocations = new AsyncLocalStorage<Invocation>();
  const state = { faults: true, throttled: random.one([0, 0, 0.05, 0.3]), lost: random.one([0, 0.05, 0.2]) };
  const broken: string[] = [];
  for (const each of COMPONENTS)
    rds.addInstance(each, {}, random.chance(0.2) ? pickBusyLifecycle(random) : holdStatus('available'));
  rds.state.course = () => (state.faults ? pickSnapshotLifecycle(random) : becomeAvailableAfter(60));

  const runEffect = async <T>(act: () => Promise<T>): Promise<T> => {
    const invocation = invocations.getStore();
    if (invocation === undefined) return act();
    if (invocation.left <= 0) throw new Killed(invocation.error);
    invocation.left -= 1;
    if (invocation.left > 0) return act();
    if (invocation.after) await act();
    throw new Killed(invocation.error);
  };
  rds.onCall((called) => pickFault(called, state, random));
  const watched = withOrderCheck(rds, invocations, broken);
  const client = createDirectClient((action, params) => runEffect(() => watched(action, params)));
  const killableVault: Vault = {
    url: vault.url,
    putOnce: (key, body) => runEffect(() => vault.putOnce(key, body)),
    writeOnce: (...args) => runEffect(() => vault.writeOnce(...args)),
    get: (...args) => vault.get(...args),
    read: (key, range) => vault.read(key, range),
    stat: (key) => vault.stat(key),
    list: (...args) => vault.list(...args),
  };
  const clock = { now: () => new Date(Date.now() + (invocations.getStore()?.skew ?? 0)) };
  const deps = { rds: client, vault: killableVault, clock };
  const captures = createCaptureDispatcher({
    trackers: { rds: createRdsTracker(deps) },
    findSource: (_, component) => createRdsSource({ kind: 'instance', id: component }, deps),
  });
  const ports = {
    vault: killableVault,
    clock,
    signer: keys.signer,
    isHolderGone: () => false,
    lookupProtocol: () => protocol,
  };

  /** A call of a step, which may be killed. */
  const invoke = <T>(run: () => Promise<T>): Promise<T> => {
    const kill = state.faults && random.chance(0.06);
    const invocation: Invocation = {
      left: kill ? 1 + random.below(4) : Number.POSITIVE_INFINITY,
      after: random.chance(0.5),
      error: random.one(['Lambda.AWSLambdaException', 'Lambda.Unknown', 'Lambda.Unknown']),
      skew: state.faults ? (random.below(1200) - 600) * 1000 : 0,
      seen: new Set(),
    };
    return invocations.run(invocation, run);
  };
  const deleteOne = () => {
    const [id] = [...rds.state.snapshots.keys()].filter(() => random.chance(0.3));
    if (id !== undefined) rds.state.snapshots.delete(id);
  };
  const heal = () => {
    state.faults = false;
    for (const each of COMPONENTS) rds.addInstance(each);
  };
  return { vault, rds, node, broken, invoke, deleteOne, heal, ports: { ...ports, captures } };
}

export type SeededFixture = ReturnType<typeof createSeededFixture>;

/**
 * An RDS client that skips serialization and HTTP, which would take most of the time. `test/aws` tests the real one.
 */
const createDirectClient = (call: Call): RDSClient =>
  ({
    send: async ({ constructor, input }: { constructor: { name: string }; input: Params }) => {
      try {
        return await call(constructor.name.replace(/Command$/, ''), input);
      } catch (error) {
        if (error instanceof AnswerLost) throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
        if (!(error instanceof Refusal)) throw error;
        const $metadata = { httpStatusCode: error.status };
        throw Object.assign(new Error(error.message), { name: `${error.code}`, $metadata });
      }
    },
  }) as unknown as RDSClient;

/** Checks that a step creates a snapshot only after that same invocation has seen all its predecessors available. */
function withOrderCheck(
  rds: ReturnType<typeof createFakeRds>,
  invocations: AsyncLocalStorage<Invocation>,
  broken: string[],
): typeof rds.call {
  const findSnapshotId = (tags: Readonly<Record<string, string>>, component: string) =>
    [...rds.state.snapshots.values()].find(({ shape }) => {
      const own = new Map((shape.TagList ?? []).map(({ Key, Value }) => [Key, Value]));
      const same = [TAG.node, TAG.slot, TAG.fence].every((tag) => own.get(tag) === tags[tag]);
      return same && own.get(TAG.component) === component;
    })?.shape.DBSnapshotIdentifier;
  return async (action, params) => {
    const seen = invocations.getStore()?.seen ?? new Set<string>();
    if (action === 'CreateDBSnapshot') {
      const given = params['Tags'] as unknown as { Key: string; Value: string }[];
      const tags = Object.fromEntries(given.map(({ Key, Value }) => [Key, Value]));
      const component = tags[TAG.component] ?? '';
      for (const before of BEFORE[component] ?? []) {
        const id = findSnapshotId(tags, before);
        // A predecessor that was deleted after the check still counts as seen.
        if (tags[`${AFTER_TAG}${before}`] === undefined) broken.push(`${component} does not cite ${before}`);
        if (id === undefined ? seen.size === 0 : !seen.has(id)) broken.push(`${component} before ${before} was seen`);
      }
    }
    const answer = await rds.call(action, params);
    for (const each of (answer['DBSnapshots'] ?? []) as { DBSnapshotIdentifier: string; Status: string }[]) {
      if (each.Status === 'available') seen.add(each.DBSnapshotIdentifier);
    }
    return answer;
  };
}

function pickSnapshotLifecycle(random: SeededRandom): Lifecycle {
  const seconds = random.one([1, 30, 30, 120, 120, 900, 5000]) * (0.5 + random.next());
  const then = random.below(20);
  if (then === 0) return holdStatusThen(seconds, 'creating', holdStatus('failed'));
  if (then === 1) return holdStatus('creating', random.below(100));
  if (then === 2) return holdStatusThen(seconds, 'creating', holdStatus('defragmenting'));
  return becomeAvailableAfter(seconds);
}

const pickBusyLifecycle = (random: SeededRandom): Lifecycle =>
  holdStatusThen(
    random.one([60, 900, 7200]),
    random.one(['backing-up', 'modifying', 'rebooting']),
    holdStatus('available'),
  );

function pickFault(
  { action }: LoggedCall,
  { faults, throttled, lost }: { readonly faults: boolean; readonly throttled: number; readonly lost: number },
  random: SeededRandom,
): Fault | undefined {
  if (!faults) return undefined;
  if (random.chance(throttled)) return { code: 'Throttling' };
  if (action.startsWith('Create') && random.chance(lost)) return 'answer lost';
  return random.chance(0.01) ? { code: 'InternalFailure', status: 500 } : undefined;
}
