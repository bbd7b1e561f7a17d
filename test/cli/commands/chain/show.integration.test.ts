import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { openNetworkCli } from '#test/support/chain/network-cli.ts';
import { buildToyChain } from '#test/support/chain/toy-chain.ts';
import { buildBranch } from '#test/support/chain/toy-network.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

test('`list` shows each backup of a chain with the blocks that it added', async () => {
  await using network = await openNetworkCli();
  const blocks = await buildToyChain([{}, ...buildBranch(5, 1)]);
  await network.start([blocks, blocks]);
  await network.run(1, 'backup');
  await network.run(2, 'backup');
  const { stdout } = await runCli(['list'], { cwd: network.cwd });
  expect(stdout).toMatch(/^consortium\/1 .* 0 to 5 .*\nconsortium\/2 .* none .*\n\n2 backups in /m);
});

test('`show` names the blocks and files of a chain’s backup', async () => {
  await using network = await openNetworkCli();
  const { cwd } = network;
  const blocks = await buildToyChain([{}, ...buildBranch(5, 1)]);
  await network.start([blocks, blocks]);
  await network.run(1, 'backup');
  await network.run(2, 'backup');

  expect(await network.run(3, 'show', 'latest')).toMatchObject({ exit: 0, json: { set: 'consortium/2', files: [] } });
  const files = [{ start: { number: 0 }, end: { number: 5 }, canonical: true }];
  expect(await network.run(3, 'show', '1')).toMatchObject({ json: { code: 'SET', set: 'consortium/1', files } });
  expect((await runCli(['show', 'consortium/1'], { cwd })).stdout).toMatch(/ends with +block 5, 0x.* 6 blocks/s);
  expect(await network.run(3, 'show', '3')).toMatchObject({ json: { error: { name: 'NoSuchSet' } } });

  const [key] = (await readdir(join(cwd, 'vault/keys'))).filter((name) => name.endsWith('.pem'));
  const showWithKey = (publicKey: string) => network.run(3, 'show', 'latest', `--public-key=${publicKey}`);
  expect(await showWithKey(`vault/keys/${key}`)).toMatchObject({ exit: 0, json: { signature: 'good' } });
  expect(await showWithKey(generateKeys().publicKey)).toMatchObject({ exit: 3, json: { signature: 'untrusted' } });
});
