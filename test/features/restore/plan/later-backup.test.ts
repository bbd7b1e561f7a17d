import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { toPointInTimePlan } from '#core/restore/points.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Planning } from '#features/restore/contracts/kind.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';
import { getManifestKey } from '#vault/layout/layout.ts';

await loadCantonWorld();
const { RdsWorld } = await import('#test/support/restore/rds-world.ts');
const { adaptToLaterBackup } = await import('#features/restore/plan/later-backup.ts');

const PACKAGE = 'b'.repeat(12);
const NO_CHANGES = { keys: [], packages: [], keyChanges: 0, isComplete: true };

/** Plans a point at this distance from the second backup, which has a package that the first lacks. */
async function planPoint(seconds: number, request: RestorePlanRequest = {}): Promise<RestorePlan> {
  await using world = await RdsWorld.create();
  const written: RestorePlan = JSON.parse(readFileSync(await world.writePlan(), 'utf8'));
  const { ctx, vault } = world;
  const [, value] = ['none', PACKAGE].map((packages, index) => {
    const key = getManifestKey('bank', index + 1);
    const stored: Manifest = JSON.parse(Buffer.from(vault.objects.get(key) ?? []).toString());
    const manifest = { ...stored, facts: { ...stored.facts, 'participant.packages': packages } };
    vault.objects.set(key, toCanonicalBytes(manifest));
    return manifest;
  });

  const plan = { ...written, changes: { participant: NO_CHANGES } };
  const points = new Map([['participant', { source: 'db', at: Date.parse(plan.sealedAt) + 1000 * seconds }]]);
  const planning = { ctx, configured: ctx, vault, set: { manifest: { value } } } as unknown as Planning;
  return await adaptToLaterBackup(toPointInTimePlan(plan, points, sha256), planning, request);
}

test('a package that only the later backup has must be added again', async () => {
  expect((await planPoint(-60)).changes).toEqual({
    participant: { ...NO_CHANGES, packages: [PACKAGE], isComplete: false },
  });
  expect((await planPoint(60)).changes).toEqual({ participant: NO_CHANGES });
});

test('a recent backup does not lift the age limit of a point in time', async () => {
  const tooOld = -34 * 86_400;
  await expect(planPoint(tooOld)).rejects.toMatchObject({ name: 'OutsideLog' });
  expect((await planPoint(tooOld, { accept: ['old'] })).accepted).toMatchObject([{ hazard: 'old' }]);
});
