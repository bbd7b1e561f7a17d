import { expect, test } from '@jest/globals';
import { startMetricsServer } from '#features/serve/metrics/server.ts';
import { serveUntilAborted } from '#features/serve/serve.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { runCli } from '../../support/cli/cli.ts';
import { serve } from '../../support/loopback.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { CHAIN_NODE_CONFIG, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const FAILING_CHAIN = CHAIN_NODE_CONFIG.replace('"http://127.0.0.1:1"', '{ file: ./missing }');

const runServe = (...args: string[]) =>
  runCli(['serve', ...args], { cwd: folder.resolve(), env: { STATE_DIRECTORY: folder.resolve('state') } });

const parseLog = (stderr: string): unknown[] =>
  stderr
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

const waitForEvent = (events: readonly ProgressEvent[], text: string) =>
  pollUntilDefined(async () => events.find(({ message }) => message.includes(text)), text);

test('serve --json logs one object per line, and keeps the result on stdout', async () => {
  await folder.load([FAILING_CHAIN]);
  const { stderr, json } = await runServe('--once', '--json');
  const time = expect.stringMatching(/^\d{4}-.*Z$/);
  expect(parseLog(stderr)).toEqual(
    expect.arrayContaining([
      { time, level: 'info', node: 'consortium', message: expect.stringMatching(/: the backup for .* starts$/) },
      { time, level: 'warn', node: 'consortium', message: expect.stringMatching(/: RUN_FAILED raised/) },
    ]),
  );
  expect(json()).toMatchObject({ code: 'SECRET_MISSING', nodes: [{ state: 'failed' }] });
  expect((await runServe('--once', '--json', '--log-format', 'text')).stderr).toMatch(/^warning: \d{4}-/);
});

test('an error that ends `serve` is logged as one JSON line', async () => {
  const { exit, stderr, stdout } = await runServe('--log-format', 'json');
  expect([exit, stdout]).toEqual([2, '']);
  expect(parseLog(stderr)).toMatchObject([
    { level: 'error', code: 'CONFIG_MISSING', error: { name: 'ConfigMissing' } },
  ]);
});

test.each([['9464'], ['127.0.0.1:65536'], ['http://127.0.0.1:9464'], ['127.0.0.1:0', '--once']])(
  '`serve` rejects the invalid --listen address %s as a usage error',
  async (...args) => {
    expect(await runServe('--listen', ...args)).toMatchObject({ exit: 2, stderr: expect.stringContaining('--listen') });
  },
);

test('serve --once reports the notifications that are still unsent', async () => {
  let status = 400;
  await using receiver = await serve((_, response) => response.writeHead(status).end());
  await folder.load([FAILING_CHAIN], { more: `notify: { webhook: { url: "${receiver.origin}" } }` });
  expect((await runServe('--once', '--json')).json()).toMatchObject({
    failures: [{ step: 'notification', error: { message: expect.stringMatching(/has not accepted.*400/) } }],
  });
  status = 200;
  expect((await runServe('--once', '--json')).json()).not.toHaveProperty('failures');
});

test('with its port in use, serve says what to do, and still runs backups', async () => {
  await using other = await serve((_, response) => response.end());
  const events: ProgressEvent[] = [];
  const abort = new AbortController();
  const ctx = await folder.load([FAILING_CHAIN], { events, signal: abort.signal });
  const ended = serveUntilAborted(ctx, { host: '127.0.0.1', port: other.port }).catch((error: unknown) => error);
  await waitForEvent(events, ' starts');
  abort.abort('stop');
  expect(await ended).toBe('stop');
  expect(events[0]).toEqual({
    type: 'warning',
    message: expect.stringMatching(`127.0.0.1:${other.port}: the port is in use.*another port`),
  });
});

test('serve starts listening as soon as its port becomes free', async () => {
  const other = await serve((_, response) => response.end());
  const events: ProgressEvent[] = [];
  const report = (event: ProgressEvent) => void events.push(event);
  const address = { host: '127.0.0.1', port: other.port };
  const server = await startMetricsServer({ report }, address, { render: async () => 'up 1\n' }, 0.01);
  try {
    await other[Symbol.asyncDispose]();
    await waitForEvent(events, `${other.origin}/metrics`);
    expect(await (await fetch(`${other.origin}/metrics`)).text()).toBe('up 1\n');
    expect((await fetch(`${other.origin}/other`)).status).toBe(404);
  } finally {
    await server.close();
  }
  expect(events.map(({ type }) => type)).toEqual(['warning', 'progress']);
});
