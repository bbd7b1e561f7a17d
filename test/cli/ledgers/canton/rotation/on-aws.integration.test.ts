import { expect, test } from '@jest/globals';
import { runCli } from '#test/support/cli/cli.ts';
import { createExecutionSteps, startAwsFixture } from '#test/support/cli/on-aws.ts';

test('key rotation reports revoking as unsafe if it is unknown whether the backup has the node’s keys', async () => {
  await using on = await startAwsFixture();
  on.fake.onStart = async (execution) => {
    const steps = createExecutionSteps(on.fixture, execution);
    const claimSlot = await steps.claim(execution.arn);
    await steps.capture(claimSlot.fence);
    execution.succeed({ claimSlot, sealManifest: await steps.seal(claimSlot.fence) });
  };
  const now = () => new Date('2026-11-01T09:30:00Z');
  const cli = (...args: string[]) => runCli([...args, '--json'], { cwd: on.cwd, now });
  const begun = await cli('rotation', 'begin', '--key', `1220${'5a'.repeat(32)}`);
  const missing = {
    what: expect.stringContaining('it is not known whether toy-1/1 has the keys of app'),
    remedy: expect.stringContaining('before 2026-11-01T09:30:00Z'),
  };
  expect(begun.json()).toMatchObject({ code: 'NOT_SAFE_TO_REVOKE', set: 'toy-1/1', missing: [missing, {}] });
  expect((await cli('show', 'latest')).json()).toMatchObject({ signed: { reason: 'pre-revoke' } });
});
