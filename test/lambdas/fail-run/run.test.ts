import { expect, test } from '@jest/globals';
import { appendRemedy } from '#core/aws/executions.ts';
import { Fence } from '#core/names.ts';
import { run as claimSlot } from '#lambdas/claim-slot/run.ts';
import { run as failRun } from '#lambdas/fail-run/run.ts';
import { readLatestLease } from '#vault/records/leases.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun } from '../../support/sets/toy-sets.ts';

const SLOT = '2026-11-01T04:00:00Z';

async function recordFailure(failure: { Error: string; Cause?: string }) {
  const ports = { vault: new MemoryVault(), clock: { now: () => new Date(SLOT) }, isHolderGone: () => false };
  const run = buildToyRun(SLOT);
  await claimSlot({ run, holder: 'execution' }, ports);

  await failRun({ run, fence: Fence.parse(1), failure }, ports);
  return (await readLatestLease(ports.vault, run.node, SLOT))?.value.error;
}

test.each([{ Cause: '' }, {}])('a timeout with %j is recorded with a message', async (cause) => {
  expect(await recordFailure({ Error: 'States.Timeout', ...cause })).toEqual({
    name: 'States.Timeout',
    message: expect.stringContaining('times out'),
  });
});

test('a remedy that a step has passed on is recorded apart from the message', async () => {
  const Cause = JSON.stringify({ errorMessage: appendRemedy('it is denied', 'Change the policy.') });

  expect(await recordFailure({ Error: 'RdsRefused', Cause })).toEqual({
    name: 'RdsRefused',
    message: 'it is denied',
    remedy: 'Change the policy.',
  });
});
