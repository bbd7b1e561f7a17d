import { expect, test } from '@jest/globals';
import type { ProgressEvent } from '#features/shared/context.ts';
import { beginRotation } from '#ledgers/canton/rotation/begin.ts';
import { RotationBeginJson, RotationStatusJson, toRotationCheckJson } from '#ledgers/canton/rotation/json.ts';
import { recheckNewestRotationSet } from '#ledgers/canton/rotation/status.ts';
import { startAwsFixture } from '#test/support/cli/on-aws.ts';
import { loadTestContext } from '#test/support/context.ts';
import { assertMatchesSchema } from '#test/support/json-result.ts';
import { runToyBackup } from '#test/support/sets/toy-sets.ts';

const key = `1220${'5a'.repeat(32)}`;

test('key rotation reports revoking the old key as unsafe if the node’s keys are unreadable', async () => {
  await using deployment = await startAwsFixture();
  const ctx = await loadTestContext({ cwd: deployment.cwd });
  const before = await recheckNewestRotationSet(ctx);
  expect(before).toEqual({ node: 'toy-1', check: undefined });
  assertMatchesSchema(RotationStatusJson, { node: before.node });

  const begun = await beginRotation(ctx, {
    key,
    runBackup: async ({ slot, reason }) => void (await runToyBackup(deployment.fixture, slot, { reason })),
  });

  expect(begun).toMatchObject({ key, check: { set: { value: { seq: 1, reason: 'pre-revoke' } } } });
  expect(begun.check.blockers[0]).toMatchObject({ kind: 'unknown', what: expect.stringContaining('the keys of app') });
  assertMatchesSchema(RotationBeginJson, { ...toRotationCheckJson(begun.check), key: begun.key });
  const after = await recheckNewestRotationSet(ctx);
  expect(after.check?.blockers).toEqual(begun.check.blockers);
  assertMatchesSchema(RotationStatusJson, after.check && toRotationCheckJson(after.check));
});

test('if the backup during a key rotation fails, the user is warned not to revoke the old key', async () => {
  await using deployment = await startAwsFixture();
  const events: ProgressEvent[] = [];
  const ctx = await loadTestContext({ cwd: deployment.cwd, events });
  const failure = new Error('the database is down');
  await expect(beginRotation(ctx, { key, runBackup: () => Promise.reject(failure) })).rejects.toBe(failure);
  expect(events).toEqual([{ type: 'warning', message: expect.stringContaining('DO NOT REVOKE') }]);
});
