import { appendFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { runCli } from '../../support/cli/cli.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { CHAIN_NODE_CONFIG, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

const CONSOLE = `console:
  url: https://tools.example.com
  oidc: { issuer: 'https://127.0.0.1:1', clientId: ledgerhold, clientSecret: { env: CONSOLE_SECRET } }
  viewers: [auditors]`;

test('for an edited config, the console starts again at its port, and the metrics keep their listener', async () => {
  await folder.load([CHAIN_NODE_CONFIG.replace('enabled: true', 'enabled: false')], { more: CONSOLE });
  const [metricsPort, consolePort] = await reserveFreePorts(2);
  let log = '';
  let stop = () => {};
  const count = (text: string) => log.split(text).length - 1;
  const waitForConsoles = (n: number) =>
    pollUntilDefined(async () => count('the console is at') === n || undefined, `console ${n}`, 100);

  const args = ['serve', '--listen', `127.0.0.1:${metricsPort}`, '--console-listen', `127.0.0.1:${consolePort}`];
  const serving = runCli(args, {
    cwd: folder.resolve(),
    env: { STATE_DIRECTORY: folder.resolve('state'), CONSOLE_SECRET: crypto.randomUUID() },
    onStart: (send) => (stop = () => send('SIGTERM')),
    onStderr: (text) => (log += text),
  });

  try {
    await waitForConsoles(1);
    await appendFile(folder.resolve('ledgerhold.yaml'), '  operators: [admins]\n');
    await waitForConsoles(2);

    expect((await fetch(`http://127.0.0.1:${metricsPort}/healthz`)).status).toBe(200);
    expect([count('metrics are at'), count('the port is in use'), count('scheduler starts again')]).toEqual([1, 0, 1]);
  } finally {
    stop();
  }
  expect((await serving).exit).toBe(143);
});
