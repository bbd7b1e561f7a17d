import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  CreateSecretCommand,
  DeleteSecretCommand,
  GetSecretValueCommand,
  SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager';
import { expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { resumeClique, startClique } from '../support/chain/clique.ts';
import { describeWithGeth, type GethNode, waitForBlock } from '../support/chain/geth.ts';
import { ACCOUNTS_SHIM, deployOperator } from '../support/emulators/consortium.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, startMinistack } from '../support/emulators/ministack.ts';

// MiniStack answers every call to AWS and enforces IAM. The nodes are real geth.

const SIGNERS = ['one', 'two', 'three'];

const readHash = async (node: GethNode, number: number): Promise<string> =>
  Object(await node.ask('eth_getBlockByNumber', `0x${number.toString(16)}`, false)).hash;

async function tellStory(python: string, geth: string): Promise<void> {
  await using stops = new AsyncDisposableStack();
  const aws = stops.adopt(await startMinistack(python, { enforced: true, shim: ACCOUNTS_SHIM }), (each) => each.stop());
  const inHome = (...path: string[]) => join(aws.home, ...path);
  const secrets = new SecretsManagerClient(aws.connection);
  const { identity, recipient } = await generateAgeIdentity();
  await writeFile(inHome('identity.txt'), identity, { mode: 0o600 });

  await mkdir(inHome('network'));
  const network = stops.adopt(await startClique(geth, inHome('network')), (each) => each.stop());
  const first = network.nodes[0] as GethNode;
  const keySecrets: string[] = [];
  for (const name of SIGNERS) {
    const SecretString = await readFile(inHome('network', name, 'signer.key'), 'utf8');
    keySecrets.push((await secrets.send(new CreateSecretCommand({ Name: `signers/${name}`, SecretString }))).ARN ?? '');
  }

  const chain = { name: 'chain', protocol: 'ethereum', client: 'geth', genesis: network.genesis };
  const settings = { confirmations: 3, restore: { keySecrets } };
  const operator = await deployOperator(aws, ACCOUNT, {
    recipients: [recipient],
    members: [{ id: 'bank-a', account: '222222222222' }],
    nodes: [{ ...chain, monitor: first.url, validators: { one: first.url }, settings }],
  });
  const run = async (...args: string[]) => {
    const { status, stdout, stderr, json } = await operator.run(...args);
    expect({ status, stdout }).toEqual({ status: 0, stdout });
    return { ...Object(json), stderr };
  };

  await waitForBlock(first, 6);
  // Clique's headers list no signers, so the keys are stored with a warning.
  expect((await run('backup')).stderr).toContain('is backed up, but no validator is known');
  const hashOfThird = await readHash(first, 3);

  await network.stop();
  await rm(inHome('network'), { recursive: true });
  for (const SecretId of keySecrets)
    await secrets.send(new DeleteSecretCommand({ SecretId, ForceDeleteWithoutRecovery: true }));

  await run('restore', 'plan', '--binary', geth, '--out', 'plan.json');
  await run('restore', 'apply', 'plan.json', '--to', 'imported', '--fenced');
  for (const name of SIGNERS) await cp(inHome('imported'), inHome(name), { recursive: true });

  const restoreKey = (name: string, ...to: string[]) =>
    run('restore', 'key', `signers/${name}`, '--identity', 'identity.txt', ...to);
  for (const name of ['one', 'two']) await restoreKey(name, '--to', `${name}/signer.key`);
  const { to: SecretId } = await restoreKey('three', '--to-secret', 'restored/three');
  const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId }));
  await writeFile(inHome('three/signer.key'), SecretString);
  const again = await operator.run(
    'restore',
    'key',
    'signers/one',
    '--identity',
    'identity.txt',
    '--to-secret',
    'restored/three',
  );
  expect(again.json).toMatchObject({ error: { name: 'SecretExists' } });

  const [restored] = (await resumeClique(
    geth,
    SIGNERS.map((name) => inHome(name)),
    stops,
  )) as [GethNode];
  // One signer of three cannot seal two blocks in a row.
  await waitForBlock(restored, Number(await restored.ask('eth_blockNumber')) + 4);
  expect(await readHash(restored, 3)).toBe(hashOfThird);
}

describeWithEmulator('ministack', 'validators’ keys in Secrets Manager', (python) =>
  describeWithGeth('1.13.15', 'with a Clique chain', (geth) => {
    test('a network whose keys and nodes are all lost makes blocks again from the vault', () =>
      tellStory(python, geth));
  }),
);
