import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { getDeploymentIfChainRunsOnAws } from '#config/from-aws.ts';
import type { EthereumNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { Config } from '#config/schema.ts';
import { getChainMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { type FakeStepFunctions, startFakeStepFunctions } from '#test/fakes/aws/step-functions.ts';
import { type ChainCli, startChainCli } from '#test/support/chain/cli.ts';
import { createHistoryRunner } from '#test/support/chain/toy-history.ts';
import { DEPLOYMENT } from '#test/support/cli/on-aws.ts';
import { readTestTime } from '#test/support/clock.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

const MACHINE = buildStateMachineArn(DEPLOYMENT, getChainMachineName('acme', 'consortium'));

describe('backup of a chain that is deployed', () => {
  let fake: FakeStepFunctions;
  let here: ChainCli;
  const before = { ...process.env };
  beforeEach(async () => {
    fake = await startFakeStepFunctions(MACHINE);
    here = await startChainCli(20);
    await here.configure(`aws: { account: '${DEPLOYMENT.account}', region: ${DEPLOYMENT.region} }\n`);
    Object.assign(process.env, {
      AWS_ENDPOINT_URL_SFN: fake.endpoint,
      AWS_ACCESS_KEY_ID: 'key',
      AWS_SECRET_ACCESS_KEY: 'secret',
      AWS_EC2_METADATA_DISABLED: 'true',
    });
  });
  afterEach(async () => {
    process.env = before;
    await here[Symbol.asyncDispose]();
    await fake[Symbol.asyncDispose]();
  });

  test('`backup` of a chain deployed on AWS runs there, and prints the same result as locally', async () => {
    const place = { vault: createFolderVault(join(here.cwd, 'vault')), keys: generateKeys(), network: 'acme' };
    const history = await createHistoryRunner({ ...place, now: readTestTime }, 20);
    fake.onStart = async (execution) => {
      execution.enter('LockRun');
      execution.succeed(await history.run(JSON.parse(execution.input).run.slot));
    };
    const first = await here.cli('backup', '--slot', '2026-11-24T06:00:00Z');
    expect(first.json()).toMatchObject({
      code: 'SEALED',
      node: 'consortium',
      seq: 1,
      left: 0,
      head: { number: 19 },
      execution: expect.stringContaining(':execution:ledgerhold-acme_consortium:consortium-2026-11-24T060000Z-'),
    });
    expect(first.stderr).toContain('LockRun');
    const [started] = fake.executions.values();
    expect(JSON.parse(started?.input ?? '')).toEqual({
      run: {
        network: 'acme',
        node: 'consortium',
        protocol: 'ethereum',
        slot: '2026-11-24T06:00:00Z',
        reason: 'manual',
      },
    });
    const again = await here.cli('backup', '--slot', '2026-11-24T06:00:00Z');
    expect(again.json()).toMatchObject({ code: 'ALREADY_SEALED', seq: 1 });
    expect(here.node.requests).toEqual([]);
  });

  test('a chain backup that fails on AWS is reported with its error name', async () => {
    fake.onStart = (execution) => execution.fail('ConsensusStalled', '{"errorMessage":"bank-a is behind"}');
    expect((await here.cli('backup')).json()).toMatchObject({
      error: { name: 'ConsensusStalled', message: 'bank-a is behind' },
    });
  });
});

test.each([
  ['http://10.0.0.1:8545', DEPLOYMENT],
  [{ secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:rpc-AbCdEf' }, DEPLOYMENT],
  [{ env: 'RPC' }, undefined],
])('a chain is backed up on AWS unless its RPC address comes from an environment variable (%j)', (rpc, expected) => {
  const config = Config.parse({
    network: 'acme',
    vault: { folder: 'v' },
    encryption: 'none',
    signing: { kms: 'k' },
    aws: DEPLOYMENT,
    nodes: [
      {
        name: 'consortium',
        protocol: 'ethereum',
        client: 'geth',
        enabled: true,
        monitor: { rpc: 'http://10.0.0.1:8545' },
        validators: [{ name: 'bank-a', rpc }],
      },
    ],
  });
  const [node] = config.nodes.filter(isChainNode);
  expect(getDeploymentIfChainRunsOnAws(config, node as EthereumNode)).toEqual(expected);
});
