import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { readWitnessNotes } from '#ledgers/lightning/replication/wallet/copy.ts';
import { readChannelsCopy, readOptions, toCommandLine } from '#protocols/lightning/options.ts';
import { createLightningRpc } from '#protocols/lightning/rpc.ts';
import { startLightningRpc } from '#test/support/lightning/lightning-rpc.ts';
import { writeWalletFile } from '#test/support/lightning/wallet-file.ts';

const SIGNAL = AbortSignal.any([]);
const ON_POSTGRES = 'postgres://ln@127.0.0.1:9/ln';
const WITH_COPY = 'sqlite3://main.sqlite3:/mnt/copy.sqlite3';

/** A node with a channel. From 26.06.9 on, `listconfigs` shows only that these options are set, and where. */
async function startNode(sources: Record<string, string>) {
  const configs: Record<string, object> = Object.fromEntries(
    Object.entries(sources).map(([name, source]) => [name, { value_str: '...', source }]),
  );
  const node = await startLightningRpc({
    listconfigs: { result: { configs } },
    plugin: { result: { plugins: [] } },
    staticbackup: { result: { scb: ['0a'] } },
  });
  const rpc = createLightningRpc(node, SIGNAL);
  return { ...node, configs, rpc, readCopy: () => readChannelsCopy(rpc, node.folder) };
}

test.each([
  [ON_POSTGRES, { cause: 'postgres', isExternal: true }],
  [WITH_COPY, { text: expect.stringContaining('copied by other means'), isExternal: true }],
  ['sqlite3://alone.sqlite3', { state: 'missing', cause: 'not-replicated' }],
])('the hidden wallet %s is read from the config', async (wallet, copy) => {
  await using node = await startNode({ wallet: '/root/.lightning/bitcoin/config:2' });
  writeFileSync(join(node.folder, 'config'), `wallet=sqlite3://overruled\nwallet=${wallet}\n`);
  expect(await node.readCopy()).toMatchObject(copy);
});

test('a hidden wallet is read from the file that lightningd gives as its `conf`', async () => {
  await using node = await startNode({ wallet: '/etc/lightningd.conf:1' });
  node.configs['conf'] = { value_str: join(node.folder, 'other.conf'), source: 'cmdline' };
  writeFileSync(join(node.folder, 'other.conf'), `wallet=${ON_POSTGRES}\n`);
  expect(await node.readCopy()).toMatchObject({ cause: 'postgres' });
});

(process.platform === 'linux' ? test : test.skip)(
  'hidden values of the command line are read from the process',
  async () => {
    await using node = await startNode({ wallet: 'cmdline', 'bitcoin-rpcpassword': 'cmdline' });
    const args = [`--wallet=${WITH_COPY}`, '--bitcoin-rpcpassword=a word'];
    symlinkSync('/bin/sh', join(node.folder, 'lightningd'));
    using child = spawn(join(node.folder, 'lightningd'), ['-c', 'echo; read line', ...args], { cwd: node.folder });
    await once(child.stdout, 'data');

    expect(toCommandLine(await readOptions(node.rpc, node.folder))).toEqual(args);
  },
);

test('a hidden wallet that cannot be found is not checked, and no other database is taken for it', async () => {
  await using node = await startNode({ wallet: 'cmdline' });
  writeFileSync(join(node.folder, 'config'), 'wallet=sqlite3://lightningd.sqlite3\n');
  writeWalletFile(join(node.folder, 'lightningd.sqlite3'), 57, `02${'ab'.repeat(32)}`);

  expect(await node.readCopy()).toMatchObject({ state: 'unconfirmed', isUnchecked: true, isExternal: true });
  expect(await readWitnessNotes(node.folder, {}, SIGNAL)).toEqual({});
});
