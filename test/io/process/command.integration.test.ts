import { tmpdir } from 'node:os';
import { describe, expect, test } from '@jest/globals';
import { runDetachedCommandOrThrow } from '#io/process/command.ts';

const place = { cwd: tmpdir(), env: { PATH: process.env['PATH'], GIVEN: 'yes' } };

describe('a command of the config', () => {
  test('a configured command runs in its folder, with the given environment and no more', async () => {
    await runDetachedCommandOrThrow(`sh -c 'test "$GIVEN$HOME" = yes && test "$PWD" -ef ${tmpdir()}'`, 10, place);
  });

  test.each([
    ['sh -c "echo first; echo the reason >&2; exit 3"', /exited with 3: the reason/],
    ['sh -c "kill -9 $$"', /exited with SIGKILL/],
    ['no-such-program', /ENOENT/],
  ])('the error for the failing command %s includes the cause', async (command, why) => {
    await expect(runDetachedCommandOrThrow(command, 10, place)).rejects.toMatchObject({
      name: 'CommandFailed',
      message: expect.stringMatching(why),
    });
  });

  test('a configured command is killed at its time limit', async () => {
    await expect(runDetachedCommandOrThrow('sleep 60', 0.1, place)).rejects.toMatchObject({
      message: expect.stringMatching(/has not ended after 0.1 s/),
    });
  });

  test('a shell command from the config counts as finished even if a daemon it started keeps stdout open', async () => {
    await runDetachedCommandOrThrow('sh -c "sleep 2 & echo started"', 10, place);
  });
});
