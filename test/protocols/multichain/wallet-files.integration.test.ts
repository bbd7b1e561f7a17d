import { writeFileSync } from 'node:fs';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { omitUncapturable } from '#protocols/multichain/health/omissions.ts';
import { listSetRisks } from '#protocols/multichain/health/risks.ts';
import { type MultiChainNode } from '#protocols/multichain/schema.ts';
import {
  WALLET_DUMP_CONTENT,
  WALLET_FILE_CONTENT,
  WALLET_FILE_READINGS,
} from '#protocols/multichain/wallet-file-formats.ts';
import { listWalletFileComponents } from '#protocols/multichain/wallet-files.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import { describeWithRecordings, getRecordingPath } from '../../support/chain/recordings.ts';
import { buildNodeConfig, createFetchPorts, startNodeWithAllKeys } from '../../support/multichain/multichain.ts';

describeWithRecordings('a file that a real node wrote of its wallet', () => {
  const read = (content: string, bytes: Uint8Array) => WALLET_FILE_READINGS[content]?.(bytes);

  test.each([
    [WALLET_FILE_CONTENT, 'backupwallet.wallet.dat', 'wallet-file'],
    [WALLET_DUMP_CONTENT, 'dumpwallet.txt', 'wallet-dump'],
  ])('a wallet export is recognized as %s, unless it is truncated', async (content, name, role) => {
    const bytes = await readFile(getRecordingPath(`multichain/files/${name}`));
    expect(read(content, bytes)).toMatchObject({ status: 'known', role });
    for (const length of [0, 30, 600, bytes.length >> 1, bytes.length - 1]) {
      expect(read(content, bytes.subarray(0, length))).toMatchObject({ status: 'unknown' });
    }
  });

  test('a wallet export does not verify if the node’s disk filled up while writing it', async () => {
    const bytes = await readFile(getRecordingPath('multichain/files/dumpwallet-truncated.txt'));
    expect(read(WALLET_DUMP_CONTENT, bytes)).toMatchObject({ status: 'unknown' });
  });
});

describe('backing up the node’s own wallet export', () => {
  let folder = '';
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-wallet-'));
  });
  afterEach(() => rm(folder, { recursive: true, force: true }));

  test.each([0, 1])(
    'a MultiChain backup deletes its temporary wallet export, and those left by killed runs (file %s)',
    async (which) => {
      await using node = await startNodeWithAllKeys(makeNetwork(2));
      const file = listWalletFileComponents(buildNodeConfig(node.origin, { walletFolder: folder }))[which];
      if (file === undefined) throw new Error('no file');
      // A folder cannot be overwritten, like a file of another user.
      await mkdir(join(folder, `ledgerhold-master-${file.component}-killed`, 'locked'), { recursive: true });
      await writeFile(join(folder, `ledgerhold-master-${file.component}-killed`, 'wallet'), 'a key');
      // `backupwallet` writes a file in place of a folder that is gone, such as after an interruption.
      await writeFile(join(folder, `ledgerhold-master-${file.component}-late`), 'a key');
      await writeFile(join(folder, 'other'), 'not ours');
      const stored: Buffer[] = [];
      expect(await file.capture(createFetchPorts(stored))).toMatchObject({
        reading: { status: 'known', role: file.component },
      });
      for (const { key } of node.wallet.values()) expect(stored[0]?.includes(key?.text ?? '')).toBe(true);
      expect(await readdir(folder)).toEqual(['other']);
    },
  );

  test('a backup fails if the node reports success for a truncated wallet export, and leaves nothing', async () => {
    const before = (method: string, [path]: readonly unknown[]) => {
      if (method === 'dumpwallet') writeFileSync(String(path), '# Wallet dump created by MultiChain\n# * Best block');
    };
    await using node = await startNodeWithAllKeys(makeNetwork(2), { before, fixed: { dumpwallet: null } });
    const stored: Buffer[] = [];
    const [, dump] = listWalletFileComponents(buildNodeConfig(node.origin, { walletFolder: folder }));
    await expect(dump?.capture(createFetchPorts(stored))).rejects.toMatchObject({ name: 'WalletNotWritten' });
    expect([stored, await readdir(folder)]).toEqual([[], []]);
  });

  test('a backup leaves no wallet export in the folder of a node that runs in a container', async () => {
    const root = join(folder, 'container');
    const walletFolder = join(folder, 'shm');
    for (const path of [walletFolder, join(root, walletFolder)]) await mkdir(path, { recursive: true });
    await using node = await startNodeWithAllKeys(makeNetwork(1), { root });
    const config = buildNodeConfig(node.origin, { walletFolder });
    for (const file of listWalletFileComponents(config)) {
      await expect(file.capture(createFetchPorts([]))).rejects.toMatchObject({ name: 'WalletNotWritten' });
    }
    expect([await readdir(walletFolder), await readdir(join(root, walletFolder))]).toEqual([[], []]);
    const reduced = await omitUncapturable(config, createFetchPorts([]));
    expect(reduced.omitted).toEqual([expect.stringContaining('the backup has no copies of the wallet')]);
    expect(listWalletFileComponents(reduced.node)).toEqual([]);
  });

  test('a backup fails with a named error if the folder for wallet exports does not exist', async () => {
    await using node = await startNodeWithAllKeys(makeNetwork(1));
    for (const file of listWalletFileComponents(
      buildNodeConfig(node.origin, { walletFolder: join(folder, 'missing') }),
    )) {
      await expect(file.capture(createFetchPorts([]))).rejects.toMatchObject({ name: 'WalletNotWritten' });
    }
  });
});

test('an encrypted MultiChain wallet gets a warning about unencrypted key exports even if its folder is gone', () => {
  const node = { name: 'main', walletFolder: join(tmpdir(), 'ledgerhold-missing', 'wallet') } as MultiChainNode;
  expect(listSetRisks(node, { 'keys.wallet': 'encrypted' })).toEqual([
    expect.stringContaining('writes its keys unencrypted'),
  ]);
});
