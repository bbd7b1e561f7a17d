import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { NodeName } from '#core/names.ts';
import { run as retainNode } from '#lambdas/retain-node/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { CountingVault } from '../fakes/counting-vault.ts';
import { NETWORK } from '../support/growth/long-histories.ts';
import { createPruningNode, DAY_MS } from '../support/history/node.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

/** 0.7.0, the first release with every rule of a policy. */
const RELEASE = '34da1e3ff';

const ROOT = join(import.meta.dirname, '../..');
const hasHistory = spawnSync('git', ['cat-file', '-e', RELEASE], { cwd: ROOT }).status === 0;
const keys = generateKeys();

const optional = <T>(value: fc.Arbitrary<T>) => fc.option(value, { nil: undefined, freq: 2 });
const count = (max: number) => optional(fc.integer({ min: 1, max }));
const days = fc.constantFrom(2, 20, 400).map((n) => n * 86_400);
const scenarios = fc.record({
  keep: fc.record({
    keepLast: count(4),
    daily: count(4),
    weekly: count(3),
    within: optional(days),
    monthly: count(4),
    yearly: count(3),
    history: optional(fc.oneof(days, fc.constant('forever' as const))),
  }),
  timeZone: fc.constantFrom('UTC', 'Pacific/Auckland'),
  windowHours: optional(fc.constantFrom(30, 200)),
  backups: fc.array(
    fc.record({
      hours: fc.constantFrom(1, 4, 24, 24, 150, 150, 900),
      advance: fc.constantFrom(0, 10, 10, 30),
      isPinned: fc.nat(15).map((n) => n === 0),
      isRead: fc.nat(3).map((n) => n > 0),
      importedDays: fc.constantFrom(0, 0, 0, 0, 40, 400),
      isPruned: fc.nat(5).map((n) => n === 0),
    }),
    { minLength: 6, maxLength: 16, size: 'max' },
  ),
});

/** Reads vaults from its input, and prints what the release's retention expires in each. */
const RELEASED_PROGRAM = `
  import { json } from 'node:stream/consumers';
  import { planRetention } from './src/vault/sets/retain.ts';
  import { MemoryVault } from './test/fakes/memory-vault.ts';
  const expired = [];
  for (const { objects, now, ...request } of await json(process.stdin)) {
    const vault = new MemoryVault();
    for (const [key, body] of objects) vault.objects.set(key, Buffer.from(body, 'base64'));
    const { sets } = await planRetention({ ...request, vault, now: new Date(now), maxGapHours: () => 720 });
    expired.push(sets.flatMap(({ set, keep }) => (keep ? [] : set.stored.id)));
  }
  console.log(JSON.stringify(expired));`;

function runRelease(requests: readonly object[]): string[][] {
  const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-release-'));
  try {
    const archive = join(cwd, 'source.tar');
    execFileSync('git', ['archive', '-o', archive, RELEASE, 'package.json', 'src', 'test/fakes'], { cwd: ROOT });
    execFileSync('tar', ['-xf', archive], { cwd });
    symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
    const options = { cwd, input: JSON.stringify(requests), encoding: 'utf8' } as const;
    return JSON.parse(execFileSync(process.execPath, ['--input-type=module', '-e', RELEASED_PROGRAM], options));
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

/** Lives through a scenario. Resolves to the vault before the last pass, and to what that pass has expired. */
async function play({
  keep,
  timeZone,
  windowHours,
  backups,
}: typeof scenarios extends fc.Arbitrary<infer T> ? T : never) {
  const vault = new CountingVault();
  const node = createPruningNode(vault, vault, keys, Date.UTC(2025, 10, 1));
  const pruningWindows = windowHours === undefined ? {} : { bank: windowHours };
  const clock = { now: () => new Date(node.time.ms) };
  const snapshots = { list: async () => [], remove: async () => 'removed' as const };
  const ports = { vault, janitor: vault, network: NETWORK, signer: keys.signer, clock, snapshots };
  const policy = { keep, timeZone, pruningWindows };
  const retain = () =>
    retainNode(
      { node: NodeName.parse('bank') },
      { ...ports, policy: { ...policy, scheduled: ['bank'] }, lookupProtocol: getProtocol },
    );
  let end = 10;
  const read: number[] = [];
  for (const { hours, advance, isPinned, isRead, importedDays, isPruned } of backups) {
    if (isPruned) await retain();
    node.time.ms += hours * 3_600_000;
    end += advance;
    const dumpedAt = importedDays === 0 ? undefined : new Date(node.time.ms - importedDays * DAY_MS);
    const reason = isPinned ? 'pre-upgrade' : 'manual';
    const seq = await node.backUp({ bound: Math.max(0, end - 50), end, reason, dumpedAt });
    if (isRead) read.push(seq);
  }
  await node.record(read.map((seq) => ({ kind: 'read', seq, files: [] })));
  const objects = [...vault.objects].map(([key, body]) => [key, Buffer.from(body).toString('base64')]);
  const request = {
    ...policy,
    objects,
    now: node.time.ms,
    network: NETWORK,
    node: 'bank',
    publicKeys: [keys.publicKey],
  };
  return { request, expired: (await retain()).expired };
}

(hasHistory ? test : test.skip)('on a healthy vault, every policy keeps all that 0.7.0 keeps', async () => {
  const samples = await fc.sample(scenarios, { numRuns: 40 });
  const played = [];
  for (const scenario of samples) played.push(await play(scenario));
  const released = runRelease(played.map(({ request }) => request));
  const differences = played.flatMap(({ expired }, index) => {
    const onlyNow = expired.filter((id) => released[index]?.includes(id) !== true);
    return onlyNow.length === 0 ? [] : { onlyNow, scenario: samples[index] };
  });
  expect(differences).toEqual([]);
  expect(played.flatMap(({ expired }) => expired).length).toBeGreaterThan(samples.length / 2);
});
