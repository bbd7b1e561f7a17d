import { runBestEffort } from '#core/errors.ts';
import { NetworkName } from '#core/names.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { readSoundHistory } from '#ledgers/ethereum/restore/valid-history.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readBackNode } from '#vault/read-back/read-back.ts';
import { behavesLikeAHistory, type Sabotage } from '../../conformance/behaves-like-a-backup-kind.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { CHAIN_NODE, createHistoryFixture } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { readRecovery } from '../../support/kinds/read-recovery.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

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
