import { once } from 'node:events';
import { get } from 'node:https';
import { CreateAccessKeyCommand, CreateUserCommand, IAMClient, PutUserPolicyCommand } from '@aws-sdk/client-iam';
import { S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createS3Vault } from '../../src/aws/s3/vault.ts';
import { readMemberVersions } from '../../src/vault/members/members.ts';
import { createCdkApp, type DeployedApp } from '../support/emulators/deployed-app.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { type Credentials, sendSignedRequest } from '../support/emulators/signed-call.ts';
import { ToyHistory } from '../support/members/toy-deliveries.ts';

/**
 * Here the operator is a member, too: MiniStack looks for an API in the account of whoever calls, and so lets in nobody
 * of another one. That their accounts come in, and where to, is shown by simulation in `test/lib/members/api.slow.test.ts`.
 */
const CONFIG = `
network: acme
aws: { account: '${ACCOUNT}', region: ${REGION} }
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: besu
    monitor: { rpc: http://10.0.0.5:8545 }
    validators: [ { name: bank-a, rpc: https://rpc.example.com } ]
members:
  - { id: bank-a, account: '${ACCOUNT}', bucket: bank-a-ledgers, region: eu-west-1 }
  - { id: bank-b, account: '222222222222', bucket: bank-b-ledgers, region: eu-west-1 }
`;

const BUCKET = { bucket: 'bank-a-ledgers', region: 'eu-west-1' };

