import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { prepareServe } from '#features/serve/ports.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { CountingVault } from '#test/fakes/counting-vault.ts';
import { loadTestContext } from '#test/support/context.ts';
import { startBucketServer } from './bucket-server.ts';
import type { Traffic } from './served-days.ts';
import { buildChainHistory, describeChainNode, getLastSlot, writeConfig } from './sites.ts';

/** The checks of `serve` on a bucket with a chain that has had four runs a day. */
export async function startServedChain(days: number) {
  const s3 = await startBucketServer();
  const vault = new CountingVault();
  s3.buckets.set('vault', vault);
  let time = getLastSlot(6).getTime();
  const { blocks } = await buildChainHistory(vault, 4 * days, new Date(time));
  const node = await startFakeEthereumNode({ blocks, finalized: 4 * days });
  const credentials = { accessKeyId: { env: 'KEY' }, secretAccessKey: { env: 'KEY' } };
  const cwd = writeConfig(mkdtempSync(join(tmpdir(), 'ledgerhold-days-')), {
    vault: { s3: { bucket: 'vault', region: 'us-east-1', endpoint: s3.endpoint, pathStyle: true, credentials } },
    nodes: [describeChainNode(node.url)],
  });
  const clock = { now: () => new Date(time) };
  const { ports } = await prepareServe(
    await loadTestContext({ cwd, clock, env: { KEY: 'bench', STATE_DIRECTORY: cwd } }),
  );
  const check = (minutesLater = 5) => {
    time += minutesLater * 60_000;
    return ports.assess();
  };
  await check();
  return {
    vault,
    check,
    /** The mean of the next checks. */
    async measureIdle(times: number): Promise<Traffic> {
      const { requests, bytes } = s3.counter;
      for (let n = 0; n < times; n += 1) await check();
      return { requests: (s3.counter.requests - requests) / times, bytes: (s3.counter.bytes - bytes) / times };
    },
    async [Symbol.asyncDispose]() {
      s3.stop();
      await node[Symbol.asyncDispose]();
      rmSync(cwd, { recursive: true, force: true });
    },
  };
}
