import { randomBytes } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { ECSClient } from '@aws-sdk/client-ecs';
import { GetSecretValueCommand } from '@aws-sdk/client-secrets-manager';
import { describe, expect, test } from '@jest/globals';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { promoteSecretVersion } from '#aws/sets/secrets-store.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { Config } from '#config/schema.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { type CaptureSource, CaptureSources } from '#core/aws/capture-sources.ts';
import type { Encryption } from '#core/ports.ts';
import { PLACEHOLDER } from '#core/sets/identities-secret.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { createBackupSteps } from '#features/backup/runtime/backup.ts';
import { createLocalWorkflowRuntime, defineLocalStep } from '#features/backup/runtime/runtime.ts';
import { promoteIdentities } from '#lambdas/promote-identities/contract.ts';
import { run as runPromote } from '#lambdas/promote-identities/run.ts';
import { createCaptureSourceByKind } from '#lambdas/start-capture/sources.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { createFakeSecretsManager } from '#test/fakes/aws/secrets-manager.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { makeNetwork } from '#test/fakes/multichain/network.ts';
import type { MockMultiChainNode } from '#test/fakes/multichain/node.ts';
import { captureRejection, dumpError } from '#test/support/errors.ts';
import { password, startNodeWithAllKeys } from '#test/support/multichain/multichain.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { loadBuiltWorkflow } from '#test/support/workflows.ts';
import { getReceiptKey } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';

const ARN = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:master-rpc-AbCdEf';
const SECRET = 'ledgerhold/acme/master/keys';
const vpc = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };

/** Hides what is stored, so that a search of the vault finds no key by its own bytes. */
const encryption: Encryption = {
  encoding: 'kms-envelope-v1',
  filter: () =>
    async function* (bytes) {
      for await (const part of bytes) yield part.map((byte) => ~byte);
    },
};

/** The real steps of a stack for this node, over a vault and a Secrets Manager in memory. */
function deployed(
  node: MockMultiChainNode,
  spoil: (source: CaptureSource | undefined) => CaptureSource | undefined = (s) => s,
) {
  const config = Config.parse({
    network: 'acme',
    vault: { folder: 'v' },
    encryption: 'none',
    signing: { kms: 'k' },
    aws: { account: '111111111111', region: 'eu-central-1' },
    nodes: [
      {
        name: 'master',
        protocol: 'multichain',
        blockchain: 'chain-1',
        rpc: node.origin,
        vpc,
        auth: { password: { secretsManager: ARN } },
      },
    ],
  });
  // As the Lambda reads them from its environment.
  const sources = CaptureSources.parse(JSON.parse(JSON.stringify(getCaptureSources(config))));
  const vault = new MemoryVault();
  const secrets = createFakeSecretsManager();
  secrets.add(SECRET, PLACEHOLDER);
  secrets.mock.on(GetSecretValueCommand, { SecretId: ARN }).resolves({ SecretString: password });
  const clock = { now: () => new Date('2026-11-21T08:00:00Z') };
  const reach = {
    vault,
    encryption,
    clock,
    secrets: secrets.client,
    rds: createRdsClient('eu-central-1'),
    ecs: new ECSClient({ region: 'eu-central-1' }),
    place: undefined,
  };
  const captures = createCaptureDispatcher({
    trackers: {},
    findSource: (name, component) => createCaptureSourceByKind(spoil(sources[name]?.[component]), reach),
  });
  const { signer } = generateKeys();
  const ports = { vault, clock, signer, isHolderGone: () => false, lookupProtocol: getProtocol };
  const promotePorts = {
    vault,
    promote: (version: Parameters<typeof promoteSecretVersion>[1]) => promoteSecretVersion(secrets.client, version),
  };
  const steps = {
    ...createBackupSteps({ ...ports, captures: { ...captures, stop: async () => {} } }),
    promoteIdentities: defineLocalStep(promoteIdentities, (input) => runPromote(input, promotePorts)),
  };
  const seen: unknown[] = [];
  const backup = async () => {
    const run = { ...getBackupNodes(config)[0]?.run, slot: 's1', reason: 'manual', pollSeconds: 0 };
    const machine = createLocalWorkflowRuntime({
      definition: loadBuiltWorkflow('backup'),
      steps,
      onEvent: (event) => void seen.push(event),
    });
    return (await machine.run({ run }, { executionId: 's1' })) as Record<string, unknown>;
  };
  const receipt = async () =>
    (await readDocument(vault, getReceiptKey({ node: 'master', slot: 's1', fence: 1 }, 'keys', 'end'), EndReceipt))
      ?.value;
  const current = () => secrets.valueOf(SECRET, secrets.holderOf(SECRET, 'AWSCURRENT'));
  return { vault, seen, backup, receipt, current };
}

describe('the keys of a MultiChain node in a stack', () => {
  test('a backup on AWS stores a MultiChain node’s keys in the vault and in Secrets Manager', async () => {
    const { chain, keys } = makeNetwork(20);
    await using node = await startNodeWithAllKeys({ chain, keys });
    const { vault, seen, backup, receipt, current } = deployed(node);
    const state = await backup();
    expect(state).toMatchObject({ sealManifest: { verdict: 'proven' }, promoteIdentities: { promoted: [SECRET] } });
    expect(await receipt()).toMatchObject({ notes: { keys: '20', 'secret.name': SECRET, 'secret.form': 'gzip' } });
    const { gzip } = current() as { gzip: string };
    const document = JSON.parse(gunzipSync(Buffer.from(gzip, 'base64')).toString());
    expect(document.keys.map(({ key }: { key: string }) => key)).toEqual(keys.map(({ text }) => text));

    const stored = [...vault.objects.values()].map((bytes) => Buffer.from(bytes).toString('latin1'));
    const everything = JSON.stringify([state, seen]) + stored.join('\n');
    for (const { text } of keys) expect(everything).not.toContain(text);
    expect(everything).not.toContain(password);
  });

  test('MultiChain keys too large for a secret are stored in the vault, and the secret points there', async () => {
    const network = makeNetwork(20);
    await using node = await startNodeWithAllKeys(network);
    for (const key of network.keys) node.put({ address: key.address, key, label: randomBytes(3000).toString('hex') });
    const { backup, receipt, current } = deployed(node);
    await backup();
    const { artifacts = [], notes } = (await receipt()) ?? {};
    expect(notes).toMatchObject({ keys: '20', 'secret.form': 'pointer' });
    expect(current()).toMatchObject({ vault: { key: artifacts[0]?.key } });
  });

  test('a MultiChain node’s keys are fetched without TLS only inside a private network', async () => {
    await using node = await startNodeWithAllKeys(makeNetwork(1));
    const withoutPlace = (source: CaptureSource | undefined) => {
      if (source === undefined || !('fetched' in source)) return source;
      const { private: _, ...fetched } = source.fetched;
      return { fetched };
    };
    expect(await captureRejection(deployed(node, withoutPlace).backup())).toMatchObject({ name: 'OriginNotAllowed' });
    expect(node.calls.size).toBe(0);
  });

  test('a backup on AWS fails if the MultiChain node refuses to export its keys, and leaks no password', async () => {
    await using node = await startNodeWithAllKeys(makeNetwork(1), { fixed: { dumpprivkey: 5 } });
    const error = await captureRejection(deployed(node).backup());
    expect(error).toMatchObject({ name: 'NotMultiChain' });
    expect(dumpError(error)).not.toContain(password);
  });
});
