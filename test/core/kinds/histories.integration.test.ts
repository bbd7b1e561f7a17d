import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runBestEffort } from '#core/errors.ts';
import { NetworkName } from '#core/names.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { readSoundHistory } from '#ledgers/ethereum/restore/valid-history.ts';
import { connectReplica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { readReplicaCopy, testReplica } from '#ledgers/lightning/replication/use-cases/replica-copy.ts';
import { lightning } from '#protocols/lightning/lightning.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readBackNode } from '#vault/read-back/read-back.ts';
import { behavesLikeAHistory, type Sabotage } from '../../conformance/behaves-like-a-backup-kind.ts';
import { startReplica } from '../../fakes/lightning/replica.ts';
import { toyWrites } from '../../ledgers/lightning/replication/log/toy-writes.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { CHAIN_NODE, createHistoryFixture } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { changeBytes, moveAway } from '../../support/kinds/cli-site.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

type Site = ReturnType<typeof createNotedNode>;

const readRecovery = (node: CheckedNode, site: Site) =>
  createInspector([node], { ...site, now: site.clock.now(), inspectSecret: async () => ({}) }).readRecovery(node);

behavesLikeAHistory('a chain', async () => {
  const { vault, keys, node, run } = await createHistoryFixture(4);
  await run('one');
  node.chain = await extendChain(node.chain, 4, buildBranch(3, 1));
  await run('two');
  const publicKeys = [keys.publicKey];
  const trust = await resolveTrustedKeys(vault, publicKeys);
  const site = {
    ...createNotedNode(),
    vault,
    publicKeys,
    trust,
    signer: keys.signer,
    network: NetworkName.parse('acme'),
    readTrust: async () => trust,
  };
  const files = [...vault.objects].filter(([key]) => /\.rlp(\.gz|\.zst)?$/.test(key));
  const spoil =
    (at: number, change: (key: string, bytes: Uint8Array) => unknown): Sabotage =>
    async () => {
      const [key = '', bytes = new Uint8Array()] = files.at(at) ?? [];
      change(key, bytes);
      return async () => vault.objects.set(key, bytes);
    };
  const reverse = (key: string, bytes: Uint8Array) => vault.objects.set(key, bytes.toReversed());
  return {
    readBack: () => {
      site.wait(30);
      return readBackNode(site, { node: CHAIN_NODE, kind: 'chain', bytesPerDay: 1e6 });
    },
    readRecovery: () => readRecovery({ name: CHAIN_NODE, kind: 'chain' }, site),
    restore: async () => (await readSoundHistory(CHAIN_NODE, site, site.clock.now())).records.at(-1)?.end.number ?? 0,
    faults: {
      'the newest file has changed': spoil(-1, reverse),
      'the file that it builds on has changed': spoil(0, reverse),
      'that file is gone': spoil(0, (key) => vault.objects.delete(key)),
    },
    cutOff: async () => {
      const read = vault.read.bind(vault);
      vault.read = (key, range) => {
        if (!files.some(([file]) => file === key)) return read(key, range);
        throw new VaultUnavailable('no answer', 'Wait.');
      };
      return async () => Object.assign(vault, { read });
    },
    backUpEmptySource: async () => {
      node.chain = await buildToyChain(buildBranch(1, 1));
      await runBestEffort(() => run('empty'));
    },
    [Symbol.asyncDispose]: async () => {},
  };
});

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
