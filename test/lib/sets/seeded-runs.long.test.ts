import { setImmediate as turn } from 'node:timers/promises';
import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { Run } from '#core/sets/run.ts';
import { createBackupSteps } from '#features/backup/runtime/backup.ts';
import type { LocalStep } from '#features/backup/runtime/local-step.ts';
import { createLocalWorkflowRuntime } from '#features/backup/runtime/runtime.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { createSeededRandom } from '../../support/seeded-random.ts';
import { listSeeds } from '../../support/seeds.ts';
import { COMPONENTS, createSeededFixture, protocol, type SeededFixture } from '../../support/sets/seeded-fixture.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

/** Each seed has at least three executions of the definition: faulty ones, the one that heals, and one more of its slot. */
const seeds = listSeeds(100);

const definition = loadBuiltWorkflow('backup');
const keys = generateKeys();
const random = Math.random;

beforeAll(() => {
  // Waits and retries take no time: the next timer strikes as soon as no step is at work.
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'clearImmediate', 'queueMicrotask', 'performance'] });
});
afterAll(() => {
  jest.useRealTimers();
  Math.random = random;
});

const counts = { executions: 0, sealed: 0, failed: 0, ended: 0, redriven: 0 };
const causes = new Map<string, number>();
let atWork = 0;

const runOf = (slot: string): Run =>
  Run.parse({
    network: 'toy-net',
    node: 'toy-1',
    protocol: 'toy',
    slot,
    reason: 'schedule',
    components: COMPONENTS.map((component) => ({ component, role: component })),
    pollSeconds: 15,
    maxSpreadSeconds: 172_800,
  });

/** What a redrive calls again: a step with the input that it had. */
type Again = () => Promise<unknown>;

/** The steps as every runtime has them; each call may be killed, and can be made again. */
function backup({ ports, invoke }: SeededFixture, again: Again[]) {
  const mortal = ({ contract, run }: LocalStep): LocalStep => ({
    contract,
    run: async (input, signal) => {
      again.push(() => invoke(() => run(input, new AbortController().signal)));
      atWork += 1;
      try {
        return await invoke(() => run(input, signal));
      } finally {
        atWork -= 1;
      }
    },
  });
  const steps = createBackupSteps({ ...ports, captures: { ...ports.captures, stop: async () => {} } });
  return createLocalWorkflowRuntime({
    definition,
    steps: Object.fromEntries(Object.entries(steps).map(([name, step]) => [name, mortal(step)])),
  });
}

/** Lets time pass, from timer to timer, until it is done. */
async function passing<T>(done: Promise<T>): Promise<T> {
  let over = false;
  const end = () => void (over = true);
  done.then(end, end);
  while (!over) {
    for (let turns = 0; turns < 3; turns += 1) await turn();
    if (atWork === 0 && !over) jest.advanceTimersToNextTimer();
  }
  return done;
}

async function execute(fixture: SeededFixture, slot: string, id: string, again: Again[] = []): Promise<string> {
  counts.executions += 1;
  try {
    const state = (await backup(fixture, again).run({ run: runOf(slot) }, { executionId: id })) as Record<
      string,
      unknown
    >;
    counts[state['sealManifest'] === undefined ? 'ended' : 'sealed'] += 1;
    return state['sealManifest'] === undefined ? 'nothing to do' : 'sealed';
  } catch (error) {
    counts.failed += 1;
    const { name } = error as Error;
    causes.set(name, (causes.get(name) ?? 0) + 1);
    return name;
  }
}

const imageOf = ({ vault }: SeededFixture) =>
  [...vault.objects].map(([key, body]) => `${key} ${Buffer.from(body).toString('base64')}`).toSorted();

