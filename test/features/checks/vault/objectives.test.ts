import { expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { buildDrillRecord } from '#core/sets/drill.ts';
import { runDoctor } from '#features/doctor/doctor.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { recordDrill } from '#vault/sets/drills.ts';

const folder = useStatusFolder();

test.each([
  ['loaded-storage', 'ok', /took 1 min in a test; the objective is 2 h$/],
  ['cold-storage', 'warn', /did not wait until RDS had loaded the storage$/],
])('a quick restore test on %s leaves the objective for the recovery time %s', async (data, severity, message) => {
  await folder.sealSet('2026-11-01T00:00:00Z');
  const manifest = await readManifest(folder.openVault(), 'toy-1', 1);
  if (manifest === undefined) throw new Error('toy-1 has no backup');
  const at = toInstant(BACKED_UP_AT);
  const steps = [{ name: 'restore the snapshots', milliseconds: 60_000, outcome: 'passed', text: '', data } as const];
  await recordDrill(
    folder.openVault(),
    folder.keys.signer,
    buildDrillRecord(manifest, { startedAt: at, endedAt: at, steps }),
  );

  const { findings } = await runDoctor(
    await folder.load([SET_NODE], { more: 'objectives: { recoveryTime: 2 hours }' }),
  );
  expect(findings.filter(({ check }) => check.id === 'objectives')).toMatchObject([
    { severity, message: expect.stringMatching(message) },
  ]);
});
