import { once } from 'node:events';
import { mkdir, readFile, rm, symlink } from 'node:fs/promises';
import { get } from 'node:https';
import { join } from 'node:path';
import {
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  UpdateTerminationProtectionCommand,
  waitUntilStackCreateComplete,
  waitUntilStackDeleteComplete,
} from '@aws-sdk/client-cloudformation';
import { IAMClient } from '@aws-sdk/client-iam';
import {
  DeleteBucketPolicyCommand,
  GetBucketPolicyCommand,
  PutBucketPolicyCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createS3Vault } from '#aws/s3/vault.ts';
import {
  getDeliveryDispatchMachineName,
  getDrillTaskMachineName,
  getMemberDeliveryMachineName,
} from '#core/aws/deployed-names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { type EthereumNode, startFakeEthereumNode } from '../fakes/chain/ethereum-node.ts';
import { startClique } from '../support/chain/clique.ts';
import { describeWithGeth, type GethNode, runGeth, waitForBlock } from '../support/chain/geth.ts';
import {
  ACCOUNTS_SHIM,
  assumeNewRole,
  deployOperator,
  joinWithCurl,
  type Operator,
} from '../support/emulators/consortium.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { runLedgerhold } from '../support/emulators/operator.ts';
import { withholdGrant } from '../support/emulators/withhold-grant.ts';

// One story, in order. MiniStack answers every call to AWS and enforces IAM. These parts are fakes:
// - the chain's JSON-RPC, which serves blocks that real geth has sealed; restores use real geth;
// - Docker and `ecs:RunTask`: no image is built, and the task runs as a process with its own role;
// - what `accounts-shim.py` adds for calls between accounts.
// No alarm is evaluated.

const ACCOUNTS = { 'bank-a': '222222222222', 'bank-b': '333333333333' };
type Bank = keyof typeof ACCOUNTS;
const BANKS = Object.keys(ACCOUNTS) as Bank[];
const LAST_BLOCK = 6;
const getBucket = (id: Bank) => `ledgerhold-acme-${id}-${ACCOUNTS[id]}-${REGION}-an`;
const getCopy = (id: Bank) => `s3://${getBucket(id)}/ledgerhold/acme/${id}/`;
const connectS3 = (connection: Ministack['connection']) => new S3Client({ ...connection, forcePathStyle: true });

async function sealBlocks(geth: string, folder: string): Promise<Buffer[]> {
  await mkdir(folder);
  const clique = await startClique(geth, folder);
  try {
    const node = clique.nodes[0] as GethNode;
    // The newest blocks of Clique may still be replaced.
    await waitForBlock(node, LAST_BLOCK + 3);
    const asked = Array.from({ length: LAST_BLOCK + 1 }, (_, n) => node.ask('debug_getRawBlock', `0x${n}`));
    return (await Promise.all(asked)).map((hex) => Buffer.from(String(hex).slice(2), 'hex'));
  } finally {
    await clique.stop();
  }
}

