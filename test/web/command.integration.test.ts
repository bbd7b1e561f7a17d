import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { openVaultConsole } from '#features/console/vault-console.ts';
import { type ChainCli, startChainCli } from '../support/chain/cli.ts';
import { loadTestContext } from '../support/context.ts';

let chain: ChainCli;
beforeAll(async () => {
  chain = await startChainCli(1);
});
afterAll(async () => chain[Symbol.asyncDispose]());

test.each([
  [['--port', '65536'], /--port/],
  [['--port', 'http'], /--port/],
  [['--api', 'https://api.invalid', '--vault', 'vault'], /cannot be used with/],
  [['--member', 'bank-a'], /--api is missing/],
  [['--vault', 's3:/bucket'], /not the address of a vault/],
  [['--vault', 'vault', '--public-key', 'absent.pem'], /absent\.pem/],
])('the web console refuses to start with %j', async (args, message) => {
  const { exit, json } = await chain.cli('console', ...args);
  expect([exit, json()]).toMatchObject([2, { error: { message: expect.stringMatching(message) } }]);
});

test('a web console opened on another vault with --vault offers only the verify action', async () => {
  const listActions = async (access: { vault?: string }) => {
    const service = await openVaultConsole(await loadTestContext({ cwd: chain.cwd }, access), { allowActions: true });
    return (await service.readState()).actions;
  };
  expect(await listActions({})).toEqual([
    'verify',
    'backup',
    'restore-test',
    'schedule',
    'deliver',
    'add-member',
    'check',
    'suspend',
    'resume',
    'deliver-again',
    'remove-member',
    'cancel',
  ]);
  expect(await listActions({ vault: 'another' })).toEqual(['verify']);
});

test('`serve` refuses to host the web console unless sign-in is configured', async () => {
  const { exit, json } = await chain.cli('serve', '--console-listen', '127.0.0.1:0');
  expect([exit, json()]).toMatchObject([2, { error: { message: expect.stringMatching(/needs sign-in/) } }]);
});
