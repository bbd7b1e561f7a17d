import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { areVaultsOnThisMachine } from '#features/shared/inventory/vault-place.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { openFakeSite } from '../../support/checks/site.ts';
import { runCli } from '../../support/cli/cli.ts';

let cwd = '';
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-place-'));
});
afterEach(() => rm(cwd, { recursive: true }));

test.each([
  ['', [], 1, /^\.\/vault$/],
  ['"./off site"', [], 1, /\/off site$/],
  ['unasked', ['--vault', 'given'], 0, /\/given$/],
])('in a terminal, `init` takes the answer %j with %j as the place', async (answer, options, asked, folder) => {
  const genesis = { config: { chainId: 7, clique: { period: 1, epoch: 30_000 } }, gasLimit: null };
  await writeFile(join(cwd, 'genesis.json'), JSON.stringify(genesis));
  await using node = await startFakeEthereumNode({ blocks: (await buildToyChain([{}])).blocks, chainId: 7 });
  const questions: string[] = [];
  const ask = async (question: string) => {
    if (!question.startsWith('Where')) return '';
    questions.push(question);
    return answer;
  };

  expect(await runCli(['init', node.url, ...options], { cwd, ask })).toMatchObject({ exit: 0 });

  expect(questions).toHaveLength(asked);
  expect(parse(await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8')).vault.folder).toMatch(folder);
});

test('`status` notes that no copy would survive the machine, and exits with 0', async () => {
  await using site = await openFakeSite();
  await site.backUpUsers();

  const stdout = expect.stringContaining('no copy of the backups would survive this machine');
  expect(await site.cli('status', '--check')).toMatchObject({ exit: 0, stdout });
  expect((await site.cli('status', '--json')).json()).toMatchObject({ onOneMachine: true });
});

test.each([
  [{ folder: '/tmp' }, true],
  [{ s3: { bucket: 'second', endpoint: 'http://localhost:9000' } }, true],
  [{ s3: { bucket: 'second' } }, false],
])('with the second vault %j, being on one machine is %s', async (secondVault, expected) => {
  const config = { vault: { folder: '/tmp' }, secondVault } as never;
  expect(await areVaultsOnThisMachine({ config, path: String })).toBe(expected);
});
