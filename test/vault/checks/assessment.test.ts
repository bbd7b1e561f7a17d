import { describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { toAssessment } from '#core/checks/assessment.ts';
import type { Result } from '#core/evidence/record.ts';
import { toInstant } from '#core/names.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import { createVaultCheckJobs } from '#vault/checks/node-checks.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { runCheckJob } from '#vault/checks/run.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const { network, node: name } = buildToyRun('any');
const HOUR = 3600;
const hour = (n: number): Date => new Date(Date.UTC(2026, 10, 1, n));
const schedule = { enabled: true, everySeconds: 4 * HOUR, timeZone: 'UTC', isOnAws: false, since: hour(0) };

async function createVault(...hours: number[]): Promise<MemoryVault> {
  const vault = new MemoryVault();
  for (const n of hours) await runToyBackup({ vault, keys, now: () => hour(n) }, toSlot(hour(n)));
  return vault;
}

const readTrust = (vault: Vault) => resolveTrustedKeys(vault, [keys.publicKey]);

async function record(vault: Vault, n: number, result: Result) {
  const writer = { vault, network, trust: await readTrust(vault), signer: keys.signer, by: 'test' };
  await recordResults({ ...writer, clock: { now: () => hour(n) } }, name, [result]);
}

function inspect(vault: Vault, now: Date, changes: Partial<CheckedNode> = {}) {
  const node: CheckedNode = { name, kind: 'sets', schedule, ...changes };
  const inspector = createInspector([node], {
    vault,
    now,
    network,
    lookupProtocol: () => toyProtocol,
    readTrust: () => readTrust(vault),
    verifySnapshots: async () => [],
    inspectSecret: async () => ({}),
  });
  return { node, inspector };
}

async function answer(...args: Parameters<typeof inspect>) {
  const { node, inspector } = inspect(...args);
  const found = await Promise.all(createVaultCheckJobs(node, inspector).map(({ run }) => run(AbortSignal.any([]))));
  return { ...(await inspector.readRecovery(node)), alarms: found.flat().flatMap(({ alarm }) => alarm ?? []) };
}

describe('whether a node can be restored', () => {
  test('the data loss window (RPO) is measured from a backup’s earliest dump', async () => {
    const vault = new MemoryVault();
    const hasDump = () => [...vault.objects.keys()].some((key) => key.endsWith('.end.json'));
    const now = () => new Date(hour(0).getTime() + (hasDump() ? 60_000 : 0));
    await runToyBackup({ vault, keys, now }, toSlot(hour(0)));
    expect(await answer(vault, hour(2))).toMatchObject({ restorable: 'yes', lossSeconds: 2 * HOUR });
  });

  test('a backup older than the ledger’s maximum restore age counts as not restorable', async () => {
    const vault = await createVault(0);
    const limit = 24 * toyProtocol.restore.maxAgeDays;
    expect(await answer(vault, hour(limit))).toMatchObject({ restorable: 'yes' });
    expect(await answer(vault, hour(limit + 1))).toMatchObject({ restorable: 'no' });
  });

  test('the status check asks for attention if it cannot tell whether a node can be restored', () => {
    const recovery = [{ node: name, restorable: 'unknown' as const, maxLossSeconds: HOUR }];
    expect(toAssessment({ now: hour(0), results: [], skipped: [], recovery }).needsAttention).toBe(true);
  });

  test('a backup with a file in an archive storage class does not count as restorable', async () => {
    const stored = await createVault(0, 1);
    async function* list(prefix: string, after?: string) {
      for await (const each of stored.list(prefix, after))
        yield { ...each, isArchived: each.key.includes(toSlot(hour(1))) && each.key.endsWith('app.bin') };
    }
    const skipped = { backup: `${name}/1`, reason: expect.stringContaining('archive class') };
    expect(await answer({ ...forwardVault(stored), list }, hour(2))).toMatchObject(skipped);
  });

  test('a node is reported as not restorable if a configured database is in no backup', async () => {
    const lacking = { restorable: 'no', reason: expect.stringContaining('has no added'), alarms: ['RPO_EXCEEDED'] };
    expect(await answer(await createVault(0), hour(1), { databases: ['app', 'added'] })).toMatchObject(lacking);
  });

  test('after a failed restore test, only a backup that has passed one counts as restorable', async () => {
    const vault = await createVault(0, 1);
    await record(vault, 1, { kind: 'restore', seq: 2, failure: 'restore app: no such type' });
    const older = { backup: `${name}/1`, alarms: ['DRILL_FAILED'] };
    expect(await answer(vault, hour(2))).toMatchObject({ ...older, restorable: 'unknown' });
    await record(vault, 2, { kind: 'restore', seq: 1 });
    expect(await answer(vault, hour(2))).toMatchObject({ ...older, restorable: 'yes' });
  });

  test('a missing restore test raises an alarm only if tests are configured and overdue', async () => {
    const vault = await createVault(100);
    const tests = { testEverySeconds: 24 * HOUR };
    expect((await answer(vault, hour(100))).alarms).toEqual([]);
    expect((await answer(vault, hour(100), { ...tests, schedule: { ...schedule, since: hour(99) } })).alarms).toEqual(
      [],
    );
    expect((await answer(vault, hour(100), tests)).alarms).toEqual(['DRILL_OVERDUE']);
    await record(vault, 60, { kind: 'restore', seq: 1 });
    expect((await answer(vault, hour(100), tests)).alarms).toEqual([]);
  });
});

test('after a node has gone back, every check names the backup from before', async () => {
  const vault = await createVault(0, 1);
  const drops = [{ component: 'app', counter: 'offset', from: '5000', to: '100' }];
  const about = { format: 'ledgerhold/rollback/1', node: name, n: 1, at: toInstant(hour(1)) };
  const fall = { ...about, seq: 1, manifest: '0'.repeat(64), drops };
  await vault.putOnce(`rollbacks/${name}/00000001.json`, toCanonicalBytes(fall));

  const { node, inspector } = inspect(vault, hour(2));
  const found = await Promise.all(createVaultCheckJobs(node, inspector).map(({ run }) => run(AbortSignal.any([]))));
  const texts = found.flat().map(({ text }) => text);
  expect(texts).toContainEqual(expect.stringContaining(`a restore needs ${name}/1`));
  expect(texts).not.toContainEqual(expect.stringContaining(`a restore from ${name}/2`));
});

test('verify detects tampering with a database dump’s metadata file', async () => {
  const vault = await createVault(0);
  for (const [key, bytes] of [...vault.objects].filter(([each]) => each.endsWith('.end.json'))) {
    vault.objects.set(key, Buffer.from(Buffer.from(bytes).toString().replace('"notes":{}', '"notes":{"a":"b"}')));
    const options = { vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' } as const;
    expect((await verifyVault(options)).sets[0]?.findings).toContainEqual(
      expect.objectContaining({ code: 'RECEIPT_CHANGED', about: key }),
    );
    vault.objects.set(key, bytes);
  }
});

test('no backup is advised while a restore has paused the node’s backups', async () => {
  const vault = await createVault(0);
  const now = hour(48);
  const readAdvice = async () => {
    const { node, inspector } = inspect(vault, now);
    const options = { clock: { now: () => now }, signal: AbortSignal.any([]), timeoutSeconds: 600 };
    const results = await Promise.all(createVaultCheckJobs(node, inspector).map((job) => runCheckJob(job, options)));
    return toAssessment({ now, results, skipped: [], recovery: [] })
      .findings.map(({ remedy }) => remedy)
      .join('\n');
  };
  expect(await readAdvice()).toContain('ledgerhold backup');
  const entry = { network, node: name, plan: sha256(new Uint8Array()), at: toInstant(hour(1)), user: 'ada', by: 'ada' };
  await appendRestoreEntry(vault, keys.signer, { ...entry, act: 'begun' });
  expect(await readAdvice()).not.toContain('ledgerhold backup');
  expect(await readAdvice()).toContain('Backups of toy-1 are paused. Continue `ledgerhold restore run`');
});
