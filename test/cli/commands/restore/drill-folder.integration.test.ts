import { tmpdir } from 'node:os';
import { expect, test } from '@jest/globals';
import { runCli } from '#test/support/cli/cli.ts';

test('a missing folder for a restore test is a usage error, not a crash', async () => {
  const ended = await runCli(['drill', '--dir', '~/no/such/folder', '--json'], { cwd: tmpdir(), env: {} });
  expect(ended.json()).toMatchObject({
    code: 'USAGE_ERROR',
    error: { message: expect.stringMatching(/^\/.*not a readable folder/) },
  });
});
