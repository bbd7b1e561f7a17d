import { appendFile, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import type { Artifact } from '#core/sets/receipts.ts';
import { listDataFolderComponentIfConfigured } from '#protocols/multichain/state/state.ts';
import { makeNetwork } from '../../fakes/multichain/network.ts';
import type { MockMultiChainNode } from '../../fakes/multichain/node.ts';
import { makeReplica } from '../../fakes/multichain/replica.ts';
import {
  buildNodeConfig,
  createFetchPorts,
  password,
  startNodeWithAllKeys,
} from '../../support/multichain/multichain.ts';

describe('the files of a replica that is stopped', () => {
  let folder = '';
  let node: MockMultiChainNode;
  /** The node’s own lock, which it releases when it ends. */
  let lock: DatabaseSync;
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-asleep-'));
    await makeReplica(folder, { port: 0, password, keys: 2 });
    await writeFile(join(folder, 'blocks', 'blk00000.dat'), 'blocks');
    node = await startNodeWithAllKeys(makeNetwork(2));
    lock = new DatabaseSync(join(folder, '.lock'));
    lock.exec('PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE');
  });
  afterEach(async () => {
    if (lock.isOpen) lock.close();
    await node[Symbol.asyncDispose]();
    await rm(folder, { recursive: true });
  });

  /** Captures the state. `meanwhile`: what happens after the list of files is made, and before they are read. */
  async function capture(meanwhile: () => Promise<void>): Promise<unknown> {
    const state = { folder, stop: 'true', start: 'true' };
    const [fetched] = listDataFolderComponentIfConfigured(buildNodeConfig(node.origin, { state }));
    return fetched?.capture({
      ...createFetchPorts([]),
      withServiceStopped: async (work) => {
        lock.close();
        return { value: await work(), milliseconds: 1 };
      },
      storeChunks: async (pieces) => {
        await meanwhile();
        for (const piece of pieces) for await (const _bytes of piece.bytes());
        return { key: 'state.tar' } as Artifact;
      },
    });
  }

  test('a stopped MultiChain replica is backed up if its files do not change during the copy', async () => {
    expect(await capture(async () => {})).toMatchObject({ artifacts: [{ key: 'state.tar' }] });
  });

  test.each([
    ['has written into its log', () => appendFile(join(folder, 'debug.log'), 'MultiChain version')],
    ['has made a file and removed it', () => writeFile(join(folder, 'pid'), '').then(() => rm(join(folder, 'pid')))],
    ['has renamed a file that was to be read', () => rename(join(folder, 'blocks/blk00000.dat'), join(folder, 'old'))],
  ])(
    'a copy of a stopped MultiChain node’s data folder is discarded if the node %s meanwhile',
    async (_what, meanwhile) => {
      await expect(capture(meanwhile)).rejects.toMatchObject({ name: 'ReplicaWoke' });
    },
  );
});
