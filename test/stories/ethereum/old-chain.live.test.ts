import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { succeeds } from '#io/async/succeeds.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { buildQbftChain } from '../../support/chain/qbft-chain.ts';
import { PROGRAM, waitForResult } from '../../support/cli/fixture.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';
import { createBesuDriver, createBesuNode } from './besu.ts';
import { createNode } from './node.ts';

const { LEDGERHOLD_BESU: binary = '', LEDGERHOLD_BESU_BLOCKS = '100000' } = process.env;
const HISTORY = Number(LEDGERHOLD_BESU_BLOCKS);
/** Besu logs every thousandth block, which is when the test kills it. */
const LAST = HISTORY + 3000;
const RUN = ['restore', 'run', '--fenced', '--verbose', '--done', 'find-survivors'];

/** The node starts many minutes later, so its ports must be below those that the kernel gives to other programs. */
async function findLowPort(from: number): Promise<number> {
  for (let port = from; ; port += 1) {
    const probe = createServer().listen(port, '127.0.0.1');
    const isFree = await succeeds(once(probe, 'listening'));
    probe.close();
    if (isFree) return port;
  }
}

(binary === '' ? test.skip : test).each(['BONSAI', 'FOREST'])(
  'an old QBFT chain comes back on real Besu from stored state in %s, also after a kill (needs LEDGERHOLD_BESU)',
  async (format) => {
    await using folder = await createTempFolder();
    const cwd = folder.path;
    const args = [`--data-storage-format=${format}`];
    const ports = { rpc: await findLowPort(20_000), p2p: await findLowPort(25_000), raft: 0 };
    const node = createNode(
      { ...(await createBesuNode(binary, cwd, 'data')), ports },
      { ...createBesuDriver(binary), args },
    );
    const { genesis, blocks, hashes } = buildQbftChain([node.account], LAST);
    await writeFile(node.genesis, JSON.stringify(genesis));
    await writeFile(join(cwd, 'key.pem'), generateKeys().privateKey, { mode: 0o600 });
    const wrapper = `#!/bin/bash\necho $$ > client.pid\nexec '${binary}' "$@" > >(tee client.log)\n`;
    await writeFile(join(cwd, 'besu'), wrapper, { mode: 0o755 });

    const env = { ...process.env, XDG_STATE_HOME: cwd };
    const start = (argv: readonly string[]) => spawn(process.execPath, [PROGRAM, ...argv, '--json'], { cwd, env });
    const run = async (...argv: string[]) => {
      const began = performance.now();
      const result = await waitForResult(start(argv));
      process.stderr.write(`${result.stderr}${argv.join(' ')}: ${Math.round((performance.now() - began) / 1000)} s\n`);
      return result;
    };
    const configure = (rpc: string) => {
      const restore = { genesis: 'genesis.json', binary: './besu', args, datadir: 'data', storeState: true };
      const addresses = { monitor: { rpc }, validators: [{ name: 'own', rpc }] };
      const nodes = [{ name: 'chain', protocol: 'ethereum', client: 'besu', enabled: true, ...addresses, restore }];
      const config = { network: 'acme', vault: { folder: 'vault' }, encryption: 'none', nodes };
      return writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...config, signing: { keyFile: 'key.pem' } }));
    };
    const backUp = async (last: number) => {
      await using source = await startFakeEthereumNode({ blocks: blocks.slice(0, last + 1) });
      await configure(source.url);
      expect((await run('backup', '--slot', `to-${last}`)).json).toMatchObject({ head: { number: last } });
    };
    /** Resolves to the first block that was imported. */
    const recover = async () => {
      const { json, stderr } = await run(...RUN);
      expect(json).toMatchObject({ step: { id: 'node-files' } });
      await node.installFiles([]);
      expect((await run(...RUN, 'node-files', 'align-nodes', 'restart-validators')).json).toMatchObject({
        step: { id: 'start-node' },
      });
      await node.start();
      expect((await run(...RUN)).json).toMatchObject({ code: 'RECOVERED' });
      expect((await node.readBlock(LAST)).hash).toBe(hashes[LAST]);
      expect(await node.readHeight()).toBeGreaterThan(LAST);
      await node.lose();
      return Number(/import blocks (\d+) to/.exec(stderr)?.[1]);
    };

    await backUp(HISTORY);
    expect((await run('restore', 'test')).json).toMatchObject({ code: 'DRILL_PASSED' });
    await backUp(LAST);
    await configure(node.url);
    try {
      expect(await recover()).toBe(HISTORY + 1);

      const killed = start(RUN);
      const ended = waitForResult(killed).catch(() => undefined);
      const read = (name: string) => readFile(join(cwd, name), 'utf8');
      await pollUntilDefined(
        async () => (await read('client.log')).includes('Import at block') || undefined,
        'the import',
        50,
      );
      killed.kill('SIGKILL');
      process.kill(Number(await read('client.pid')), 'SIGKILL');
      await ended;
      expect(await recover()).toBeGreaterThan(HISTORY + 1);
    } finally {
      await node.stop();
    }
  },
  3_600_000,
);
