import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CreateSecretCommand, GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { getBackupMachineName } from '../../src/core/deployed-names.ts';
import { buildStateMachineArn } from '../../src/core/executions.ts';
import { RunRequest } from '../../src/core/sets/run.ts';
import { makeNetwork } from '../fakes/multichain/network.ts';
import type { MockMultiChainNode } from '../fakes/multichain/node.ts';
import { type ExecutionResult, runStateMachine } from '../support/emulators/deployed-app.ts';
import { COMMON_CONFIG, type DeployedNetwork, deployNetwork } from '../support/emulators/deployed-network.ts';
import { verifyBucketVault } from '../support/emulators/deployed-vault.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION } from '../support/emulators/ministack.ts';
import { removeStacks, runLedgerhold } from '../support/emulators/operator.ts';
import { password, startNodeWithAllKeys } from '../support/multichain.ts';

/** Without secrets of its own, and in another stack than `master`, because only that one is in a private network. */
const SYNCHRONIZER = `
  - name: synchronizer-1
    protocol: canton
    components: { participant: { rds: acme-participant }, mediator: { rds: acme-mediator } }
`;

const run = (slot: string) =>
  RunRequest.parse({
    network: 'acme',
    node: 'master',
    protocol: 'multichain',
    slot,
    reason: 'manual',
    components: [{ component: 'keys', role: 'keys' }],
    pollSeconds: 1,
    maxSpreadSeconds: 3600,
  });

/** `docs/deploy.md`, "Nodes that come back or move", with the commands that stand there. */
describeWithEmulator('ministack', 'a node with keys in a secret', (python) => {
  let node: MockMultiChainNode;
  let network: DeployedNetwork;
  let secrets: SecretsManagerClient;
  let sfn: SFNClient;
  let master = '';

  beforeAll(async () => {
    node = await startNodeWithAllKeys(makeNetwork(3));
    const config = async ({ connection }: Ministack) => {
      [secrets, sfn] = [new SecretsManagerClient(connection), new SFNClient(connection)];
      const { ARN } = await secrets.send(new CreateSecretCommand({ Name: 'master-rpc', SecretString: password }));
      master = `
  - name: master
    protocol: multichain
    blockchain: chain-1
    rpc: ${node.origin}
    auth: { password: { secretsManager: '${ARN}' } }
    vpc: { id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
`;
      return configOf(master);
    };
    network = await deployNetwork(python, { enforced: true, config });
  });
  afterAll(async () => {
    for (const client of [secrets, sfn]) client?.destroy();
    await network?.[Symbol.asyncDispose]();
    await node?.[Symbol.asyncDispose]();
  });

  test('a node keeps its Secrets Manager secret and backups when moved to another stack, or removed and re-added', async () => {
    expect(await backUp(1, '2026-11-24T16:00:00Z')).toEqual({ status: 'SUCCEEDED' });
    const before = await secret();

    await takeUpAndDeploy(SYNCHRONIZER, master);
    expect(await secret()).toEqual(before);
    expect(await backUp(2, '2026-11-24T17:00:00Z')).toEqual({ status: 'SUCCEEDED' });
    const moved = await secret();

    await removeStacks(network.ministack, network.app, ['Ledgerhold-acme-Group2']);
    expect(await secret()).toEqual(moved);

    await takeUpAndDeploy(master, SYNCHRONIZER);
    expect(await secret()).toEqual(moved);
    expect(await backUp(1, '2026-11-24T18:00:00Z')).toEqual({ status: 'SUCCEEDED' });
    expect((await secret()).ARN).toBe(before.ARN);
    expect(await verifyBucketVault(network)).toMatchObject({ status: 0, json: { ok: true, sets: { length: 3 } } });
  }, 1_500_000);

  const configOf = (...nodes: readonly string[]): string => `${COMMON_CONFIG}\nnodes:${nodes.join('')}`;

  async function takeUpAndDeploy(...nodes: readonly string[]): Promise<void> {
    await writeFile(join(network.ministack.home, 'ledgerhold.yaml'), configOf(...nodes));
    expect((await runLedgerhold(network.ministack, 'init', '--retained')).json).toMatchObject({ ok: true });
    await network.app.cdk('deploy', '--all', '--require-approval', 'never');
  }

  const backUp = (group: number, slot: string): Promise<ExecutionResult> =>
    runStateMachine(
      sfn,
      buildStateMachineArn({ account: ACCOUNT, region: REGION }, getBackupMachineName('acme', group)),
      {
        run: run(slot),
      },
    );

  async function secret() {
    const { ARN, VersionId } = await secrets.send(
      new GetSecretValueCommand({ SecretId: 'ledgerhold/acme/master/keys' }),
    );
    return { ARN, VersionId };
  }
});
