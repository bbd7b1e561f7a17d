import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { startChainCli } from '#test/support/chain/cli.ts';
import { installToyClient } from '#test/support/chain/toy-client.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readRequestBody, serve } from '#test/support/loopback.ts';

const START = Date.parse('2027-01-01T12:00:00Z');
const DAY_MS = 86_400_000;

/** A chain whose own node runs, with its data directory in use. */
async function startSite() {
  await using stack = new AsyncDisposableStack();
  let day = 0;
  const now = () => new Date(START + day * DAY_MS);
  const chain = stack.use(await startChainCli(4, now));
  const { cwd } = chain;
  const messages: string[] = [];
  const receiver = stack.use(
    await serve(async (request, response) => {
      messages.push(await readRequestBody(request));
      response.end();
    }),
  );
  await writeFile(join(cwd, 'genesis.json'), '{"config":{}}');
  await mkdir(join(cwd, 'node/geth/chaindata'), { recursive: true });
  const { binary } = await installToyClient(cwd);

  const configure = (stop: string, client = binary) =>
    chain.configure(`    restore: { validator: bank-a, datadir: ./node, genesis: ./genesis.json, binary: ${client} }
    deployment: { commands: { start: 'true', stop: '${stop}' } }
notify: { webhook: { url: '${receiver.origin}/hook' } }`);
  await configure('true');

  const resources = stack.move();
  return {
    cwd,
    configure,
    listMessages: () => messages.filter((each) => each.includes('DRY_RUN_FAILED')),
    readStatusText: async () => (await runCli(['status'], { cwd, now })).stdout,
    /** Runs `serve --once` on that day, and resolves to what `status` then says. */
    async serve(on: number) {
      day = on;
      await chain.cli('serve', '--once');
      const { recovery, findings } = Assessment.parse((await chain.cli('status')).json()['assessment']);
      return { dryRun: recovery[0]?.dryRun, findings: findings.filter(({ id }) => id === 'dry-run') };
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

test('a running node passes after a week, silently and without a file; a failure notifies once, and ends with a pass', async () => {
  await using site = await startSite();
  expect((await site.serve(0)).dryRun).toBeUndefined();
  const files = await readdir(site.cwd);

  const passed = { state: 'good', text: 'weekly dry run passed on 2027-01-08', notChecked: [] };
  expect(await site.serve(7)).toMatchObject({ dryRun: passed, findings: [] });
  expect(await site.readStatusText()).toContain(passed.text);
  expect([site.listMessages(), await readdir(site.cwd)]).toEqual([[], files]);

  await site.configure('true &&');
  expect((await site.serve(13)).dryRun).toMatchObject(passed);
  const { dryRun, findings } = await site.serve(14);
  expect(dryRun?.state).toBe('bad');
  expect(findings).toMatchObject([{ alarm: 'DRY_RUN_FAILED', level: 'notify' }]);
  expect(site.listMessages()).toEqual([expect.stringMatching(/not a valid shell command.*Correct `stop`/)]);

  // What this user lacks is no failure.
  await site.configure('no-such-program', 'no-such-geth');
  const notChecked = [expect.stringContaining('no-such-program'), expect.stringContaining('no-such-geth')];
  expect(await site.serve(22)).toMatchObject({ dryRun: { state: 'good', notChecked }, findings: [] });
});
