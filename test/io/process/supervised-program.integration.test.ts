import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { reserveFreePorts, startSupervisedProgram } from '#io/process/supervised-program.ts';
import { listProcesses, pollUntilDefined } from '../../support/processes.ts';

/** The seconds have our process id in them: other runs on this machine start the same programs. */
const sleeps = (seconds: string) => async () =>
  (await listProcesses()).some(({ line }) => line.startsWith(`sleep ${seconds} `)) ? true : undefined;
const gone = (seconds: string) => async () => ((await sleeps(seconds)()) === undefined ? true : undefined);

test('when a supervised child process ends, its exit status and stderr are returned', async () => {
  const { ended } = startSupervisedProgram(['sh', '-c', 'echo chatter; echo complaint >&2; exit 7'], {
    PATH: '/usr/bin:/bin',
  });
  expect(await ended).toEqual({ status: 7, signal: null, stderr: 'complaint' });
});

test('a child program that is being stopped gets time to save its data', async () => {
  const seconds = `4712.${process.pid}`;
  const orderly = `trap 'kill $!; sleep 0.3; echo in order >&2; exit 3' TERM; sleep ${seconds} & wait`;
  const program = startSupervisedProgram(['sh', '-c', orderly], { PATH: '/usr/bin:/bin' });
  await pollUntilDefined(sleeps(seconds), 'the program');
  await Promise.all([program.stop(), program.stop()]);
  expect(await program.ended).toMatchObject({ status: 3, stderr: 'in order' });
});

test('a child program exits with its parent, even if the parent is killed', async () => {
  const seconds = `4711.${process.pid}`;
  const script = `import { startSupervisedProgram } from '${join(import.meta.dirname, '../../../src/io/process/supervised-program.ts')}';
    startSupervisedProgram(['sleep', '${seconds}'], { PATH: '/usr/bin:/bin' });
    setInterval(() => {}, 1000);`;
  const us = spawn(process.execPath, ['--input-type=module', '-e', script]);
  await pollUntilDefined(sleeps(seconds), 'the program');
  us.kill('SIGKILL');
  await once(us, 'exit');
  await pollUntilDefined(gone(seconds), 'its end');
});

test('reserved ports are distinct, and the kernel does not hand them out', async () => {
  const ports = new Set(await reserveFreePorts(50));
  expect(ports.size).toBe(50);
  const given = new Set<number>();
  // Of 50 ports that are merely free, about 17 would come again.
  for (let round = 0; round < 3000; round += 1) {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    given.add((server.address() as AddressInfo).port);
    server.close();
    await once(server, 'close');
  }
  // The kernel may end a TIME_WAIT early, so a busy machine loses a reservation now and then.
  expect(ports.intersection(given).size).toBeLessThanOrEqual(2);
  const [named] = ports;
  const server = createServer().listen(named, '127.0.0.1');
  await once(server, 'listening');
  server.close();
});
