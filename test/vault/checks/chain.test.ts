import { expect, test } from '@jest/globals';
import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { readValidHistory } from '#ledgers/ethereum/restore/valid-history.ts';
import { getProtocol } from '#protocols/registry.ts';
import { readChainState } from '#vault/chain/state.ts';
import { readChainBackups } from '#vault/checks/chain.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { buildBranch } from '../../support/chain/toy-network.ts';
import { listTimesUpTo, NETWORK, writeChainRuns } from '../../support/growth/long-histories.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const publicKeys = [keys.publicKey];

async function buildPorts() {
  const vault = new MemoryVault();
  const now = new Date('2026-11-01T00:00:00Z');
  await writeChainRuns({ vault, keys, node: 'one' }, await buildToyChain(buildBranch(3, 1)), listTimesUpTo(now, 3, 6));
  return {
    vault,
    now,
    network: NETWORK,
    lookupProtocol: getProtocol,
    readTrust: () => resolveTrustedKeys(vault, publicKeys),
    verifySnapshots: async () => [],
    inspectSecret: async () => ({}),
    readEvidence: async () => NO_EVIDENCE,
  };
}

test('the status check does not mistake a concurrent chain backup for damage', async () => {
  const ports = await buildPorts();
  const earlier = await readChainState(new MemoryVault(), 'one');
  const backups = await readChainBackups('one', { ...ports, readChainState: async () => earlier });
  expect(backups).toMatchObject({ usable: { id: 'one/3' }, rejections: [] });
});

test('a chain backup with a deleted file counts as restorable only if a restore does not need that file', async () => {
  const ports = await buildPorts();
  const { vault } = ports;
  const harmless: string[] = [];
  for (const [key, bytes] of [...vault.objects].filter(([each]) => each.startsWith('chain/'))) {
    vault.objects.delete(key);
    const { usable } = await readChainBackups('one', ports);
    if (usable?.id === 'one/3') {
      await readValidHistory('one', { vault, publicKeys });
      harmless.push(key);
    }
    vault.objects.set(key, bytes);
  }
  const [oldest = ''] = [...vault.objects.keys()].filter((key) => key.endsWith('.rlp'));
  vault.objects.set(oldest, Uint8Array.of(1));
  expect(await readChainBackups('one', ports)).toMatchObject({ rejections: [{ cause: 'damaged' }] });
  expect(harmless).toEqual([
    'chain/one/runs/2026-10-31T12:00:00Z/1/agreement.json',
    'chain/one/runs/2026-10-31T18:00:00Z/1/agreement.json',
  ]);
});
