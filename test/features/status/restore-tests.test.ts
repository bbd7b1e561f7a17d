import { expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatNodeStatus } from '#cli/render/sets/status.ts';
import { Instant, NetworkName, NodeName, Sha256 } from '#core/names.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import { readNodeBackupStatus } from '#features/backup/node-status.ts';
import { toNodeStatusJson } from '#features/status/network/json.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

type Outcome = DrillRecord['outcome'];
type Steps = DrillRecord['steps'];
const step = (name: string, outcome: Outcome, text: string) => ({ name, outcome, text, milliseconds: 60_000 });

/** What `status` says after drills of set 1, 2 and so on, a day apart, oldest first. */
async function shown(...drills: readonly { outcome: Outcome; steps?: Steps; set?: number; restored?: boolean }[]) {
  const vault = new MemoryVault();
  const { signer } = generateKeys();
  const day = (n: number) => Instant.parse(new Date(Date.UTC(2026, 10, 1 + n)).toISOString());
  for (const [n, { outcome, steps = [], set = 1, restored = true }] of drills.entries()) {
    await recordDrill(vault, signer, {
      format: 'ledgerhold/drill/1',
      network: NetworkName.parse('acme'),
      node: NodeName.parse('toy-1'),
      set: `toy-1/${set}`,
      manifest: Sha256.parse('a'.repeat(64)),
      startedAt: day(n),
      endedAt: day(n),
      outcome,
      steps,
      rtoMilliseconds: restored ? 600_000 : 0,
    });
  }
  const now = new Date(day(drills.length));
  const node = {
    ...(await readNodeBackupStatus(vault, 'toy-1', now)),
    everySeconds: 3600,
    enabled: true,
    overdue: false,
    state: 'warn' as const,
    recovery: undefined,
    rpoSeconds: {},
    inProgress: undefined,
    leftDatabases: { answer: [] },
  };
  const rows = formatNodeStatus(node, now, true, createAdviceRenderer()).filter((line) =>
    /^ +(newer )?restore test /.test(line),
  );
  return { rows: rows.map((row) => row.trim().replaceAll(/ +/g, ' ')), json: toNodeStatusJson(node) };
}

const quota = [step('restore the snapshots', 'unknown', 'InstanceQuotaExceeded')];
const wrong = [step('open identities', 'failed', 'it is cut')];

test('status still shows a failed restore test if a later one was inconclusive', async () => {
  const { rows, json } = await shown({ outcome: 'failed', steps: wrong }, { outcome: 'unknown', steps: quota });
  expect(rows).toEqual([
    'restore test failed, toy-1/1, 2 days ago: open identities: it is cut',
    'newer restore test unknown, toy-1/1, 1 day ago: restore the snapshots: InstanceQuotaExceeded',
  ]);
  expect(json).toMatchObject({ drill: { outcome: 'failed' }, laterDrill: { outcome: 'unknown' } });
});

test('once a restore test passes, status no longer shows earlier failed or inconclusive ones', async () => {
  const drills = [{ outcome: 'failed', steps: wrong } as const, { outcome: 'unknown' } as const];
  const { rows } = await shown(...drills, { outcome: 'passed', set: 2 });
  expect(rows).toEqual(['restore test passed, toy-1/2, 1 day ago, recovery took 10 min']);
});

test('of several inconclusive restore tests, the newest is shown', async () => {
  const { rows } = await shown({ outcome: 'unknown' }, { outcome: 'unknown', steps: quota, set: 2 });
  expect(rows).toEqual(['restore test unknown, toy-1/2, 1 day ago: restore the snapshots: InstanceQuotaExceeded']);
});

test('status lists the files that a restore test did not decrypt', async () => {
  const steps = [step('open app', 'passed', '2 GB'), step('open identities', 'unknown', 'not opened: no right')];
  const { rows, json } = await shown({ outcome: 'passed', steps, restored: false });
  expect(rows).toEqual(['restore test passed, toy-1/1, 1 day ago, nothing was restored, not opened: identities']);
  expect(json).toMatchObject({ drill: { notOpened: ['identities'] } });
});
