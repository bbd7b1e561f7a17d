import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { CheckContext } from '#features/checks/check.ts';
import { replicasCheck } from '#ledgers/lightning/checks/replicas.ts';
import { connectReplica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { startReplica } from '#test/fakes/lightning/replica.ts';

test('doctor fails if the replica of a Lightning node does not answer, or the node runs and is not connected to it', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-replica-check-'));
  const nodeKey = generatePrivateKey();
  const key = generatePrivateKey();
  const findings = () =>
    replicasCheck.run({
      nodes: [{ node: { name: 'shop', protocol: 'lightning', folder } }],
    } as unknown as CheckContext);
  try {
    // Another check says that this node has no replica.
    expect(await findings()).toEqual([]);
    const replica = await startReplica({ folder: join(folder, 'replica'), key, nodeKey });
    const { port } = replica;
    try {
      await writeSettings(folder, {
        node: 'alice',
        key: nodeKey,
        lease: 1,
        replica: { host: '127.0.0.1', port, pin: computePublicKeyPin(key) },
      });
      expect(await findings()).toEqual([]);
      await using lightningd = createServer((socket) => socket.destroy()).listen(join(folder, 'lightning-rpc'));
      await once(lightningd, 'listening');
      expect(await findings()).toMatchObject([
        { level: 'fail', text: expect.stringMatching(/^shop: lightningd runs, and alice is not connected/) },
      ]);
      const plugin = await connectReplica({
        host: '127.0.0.1',
        port,
        pin: computePublicKeyPin(key),
        node: 'alice',
        key: nodeKey,
        lease: 1,
      });
      expect(await findings()).toEqual([]);
      await plugin.close();
    } finally {
      await replica.close();
    }
    expect(await findings()).toMatchObject([
      { level: 'fail', text: expect.stringMatching(/^shop: the replica at .* alice waits for it$/) },
    ]);
  } finally {
    await rm(folder, { recursive: true });
  }
});
