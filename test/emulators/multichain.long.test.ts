import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import {
  CreateSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { getBackupMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import { RunRequest } from '#core/sets/run.ts';
import { makeNetwork } from '../fakes/multichain/network.ts';
import { type MockMultiChainNode, startNode } from '../fakes/multichain/node.ts';
import { PROGRAM, type ProgramResult, waitForResult } from '../support/cli/fixture.ts';
import { runStateMachine } from '../support/emulators/deployed-app.ts';
import { COMMON_CONFIG, type DeployedNetwork, deployNetwork } from '../support/emulators/deployed-network.ts';
import { verifyBucketVault } from '../support/emulators/deployed-vault.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION } from '../support/emulators/ministack.ts';
import { removeStacks, runLedgerhold } from '../support/emulators/operator.ts';
import { password, startNodeWithAllKeys } from '../support/multichain/multichain.ts';
import { testInLongRun } from '../support/seeds.ts';

const chain = makeNetwork(60);

/** A node in a private network, with the password of its JSON-RPC at `secret`. */
const nodeAt = (rpc: string, secret: string) => `
  - name: master
    protocol: multichain
    blockchain: chain-1
    rpc: ${rpc}
    auth: { password: { secretsManager: '${secret}' } }
    vpc: { id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
`;

/** Without secrets of its own, and in another stack than `master`, because only that one is in a private network. */
const SYNCHRONIZER = `
  - name: synchronizer-1
    protocol: canton
    components: { participant: { rds: acme-participant }, mediator: { rds: acme-mediator } }
    probe: false
`;

const configOf = (...nodes: readonly string[]): string => `${COMMON_CONFIG}\nnodes:${nodes.join('')}`;

const runAt = (slot: string) =>
  RunRequest.parse({
    network: 'acme',
    node: 'master',
    protocol: 'multichain',
    slot,
    reason: 'schedule',
    components: [{ component: 'keys', role: 'keys' }],
    pollSeconds: 1,
    maxSpreadSeconds: 3600,
  });

describeWithEmulator('ministack', 'a MultiChain backup, on an emulator that enforces IAM', (python) => {
  let master: MockMultiChainNode;
  let network: DeployedNetwork;
  let secrets: SecretsManagerClient;
  let secret = '';

  beforeAll(async () => {
    master = await startNodeWithAllKeys(chain);
    const config = async ({ connection }: Ministack) => {
      secrets = new SecretsManagerClient(connection);
      const made = await secrets.send(new CreateSecretCommand({ Name: 'master-rpc', SecretString: password }));
      secret = made.ARN ?? '';
      return configOf(nodeAt(master.origin, secret));
    };
    network = await deployNetwork(python, { enforced: true, config });
  });
  afterAll(async () => {
    secrets?.destroy();
    await network?.[Symbol.asyncDispose]();
    await master?.[Symbol.asyncDispose]();
  });

  test('a backup on AWS stores a MultiChain node’s keys in the vault and in Secrets Manager', async () => {
    expect(await network.run({ run: runAt('2026-11-24T16:00:00Z') })).toEqual({ status: 'SUCCEEDED' });
    expect(await verifyBucketVault(network)).toMatchObject({ status: 0, json: { ok: true } });
    const kept = await secrets.send(new GetSecretValueCommand({ SecretId: 'ledgerhold/acme/master/keys' }));
    const { gzip } = JSON.parse(kept.SecretString ?? '{}') as { gzip: string };
    const { keys } = JSON.parse(gunzipSync(Buffer.from(gzip, 'base64')).toString()) as { keys: { key: string }[] };
    expect(keys.map(({ key }) => key)).toEqual(chain.keys.map(({ text }) => text));
  });

  test('a wrong MultiChain password fails the backup with a named error, and the next one succeeds', async () => {
    const tell = (SecretString: string) => secrets.send(new PutSecretValueCommand({ SecretId: secret, SecretString }));
    await tell('wrong');
    const ended = await network.run({ run: runAt('2026-11-24T17:00:00Z') });
    expect(ended).toMatchObject({ status: 'FAILED', error: 'RpcRefused' });
    await tell(password);
    expect(await network.run({ run: runAt('2026-11-24T17:00:00Z') })).toEqual({ status: 'SUCCEEDED' });
  });

  /** `docs/stack-changes.md`, "If a node moves to another stack". The gate has lib/stacks/retained.slow.test.ts. */
  testInLongRun(
    'a node keeps its Secrets Manager secret and backups when moved to another stack, or removed and re-added',
    async () => {
      const node = nodeAt(master.origin, secret);
      const before = await describeKeysSecret();

      await takeUpAndDeploy(SYNCHRONIZER, node);
      expect(await describeKeysSecret()).toEqual(before);
      expect(await backUpInGroup(2, '2026-11-24T18:00:00Z')).toEqual({ status: 'SUCCEEDED' });
      const moved = await describeKeysSecret();

      await removeStacks(network.ministack, network.app, ['Ledgerhold-acme-Group2']);
      expect(await describeKeysSecret()).toEqual(moved);

      await takeUpAndDeploy(node, SYNCHRONIZER);
      expect(await describeKeysSecret()).toEqual(moved);
      expect(await backUpInGroup(1, '2026-11-24T19:00:00Z')).toEqual({ status: 'SUCCEEDED' });
      expect((await describeKeysSecret()).ARN).toBe(before.ARN);
      expect(await verifyBucketVault(network)).toMatchObject({ status: 0, json: { ok: true, sets: { length: 4 } } });
    },
    1_500_000,
  );

  async function takeUpAndDeploy(...nodes: readonly string[]): Promise<void> {
    await writeFile(join(network.ministack.home, 'ledgerhold.yaml'), configOf(...nodes));
    expect((await runLedgerhold(network.ministack, 'init', '--retained')).json).toMatchObject({ ok: true });
    await network.app.cdk('deploy', '--all', '--require-approval', 'never');
  }

  function backUpInGroup(group: number, slot: string) {
    const machine = buildStateMachineArn({ account: ACCOUNT, region: REGION }, getBackupMachineName('acme', group));
    const sfn = new SFNClient(network.ministack.connection);
    return runStateMachine(sfn, machine, { run: { ...runAt(slot), reason: 'manual' } }).finally(() => sfn.destroy());
  }

  async function describeKeysSecret() {
    const { ARN, VersionId } = await secrets.send(
      new GetSecretValueCommand({ SecretId: 'ledgerhold/acme/master/keys' }),
    );
    return { ARN, VersionId };
  }

  test('a stopped MultiChain node is restored from S3 onto a new node', async () => {
    const balances = master.answer('getmultibalances');
    await master[Symbol.asyncDispose]();
    await using fresh = await startNode({ chain: chain.chain, password });
    const { home, env } = network.ministack;
    const config = `network: acme
vault: { s3: { bucket: ${network.bucket}, prefix: acme, endpoint: '${env['AWS_ENDPOINT_URL']}', pathStyle: true } }
encryption: none
signing: { kms: '${await network.app.output('SigningKey')}' }
nodes:${nodeAt(fresh.origin, secret)}`;
    await writeFile(join(home, 'restore.yaml'), config);
    const run = (...args: string[]): Promise<ProgramResult> =>
      waitForResult(
        spawn(process.execPath, [PROGRAM, ...args, '--config', 'restore.yaml', '--json'], {
          cwd: home,
          env: { ...env },
        }),
      );
    expect(await run('restore', 'plan', '--out', 'plan.json')).toMatchObject({ json: { code: 'PLANNED' } });
    const identity = ['--identity', 'kms'];
    expect(await run('verify', '--deep', ...identity)).toMatchObject({ json: { code: 'PROVEN_DEEP' } });
    expect(await run('restore', 'apply', 'plan.json', '--fenced', ...identity)).toMatchObject({
      json: { code: 'RESTORED', components: [{ result: { keys: '60 imported, 0 already there' } }] },
    });
    expect(fresh.answer('getmultibalances')).toEqual(balances);
  });
});