function tellStory(python: string, geth: string): void {
  let aws: Ministack;
  let blocks: Buffer[];
  let node: EthereumNode;
  let operator: Operator;
  const banks = {} as Record<Bank, Ministack>;

  const inHome = (path: string) => join(aws.home, path);
  const getChain = (more: object) => ({
    name: 'chain',
    protocol: 'ethereum',
    client: 'geth',
    monitor: node.url,
    validators: { 'bank-a': node.url },
    ...more,
  });
  const listKeys = ({ connection }: Ministack, bucket: string, prefix: string) =>
    Array.fromAsync(createS3Vault({ client: connectS3(connection), bucket, prefix }).list(''), ({ key }) => key);
  const countManifests = async (id: Bank) =>
    (await listKeys(banks[id], getBucket(id), `ledgerhold/acme/${id}/chain/chain/manifests`)).filter((key) =>
      key.endsWith('.json'),
    ).length;
  const readMember = async (id: Bank) => (await operator.call(banks[id], 'GET', `/members/${id}`)).json;
  const expectSuccess = async (running: ReturnType<Operator['run']>) => {
    const { status, stdout, json } = await running;
    expect({ status, stdout }).toEqual({ status: 0, stdout });
    return json;
  };
  const verify = (id: Bank, ...keys: string[]) =>
    expectSuccess(
      runLedgerhold(
        banks[id],
        'verify',
        '--all',
        '--vault',
        getCopy(id),
        '--remember',
        `${id}.json`,
        '--public-key',
        ...keys,
      ),
    );
  const backUp = async (head: number) => {
    node.setHead(head);
    await expectSuccess(operator.run('backup'));
    await operator.waitForDeliveries();
  };

  beforeAll(async () => {
    aws = await startMinistack(python, { enforced: true, shim: ACCOUNTS_SHIM });
    blocks = await sealBlocks(geth, inHome('network'));
    node = await startFakeEthereumNode({ blocks });
    operator = await deployOperator(aws, ACCOUNT, {
      nodes: [getChain({ genesis: inHome('network/genesis.json'), clientImage: 'ethereum/client-go:v1.13.15' })],
      members: BANKS.map((id) => ({ id, account: ACCOUNTS[id] })),
      testRestoreInFargate: {},
    });
    await rm(inHome('network'), { recursive: true });
    for (const id of BANKS) banks[id] = await assumeNewRole(aws, ACCOUNTS[id], 'admin');
    await backUp(2);
  });
  afterAll(async () => {
    await aws?.stop();
    await node?.[Symbol.asyncDispose]();
  });

  test('an invited member deploys the file in its own account, and verifies the earlier backups by the fingerprint', async () => {
    const { invitation, fingerprint, copy } = await expectSuccess(operator.run('members', 'invite', 'bank-b'));
    const deliver = async () => {
      await operator.execute(getDeliveryDispatchMachineName('acme'), {});
      await operator.waitForDeliveries();
    };
    await deliver();
    expect(await readMember('bank-b')).toMatchObject({ state: 'invited', fault: { name: 'NO_SUCH_BUCKET' } });

    const client = new CloudFormationClient(banks['bank-b'].connection);
    const stack = { StackName: 'ledgerhold-member' };
    await client.send(new CreateStackCommand({ ...stack, TemplateBody: String(invitation) }));
    await waitUntilStackCreateComplete({ client, maxWaitTime: 600, minDelay: 1, maxDelay: 2 }, stack);
    await deliver();
    expect(await readMember('bank-b')).toMatchObject({ state: 'active', check: { faults: [] } });
    expect(await countManifests('bank-b')).toBe(1);
    expect(copy).toBe(`${getCopy('bank-b')}?region=${REGION}`);
    await verify('bank-b', String(fingerprint));
  });

  test('a member joins with the manual’s curl commands, and gets the earlier backups and nothing private', async () => {
    await joinWithCurl(banks['bank-a'], 'bank-a', operator.api);
    await operator.waitForDeliveries();
    expect(await readMember('bank-a')).toMatchObject({ state: 'active', check: { faults: [] } });
    expect(await countManifests('bank-a')).toBe(1);
    const held = await listKeys(banks['bank-a'], getBucket('bank-a'), 'ledgerhold/acme/bank-a');
    expect([...new Set(held.map((key) => key.split('/')[0]))]).toEqual(['canary', 'chain', 'format.json', 'keys']);
  });

  test('a member reaches neither another member, nor the chain’s settings, nor the vault', async () => {
    const bank = banks['bank-a'];
    for (const path of ['/members/bank-b', '/nodes/chain/backup'])
      expect(await operator.call(bank, 'GET', path)).toMatchObject({ status: 403 });
    for (const bucket of [operator.bucket, getBucket('bank-b')])
      await expect(listKeys(bank, bucket, 'acme')).rejects.toThrow(/AccessDenied/);
  });

  test('only those of the operator whom IAM allows it change the schedule and download files', async () => {
    const assume = (path: string) => assumeNewRole(aws, ACCOUNT, path, `arn:aws:execute-api:*:*:*/v1/*/${path}/*`);
    const allowed = await assume('nodes');
    const other = await assume('members');
    const change = (who: Ministack) => operator.call(who, 'PATCH', '/nodes/chain/backup', { timesADay: 2 });
    expect(await change(other)).toMatchObject({ status: 403 });
    expect(await change(allowed)).toMatchObject({ status: 200, json: { timesADay: 2, version: 1 } });
    const [file] = (await operator.call(allowed, 'GET', '/nodes/chain/history')).json.manifests[0].files;
    const { json } = await operator.call(
      allowed,
      'GET',
      `/nodes/chain/history/download?seq=1&key=${encodeURIComponent(file.key)}`,
    );
    const [answer] = await once(get(json.url, { agent: aws.connection.requestHandler.httpsAgent }), 'response');
    expect(sha256(Buffer.concat(await Array.fromAsync(answer)))).toBe(file.sha256);
  });

  test('a member that breaks its bucket is suspended alone, and catches up once it has mended it', async () => {
    const s3 = connectS3(banks['bank-b'].connection);
    const Bucket = getBucket('bank-b');
    const { Policy } = await s3.send(new GetBucketPolicyCommand({ Bucket }));
    await s3.send(new DeleteBucketPolicyCommand({ Bucket }));
    await backUp(3);
    expect(await readMember('bank-b')).toMatchObject({ state: 'suspended' });
    expect(await Promise.all(BANKS.map(countManifests))).toEqual([2, 1]);
    await s3.send(new PutBucketPolicyCommand({ Bucket, Policy }));
    const again = { bucket: Bucket, region: REGION, again: true };
    expect(await operator.call(banks['bank-b'], 'PUT', '/members/bank-b/destination', again)).toMatchObject({
      json: { by: expect.stringContaining(`${ACCOUNTS['bank-b']}:assumed-role/admin`) },
    });
    await operator.waitForDeliveries();
    expect(await readMember('bank-b')).toMatchObject({ state: 'active' });
    expect(await countManifests('bank-b')).toBe(2);
  });

  test('a permission that the operator lacks fails the delivery by name, and suspends no member', async () => {
    const iam = new IAMClient(aws.connection);
    const grantStart = await withholdGrant(iam, 'StartDeliv', 'states:StartExecution');
    await backUp(4);
    const deliver = () => operator.execute(getDeliveryDispatchMachineName('acme'), {});
    expect(await deliver()).toMatchObject({ error: 'StepFunctionsRefused' });
    await grantStart();
    for (const [action, error] of Object.entries({
      's3:PutObject': 'VaultUnavailable',
      'kms:Sign': 'KmsKeyUnusable',
    })) {
      const grant = await withholdGrant(iam, 'DeliverMember', action);
      const ended = await operator.execute(getMemberDeliveryMachineName('acme'), { member: 'bank-a' });
      await grant();
      expect(ended).toMatchObject({ error, cause: expect.stringContaining('AccessDenied') });
    }
    await deliver();
    await operator.waitForDeliveries();
    expect(await Promise.all(BANKS.map(countManifests))).toEqual([3, 3]);
  });

  test('`restore test` imports the chain in Fargate, and the schedule does not repeat a test that has passed', async () => {
    await mkdir(inHome('image-bin'));
    await symlink(geth, inHome('image-bin/geth'));
    expect(await expectSuccess(operator.run('restore', 'test'))).toMatchObject({
      execution: expect.stringContaining('DrillTasks'),
    });
    const asked = { node: 'chain', by: 'schedule' };
    expect(await operator.execute(getDrillTaskMachineName('acme'), { asked })).toEqual({ status: 'SUCCEEDED' });
    const records = await listKeys(aws, operator.bucket, 'acme/drills/chain');
    expect(records.filter((key) => key.endsWith('.json'))).toHaveLength(1);
    expect(await readFile(inHome('denials.log'), 'utf8')).not.toContain('TaskRole');
  });

  test('a restore test that cannot be recorded fails, and names its log', async () => {
    await withholdGrant(new IAMClient(aws.connection), 'chainTaskRole', 's3:GetObject');
    const { json } = await operator.run('restore', 'test');
    expect(json).toMatchObject({ error: { name: 'DrillTaskFailed', message: expect.stringContaining('log group') } });
  });

  test('once the operator is lost, a member restores the chain from its own bucket alone', async () => {
    const client = new CloudFormationClient(aws.connection);
    const stack = { StackName: 'Consortium' };
    await client.send(new UpdateTerminationProtectionCommand({ ...stack, EnableTerminationProtection: false }));
    await client.send(new DeleteStackCommand(stack));
    await waitUntilStackDeleteComplete({ client, maxWaitTime: 600, minDelay: 1, maxDelay: 2 }, stack);
    const copy = ['--vault', getCopy('bank-a'), '--public-key', operator.publicKey];
    const restore = (...args: string[]) => expectSuccess(runLedgerhold(banks['bank-a'], 'restore', ...args, ...copy));
    await restore('plan', '--binary', geth, '--out', 'plan.json');
    await restore('apply', 'plan.json', '--to', 'restored', '--fenced');
    await runGeth(geth, ['--datadir', inHome('restored'), '--cache', '16', 'export', inHome('restored.rlp')]);
    expect(await readFile(inHome('restored.rlp'))).toEqual(Buffer.concat(blocks.slice(0, 5)));
  });

  test('that member takes over, and the other member’s history goes on under the new key', async () => {
    const earlierKeys = [operator.publicKey];
    operator = await deployOperator(aws, ACCOUNTS['bank-a'], {
      nodes: [getChain({ genesis: inHome('genesis.json'), enabled: false })],
      members: [{ id: 'bank-b', account: ACCOUNTS['bank-b'] }],
      earlierKeys,
    });
    await expectSuccess(operator.run('catch-up', '--from', getCopy('bank-a')));
    await expectSuccess(operator.run('nodes', 'set', 'chain', '--enable'));
    await joinWithCurl(banks['bank-b'], 'bank-b', operator.api, '&grantReads=true');
    await operator.waitForDeliveries();
    await backUp(LAST_BLOCK);
    expect(await readMember('bank-b')).toMatchObject({ state: 'active', fault: null });
    expect(await countManifests('bank-b')).toBe(4);
    await verify('bank-b', ...earlierKeys, operator.publicKey);
  });
}

describeWithEmulator('ministack', 'a consortium in three accounts, without a config file', (python) =>
  describeWithGeth('1.13.15', 'with a Clique chain', (geth) => tellStory(python, geth)),
);
