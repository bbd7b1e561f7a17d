import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getCanonicalRecords, readHistory } from '#vault/chain/history.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { backUpChain } from '../support/chain/backup.ts';
import { startClique } from '../support/chain/clique.ts';
import { createTempFolder, describeWithGeth, sendTransactions, waitForBlock } from '../support/chain/geth.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

/** What a chain that may still change its newest blocks is entitled to end a run with: the next run goes on. */
const PASSING = ['ReorganisedMeanwhile', 'ChainBroken', 'NodeUnavailable', 'NodeBehind', 'ConsensusStalled'];

describeWithGeth('1.13.15', 'a real Clique network that works while it is backed up', (binary) => {
  test('frequent backups of a live Clique chain neither skip nor repeat blocks', async () => {
    await using folder = await createTempFolder();
    const vault = createFolderVault(join(folder.path, 'vault'));
    const keys = generateKeys();
    const network = await startClique(binary, folder.path);
    const [node] = network.nodes;
    if (node === undefined) throw new Error('no signer');
    let slot = 0;
    const run = () =>
      backUpChain(network.nodes, {
        vault,
        keys,
        node: 'consortium',
        slot: `run-${++slot}`,
        compression: 'zstd',
        blocksPerFile: 5,
      });
    const backUp = async () => {
      try {
        return (await run()).sealChain?.head;
      } catch (error) {
        if (error instanceof Error && PASSING.includes(error.name)) return undefined;
        throw error;
      }
    };
    try {
      await waitForBlock(node, 3);
      const traffic = sendTransactions(node, 12);
      const heads: (number | undefined)[] = [];
      // On a slow machine its newest blocks change more often.
      const grown = () => new Set(heads.filter((head) => head !== undefined)).size >= 3;
      for (let n = 0; n < 6 || (n < 60 && !grown()); n++) {
        heads.push(await backUp());
        await sleep(1200);
      }
      await traffic;
      expect(grown()).toBe(true);
      const sealed = heads.filter((head) => head !== undefined);
      expect(sealed).toEqual(sealed.toSorted((a, b) => a - b));

      await network.nodes[2]?.stop();
      await expect(run()).rejects.toMatchObject({
        name: 'ConsensusStalled',
        message: expect.stringContaining('signer-2'),
      });
      await network.restart(2);
      let healed: number | undefined;
      for (let n = 0; n < 120 && (healed ?? 0) <= (sealed.at(-1) ?? 0); n++) {
        await sleep(1000);
        healed = await run().then(
          ({ sealChain }) => sealChain?.head,
          // Behind for a while, or not yet of one mind with the others.
          () => undefined,
        );
      }
      expect(healed).toBeGreaterThan(sealed.at(-1) ?? 0);

      const report = await verifyVault({
        vault,
        publicKeys: [keys.publicKey],
        lookupProtocol: getProtocol,
        depth: 'bytes',
      });
      expect(report.status).toBe('proven');
      const records = getCanonicalRecords(await readHistory(vault, 'consortium'));
      expect(records.reduce((sum, { transactions }) => sum + transactions, 0)).toBeGreaterThan(0);
      for (const { evidence } of records) {
        const agreeing = evidence.answers.filter(({ outcome }) => outcome === 'agrees');
        expect(agreeing.map(({ validator }) => validator)).toEqual(['signer-0', 'signer-1', 'signer-2']);
      }
    } finally {
      await network.stop();
    }
  });
});
