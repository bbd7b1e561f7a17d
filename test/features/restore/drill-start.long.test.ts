import { once } from 'node:events';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { expect, test } from '@jest/globals';
import { runNodeSteps } from '#features/restore/drill/start-node.ts';
import { createTimedStepRunner, type DrillStep } from '#features/restore/shared/drill-steps.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';

const login = {
  host: '127.0.0.1',
  port: '5432',
  database: 'validator-app',
  user: 'node',
  password: 'made here',
  url: 'postgres://node@127.0.0.1:5432/validator-app',
};

/** Runs a program as the node, and returns the steps. */
async function rehearse(
  program: string,
  healthy?: string,
  { signal, staySeconds = 2 }: { readonly signal?: AbortSignal; readonly staySeconds?: number } = {},
): Promise<DrillStep[]> {
  const steps: DrillStep[] = [];
  const options = { elapsed: () => performance.now(), ...(signal && { signal }) };
  const order = {
    // The shell's child must end too.
    command: `sh -c '"${process.execPath}" -e "$PROGRAM" & wait $!'`,
    staySeconds,
    cwd: tmpdir(),
    environment: { ...process.env, PROGRAM: program },
    ...(healthy !== undefined && { healthy }),
  };
  await runNodeSteps(order, new Map([['validator-app', login]]), createTimedStepRunner(steps, options), options);
  return steps;
}

/** A node that is healthy at first. `onceAsked`: what it does half a second after each question. */
const serving = (port: number, onceAsked = '') => `
  require('http').createServer((_, answer) => {
    answer.end();
    setTimeout(() => { ${onceAsked} }, 500);
  }).listen(${port}, '127.0.0.1')`;

test('a restore test passes if the started node stays healthy, and leaves nothing behind', async () => {
  const [port = 0] = await reserveFreePorts(1);
  const url = `http://127.0.0.1:${port}/health`;
  expect(await rehearse(serving(port), url)).toMatchObject([
    { name: 'start the node', outcome: 'passed', text: expect.stringMatching(/^healthy after \d+ s$/) },
    { name: 'see it stay healthy', outcome: 'passed', text: 'for 2 s' },
  ]);
  await expect(fetch(url)).rejects.toThrow();
});

test('a node that fails after being healthy fails the restore test, with its last output', async () => {
  const [port = 0] = await reserveFreePorts(1);
  const program = serving(port, `console.error('ahead of the sequencer'); process.exit(3)`);
  const steps = await rehearse(program, `http://127.0.0.1:${port}/`, { staySeconds: 60 });
  expect(steps).toMatchObject([
    { outcome: 'passed' },
    { outcome: 'failed', text: expect.stringMatching(/^NodeFellIll: .*ahead of the sequencer$/) },
  ]);
});

test('a restore test is inconclusive if the node’s health check port is already in use', async () => {
  const [port = 0] = await reserveFreePorts(1);
  await using live = createServer((_, response) => response.end()).listen(port, '127.0.0.1');
  await once(live, 'listening');
  expect(await rehearse('setInterval(() => {}, 1000)', `http://127.0.0.1:${port}/`)).toMatchObject([
    { outcome: 'unknown', text: expect.stringMatching(/^HealthAddressInUse/) },
  ]);
});

test('without a health URL, a restore test passes if the node’s start command exits with 0', async () => {
  const check = `process.exit(process.env.DRILL_VALIDATOR_APP_PASSWORD === 'made here' ? 0 : 1)`;
  expect(await rehearse(check)).toMatchObject([{ outcome: 'passed' }]);
  expect(await rehearse(`console.log('no licence'); process.exit(4)`)).toMatchObject([
    { outcome: 'unknown', text: expect.stringContaining('the command ended with 4. Its last line: no licence') },
  ]);
});

test('an interrupted restore test stops the node', async () => {
  const [port = 0, closed = 0] = await reserveFreePorts(2);
  const url = `http://127.0.0.1:${port}/health`;
  const end = new AbortController();
  // Nobody answers at the second port, so the drill waits.
  const drilled = rehearse(serving(port), `http://127.0.0.1:${closed}/`, { signal: end.signal });
  const isUp = () =>
    fetch(url).then(
      () => true,
      () => false,
    );
  while (!(await isUp())) await new Promise((next) => setTimeout(next, 50));
  end.abort(new Error('enough'));
  await expect(drilled).rejects.toThrow('enough');
  expect(await isUp()).toBe(false);
});
