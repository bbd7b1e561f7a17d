import { tmpdir } from 'node:os';
import { expect, test } from '@jest/globals';
import { runCli } from '../../../support/cli/cli.ts';

test('a folder for a drill that is not there is named, as a mistake and not as a bug', async () => {
  const ended = await runCli(['drill', '--dir', '~/no/such/folder', '--json'], { cwd: tmpdir(), env: {} });
  expect(ended.json()).toMatchObject({
    code: 'USAGE_ERROR',
    error: { message: expect.stringMatching(/^\/.*not a readable folder/) },
  });
});
