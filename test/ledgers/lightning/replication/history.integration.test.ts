import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runBestEffort } from '#core/errors.ts';
import { connectReplica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { readReplicaCopy, testReplica } from '#ledgers/lightning/replication/use-cases/replica-copy.ts';
import { lightning } from '#protocols/lightning/lightning.ts';
import { behavesLikeAHistory } from '#test/conformance/behaves-like-a-backup-kind.ts';
import { startReplica } from '#test/fakes/lightning/replica.ts';
import { changeBytes, moveAway } from '#test/support/kinds/cli-site.ts';
import { readRecovery } from '#test/support/kinds/read-recovery.ts';
import { createNotedNode } from '#test/support/sets/noted-node.ts';
import { toyWrites } from './log/toy-writes.ts';

behavesLikeAHistory('Lightning’s replica', async () => {
  const site = createNotedNode();
  await site.backUp({});
  const root = await mkdtemp(join(tmpdir(), 'ledgerhold-kinds-'));
  const options = {
    folder: join(root, 'replica'),
    key: generatePrivateKey(),
    nodeKey: generatePrivateKey(),
    journalSize: 65_536,
  };
  let server = await startReplica(options);
  const replica = { host: '127.0.0.1', port: server.port, pin: computePublicKeyPin(options.key) };
  const own = { node: 'alice', key: options.nodeKey, lease: 1 };
  await writeSettings(root, { ...own, replica });
  const append = async (writes: readonly Write[]) => {
    const connection = await connectReplica({ ...own, ...replica });
    try {
      for (const write of writes) await connection.append(write);
    } finally {
      await connection.close();
    }
  };
  await append(toyWrites(5));
  const restore = async () => {
    const text = await testReplica({ ...own, ...replica }, undefined, await mkdtemp(join(root, 'test-')), site.signal);
    return Number(/\d+/.exec(text));
  };
  const readCopies = async () => {
    const copy = await readReplicaCopy(root, new Date());
    // As if it ran on another machine.
    return copy ? [copy.text.includes('same machine') ? { ...copy, state: 'elsewhere' as const } : copy] : [];
  };
  const log = join(options.folder, 'alice/1.log');
  return {
    restore,
    readBack: () => runBestEffort(restore),
    readRecovery: () =>
      readRecovery(
        { name: 'toy-1', kind: 'sets', outside: { protocol: 'lightning', acceptLoss: [], readCopies } },
        { ...site, lookupProtocol: () => ({ ...site.lookupProtocol(), outside: lightning.outside ?? {} }) },
      ),
    faults: { 'an earlier write has changed': () => changeBytes(log), 'its log is gone': () => moveAway(log) },
    cutOff: async () => {
      await server.close();
      return async () => void (server = await startReplica({ ...options, port: replica.port }));
    },
    backUpEmptySource: () => runBestEffort(() => append(toyWrites(1))),
    [Symbol.asyncDispose]: () => server.close().then(() => rm(root, { recursive: true })),
  };
});