describeWithEmulator('ministack', 'the members’ API, on an emulator that enforces IAM', (python) => {
  let ministack: Ministack;
  let app: DeployedApp;

  beforeAll(async () => {
    ministack = await startMinistack(python, { enforced: true });
    app = await createCdkApp(ministack, CONFIG);
    await app.cdk('bootstrap', `aws://${ACCOUNT}/${REGION}`);
    await app.cdk('deploy', '--all', '--require-approval', 'never');
  });
  afterAll(async () => ministack?.stop());

  /** A user of the operator's account; `on`: the paths that a policy lets it call. */
  const user = async (name: string, on: readonly string[]): Promise<Credentials> => {
    const iam = new IAMClient(ministack.connection);
    await iam.send(new CreateUserCommand({ UserName: name }));
    const Resource = on.map((path) => `arn:aws:execute-api:${REGION}:${ACCOUNT}:*/v1/*/${path}`);
    const Statement = [{ Effect: 'Allow', Action: 'execute-api:Invoke', Resource }];
    const PolicyDocument = JSON.stringify({ Version: '2012-10-17', Statement });
    if (on.length > 0)
      await iam.send(new PutUserPolicyCommand({ UserName: name, PolicyName: 'calls', PolicyDocument }));
    const { AccessKey } = await iam.send(new CreateAccessKeyCommand({ UserName: name }));
    iam.destroy();
    return { accessKeyId: AccessKey?.AccessKeyId ?? '', secretAccessKey: AccessKey?.SecretAccessKey ?? '' };
  };

  const call = async (credentials: Credentials | undefined, method: string, path: string, body?: unknown) => {
    const [, api] = /\/\/(\w+)\./.exec(await app.output('Url')) ?? [];
    const at = { url: `${ministack.endpoint}/_aws/execute-api/${api}/v1`, region: REGION, credentials };
    const { status, text } = await sendSignedRequest(at, method, path, {
      agent: ministack.connection.requestHandler.httpsAgent,
      body,
    });
    return { status, json: JSON.parse(text) };
  };

  const opened = async () => {
    const client = new S3Client({ ...ministack.connection, forcePathStyle: true });
    const [bucket = '', prefix = ''] = (await app.output('Vault')).replace('s3://', '').split('/');
    return { vault: createS3Vault({ client, bucket, prefix }), close: () => client.destroy() };
  };

  const bytesAt = async (url: string): Promise<{ status: number | undefined; text: string }> => {
    const [answer] = await once(get(url, { agent: ministack.connection.requestHandler.httpsAgent }), 'response');
    return { status: answer.statusCode, text: Buffer.concat(await Array.fromAsync(answer)).toString() };
  };

  test('registering a consortium member through the API records the caller’s IAM identity', async () => {
    const ann = await user('ann', ['members/*']);
    const put = await call(ann, 'PUT', '/members/bank-a/destination', BUCKET);
    const by = `arn:aws:iam::${ACCOUNT}:user/ann`;
    expect(put).toMatchObject({
      status: 200,
      json: { by, state: 'invited', destination: { ...BUCKET, account: ACCOUNT } },
    });
    expect(await call(ann, 'POST', '/members/bank-a/check')).toMatchObject({
      status: 202,
      json: { checkWanted: true },
    });
    expect(await call(ann, 'GET', '/members/bank-a')).toMatchObject({ status: 200, json: { by, behind: [] } });
    expect(await call(ann, 'GET', '/members/bank-a/receipts?after=0')).toMatchObject({ json: { receipts: [] } });
    const { vault, close } = await opened();
    expect((await readMemberVersions(vault, 'bank-a')).map(({ value }) => value.by)).toEqual([by]);
    close();
    expect(await call(ann, 'DELETE', '/members/bank-a/destination')).toMatchObject({ json: { state: 'left', n: 2 } });
    const back = await call(ann, 'PUT', '/members/bank-a/destination', BUCKET);
    expect(back).toMatchObject({ status: 200, json: { state: 'invited', n: 3 } });
  });

  test('the API refuses a consortium member’s requests about another member, even if IAM allows them', async () => {
    const bob = await user('bob', ['*']);
    const refused = { status: 403, json: { error: { name: 'NotYourMember' } } };
    expect(await call(bob, 'PUT', '/members/bank-b/destination', BUCKET)).toMatchObject(refused);
    expect(await call(bob, 'GET', '/members/bank-b')).toMatchObject(refused);
  });

  test('the API lets only principals that IAM allows change a chain’s backup settings', async () => {
    const eve = await user('eve', ['members/*']);
    const olga = await user('olga', ['nodes/*']);
    const set = await call(olga, 'PATCH', '/nodes/consortium/backup', { enabled: true });
    expect(set).toMatchObject({ status: 200, json: { enabled: true, timesADay: 4, version: 1 } });
    for (const who of [eve, undefined, { ...olga, secretAccessKey: 'another' }]) {
      const refused = await call(who, 'PATCH', '/nodes/consortium/backup', { enabled: false });
      expect(refused.status).toBe(403);
      expect(refused.json).not.toHaveProperty('error');
    }
    expect((await call(olga, 'GET', '/nodes/consortium/backup')).json).toMatchObject({ enabled: true, version: 1 });
  });

  test('the API lets the operator list and download a chain’s backups, but refuses a consortium member', async () => {
    const eve = await user('eva', ['members/*']);
    const omar = await user('omar', ['nodes/*']);
    const { vault, close } = await opened();
    await new ToyHistory(vault).seal(Buffer.from('blocks'));
    close();
    const { json } = await call(omar, 'GET', '/nodes/consortium/history?after=0');
    const [{ key, size, sha256 }] = json.manifests[0].files;
    const one = `/nodes/consortium/history/download?seq=1&key=${encodeURIComponent(key)}`;
    const found = await call(omar, 'GET', one);
    expect(found).toMatchObject({ status: 200, json: { key, size, sha256 } });
    expect(await bytesAt(found.json.url)).toEqual({ status: 200, text: 'blocks' });
    expect((await bytesAt(found.json.url.replace(/(Signature=)\w+/, `$1${'0'.repeat(64)}`))).status).toBe(403);
    expect((await call(eve, 'GET', one)).status).toBe(403);
    const elsewhere = await call(omar, 'GET', '/nodes/consortium/history/download?seq=1&key=members%2Fbank-a');
    expect(elsewhere).toMatchObject({ status: 404, json: { error: { name: 'NoSuchFile' } } });
  });
});
