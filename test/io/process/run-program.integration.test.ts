import { expect, test } from '@jest/globals';
import { runProgram } from '#io/process/program.ts';

const environment = { PATH: '/usr/bin:/bin' };

test('running a child program passes it stdin, and returns its stdout, stderr and exit status', async () => {
  const argv = ['sh', '-c', 'cat; echo complaint >&2; exit 3'];
  const end = await runProgram({ argv, environment }, { input: 'hello' });
  expect(end).toEqual({ status: 3, signal: null, stdout: Buffer.from('hello'), stderr: 'complaint' });
});

test('running a missing program gives exit status 127', async () => {
  expect(await runProgram({ argv: ['ledgerhold-no-such-program'], environment })).toMatchObject({ status: 127 });
});

test('cancelling a child program stops it, and throws the error that it was cancelled with', async () => {
  const abort = new AbortController();
  const running = runProgram({ argv: ['sleep', '60'], environment }, { signal: abort.signal });
  abort.abort(new Error('interrupted'));
  await expect(running).rejects.toThrow('interrupted');
});

test('a program that exceeds its time limit is stopped, and counts as failed', async () => {
  const end = await runProgram({ argv: ['sleep', '60'], environment }, { timeoutSeconds: 0.05 });
  expect(end).toMatchObject({ status: null, stderr: 'it has not ended after 0.05 s' });
});
