import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { runLedgerCommand } from '#features/restore/ledgers/command.ts';
import { SyncStandbyJson } from '#protocols/multichain/fence/json.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { makeNetwork } from '#test/fakes/multichain/network.ts';
import { startNode } from '#test/fakes/multichain/node.ts';
import { loadTestContext } from '#test/support/context.ts';
import { assertMatchesSchema } from '#test/support/json-result.ts';
import { startNodeWithAllKeys } from '#test/support/multichain/multichain.ts';
import '#test/support/no-pauses.ts';

let cwd: string;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-ledger-command-'));
});
afterEach(() => rm(cwd, { recursive: true }));

test('a MultiChain command defaults to the config’s only MultiChain node', async () => {
  const password = 'rpc-password';
  const auth = 'auth: { password: { env: RPC_PASSWORD } }';
  const network = makeNetwork(12);
  await using master = await startNodeWithAllKeys(network, { password });
  await using standby = await startNode({ chain: network.chain, password });
  standby.answer('pause', 'mining');
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: master, protocol: multichain, blockchain: chain-1, rpc: '${master.origin}', ${auth}, standby: { rpc: '${standby.origin}', ${auth} } }
`,
  );
  const ctx = await loadTestContext({ cwd, env: { RPC_PASSWORD: password } });
  const command = getSetLedger('multichain').commands!.find(({ name }) => name === 'sync-standby')!;
  const result = await runLedgerCommand(ctx, { ledger: 'multichain', command, options: {} });
  expect(result).toMatchObject({ code: 'IN_SYNC', data: { node: 'master' } });
  assertMatchesSchema(SyncStandbyJson, result.data);
  await expect(runLedgerCommand(ctx, { ledger: 'splice', command, options: {} })).rejects.toMatchObject({
    name: 'UnknownNode',
  });
});