/** Every manifest is proven, of one slot each, and cites nothing of another attempt. */
async function holdLaws(fixture: SeededFixture): Promise<number> {
  expect(fixture.broken).toEqual([]);
  const options = { vault: fixture.vault, publicKeys: [keys.publicKey], lookupProtocol: () => protocol };
  const { status, sets, findings } = await verifyVault({ ...options, depth: 'bytes' });
  const problems = [...findings, ...sets.flatMap((set) => set.findings)].filter(({ level }) => level !== 'note');
  if (sets.length > 0) expect({ status, problems }).toEqual({ status: 'proven', problems: [] });
  const slots: string[] = [];
  for (const [n] of sets.entries()) {
    const { value } = (await readManifest(fixture.vault, fixture.node, n + 1)) ?? {};
    slots.push(value?.slot ?? '');
    const prefix = `sets/toy-1/runs/${value?.slot}/${value?.fence}/`;
    for (const { artifacts } of value?.components ?? []) {
      for (const { key } of artifacts) expect(key.startsWith(prefix)).toBe(true);
    }
  }
  expect(new Set(slots).size).toBe(slots.length);
  return sets.length;
}

async function live(seed: number): Promise<void> {
  const given = createSeededRandom(seed);
  Math.random = given.next;
  jest.setSystemTime(new Date('2026-11-01T00:00:00Z'));
  const fixture = createSeededFixture(given, keys, NodeName.parse('toy-1'));
  const again: Again[] = [];
  const slot = '2026-11-01T00:00:00Z';
  for (let round = 0; round < 1 + given.below(3); round += 1) {
    const five = given.chance(0.1) ? 5 : 1 + given.below(2);
    const started = Array.from({ length: five }, (_, n) => execute(fixture, slot, `run-${round}-${n}`, again));
    const vandal = setTimeout(fixture.deleteOne, given.chance(0.15) ? given.below(3_600_000) : 2_000_000_000);
    await passing(Promise.all(started));
    clearTimeout(vandal);
    await holdLaws(fixture);
    jest.setSystemTime(Date.now() + given.one([1, 60, 1200, 86_400]) * 1000);
  }
  await redrive(fixture, given, again);
  await heal(fixture, slot);
}

/** Steps of runs that are long over are called again, with what they were given then. */
async function redrive(fixture: SeededFixture, given: ReturnType<typeof createSeededRandom>, again: readonly Again[]) {
  for (const call of again.filter(() => given.chance(0.1))) {
    counts.redriven += 1;
    await call().catch(() => undefined);
  }
  await holdLaws(fixture);
}

/** Without faults the next slot is sealed; and whatever is sealed stays as it is when its slot is run again. */
async function heal(fixture: SeededFixture, slot: string) {
  fixture.heal();
  jest.setSystemTime(Date.now() + 3_600_000);
  expect(await passing(execute(fixture, '2026-11-03T00:00:00Z', 'next'))).toBe('sealed');
  const first = await passing(execute(fixture, slot, 'first again'));
  expect(['sealed', 'nothing to do']).toContain(first);
  const image = imageOf(fixture);
  const calls = fixture.rds.log.length;
  expect(await passing(execute(fixture, slot, 'and again'))).toBe('nothing to do');
  expect(imageOf(fixture)).toEqual(image);
  expect(fixture.rds.log).toHaveLength(calls);
  expect(await holdLaws(fixture)).toBe(2);
}

test('under random fault injection, finished RDS backups are complete and correctly ordered', async () => {
  for (const seed of seeds) {
    try {
      await live(seed);
    } catch (error) {
      throw new Error(`seed ${seed} (SEED=${seed} repeats it alone): ${(error as Error).message}`, { cause: error });
    }
  }
  process.stdout.write(`${JSON.stringify({ ...counts, causes: Object.fromEntries(causes) })}\n`);
  if (seeds.length === 1) return;
  expect(counts.executions).toBeGreaterThanOrEqual(6 * seeds.length);
  // The faults were there: each ended runs, and runs were sealed in spite of them.
  for (const cause of ['Lambda.Unknown', 'SnapshotFailed', 'UnknownStatus', 'DatabaseBusy', 'StaleFence']) {
    expect(causes.get(cause) ?? 0).toBeGreaterThan(0);
  }
  expect(counts.sealed).toBeGreaterThan(seeds.length);
}, 900_000);
