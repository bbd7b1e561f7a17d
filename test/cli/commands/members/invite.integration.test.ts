import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CloudFormationClient, DescribeStacksCommand } from '@aws-sdk/client-cloudformation';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { mockClient } from 'aws-sdk-client-mock';
import { parse } from 'yaml';
import { inviteMember } from '#features/members/invite.ts';
import { createDestinationOpener } from '#features/members/open-destination.ts';
import { computeKeyFingerprint } from '#io/crypto/signatures.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { loadTestContext } from '#test/support/context.ts';
import { isAllowedAddOnly } from '#test/support/members/buckets.ts';
import { createDeliveryFixture } from '#test/support/members/delivery-fixture.ts';
import { BUCKET, KEY, MEMBER, OPERATOR, OTHERS, REGION } from '#test/support/members/iam.ts';
import { parseTerraformModule, parseTerraformPolicies } from '#test/support/members/templates.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { checkDueMembers } from '#vault/members/check.ts';
import { readMemberVersions, updateMember } from '#vault/members/members.ts';

const CONFIG = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
aws: { account: '${OPERATOR}', region: ${REGION} }
nodes: [{ name: toy-1, protocol: canton, components: { participant: { rds: participant } } }]
members:
  - { id: bank-c, account: '${MEMBER}' }
  - { id: local, folder: ./local }
  - { id: paused, account: '${MEMBER}', enabled: false }
`;
const keys = generateKeys();
const sts = mockClient(STSClient);
const before = { ...process.env };

let cwd: string;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-invite-'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
});
afterEach(async () => {
  process.env = { ...before };
  await rm(cwd, { recursive: true });
});

const members = (...args: string[]) => runCli(['members', ...args], { cwd });
const openVault = () => createFolderVault(join(cwd, 'vault'));
const getRegistry = () => ({ ...createDeliveryFixture().registry, vault: openVault() });
const readVersions = async (id: string) => (await readMemberVersions(openVault(), id)).map(({ value }) => value);

test('an invitation is one CloudFormation file with the fingerprint, and for one account only', async () => {
  const { exit, stdout, stderr } = await members('invite', 'bank-c');
  const fingerprint = computeKeyFingerprint(keys.publicKey);
  expect([exit, stderr]).toEqual([0, expect.stringContaining(fingerprint)]);
  expect(stdout).toMatch(new RegExp(`^# +${fingerprint}$`, 'm'));
  expect(stdout).toContain(`--vault 's3://${BUCKET}/ledgerhold/acme/bank-c/?region=${REGION}'`);
  expect(stdout).toMatch(/^[\n -~]+$/);
  const { Rules, Resources } = parse(stdout, { version: '1.1' });
  expect(Rules.Location.Assertions).toMatchObject([
    { Assert: { 'Fn::Equals': [{ Ref: 'AWS::AccountId' }, MEMBER] } },
    { Assert: { 'Fn::Equals': [{ Ref: 'AWS::Region' }, REGION] } },
  ]);
  expect(Object.values(Resources)).toMatchObject([{ Type: 'AWS::S3::Bucket' }, { Type: 'AWS::S3::BucketPolicy' }]);
  expect(await readVersions('bank-c')).toMatchObject([{ destination: { bucket: BUCKET, account: MEMBER } }]);
  expect((await members('list')).stdout).toContain('bank-c is invited: deliveries begin when its bucket exists');
});

test('an invitation has the resources and the policy of `members policy`, with either tool', async () => {
  const options = ['--grant-reads', '--object-lock-days', '30', '--alarm', 'ops@example.com'];
  const invite = async (kind: string) =>
    (await members('invite', 'bank-c', '--for', kind, '--kms-key', KEY, ...options)).stdout;
  const policy = async (kind: string) =>
    (await members('policy', '--member', 'bank-c', '--for', kind, '--kms', KEY, ...options)).stdout;
  const { Resources } = parse(await invite('cloudformation'), { version: '1.1' });
  expect(Resources).toEqual(JSON.parse(await policy('cloudformation')).Resources);
  const module = await invite('terraform');
  expect(module).toMatch(/^# +"Sid": "DeliveryThroughS3"/m);
  expect(parseTerraformPolicies(module)).toEqual(parseTerraformPolicies(await policy('terraform')));
  expect(parseTerraformModule(module).blocks['provider.aws']?.attributes).toEqual({
    region: REGION,
    allowed_account_ids: [MEMBER],
  });
  expect(await readVersions('bank-c')).toMatchObject([{ destination: { kmsKey: KEY } }]);
});

test.each([
  ['Ledger', true],
  ['Ledgerhold-acme-MemberApi', true],
  ['Unknown', false],
])(
  'an invitation has the address of the API in the stack %s, or a warning says why not',
  async (StackName, isFound) => {
    const api = 'https://api.example.com/v1/';
    const Outputs = [{ OutputKey: 'BackupMemberApiUrl0A1B2C3D', OutputValue: api }];
    const stacks = mockClient(CloudFormationClient).rejects('no such stack');
    stacks.on(DescribeStacksCommand, { StackName }).resolves({ Stacks: [{ Outputs } as never] });
    const events: unknown[] = [];
    const ctx = {
      ...(await loadTestContext({ cwd })),
      stack: 'Ledger',
      report: (event: unknown) => void events.push(event),
    };
    const { invitation } = await inviteMember(ctx, { member: 'bank-c', kind: 'cloudformation' });
    stacks.restore();
    expect(invitation.includes(`LEDGERHOLD_API=${api} LEDGERHOLD_MEMBER=bank-c`)).toBe(isFound);
    expect(JSON.stringify(events).includes('MemberApiUrl')).toBe(!isFound);
  },
);

test('a repeated invitation keeps its Region, and does not move a member that has joined', async () => {
  await members('invite', 'bank-c', '--region', 'eu-west-1');
  await updateMember(getRegistry(), 'bank-c', {
    what: 'check',
    report: { at: '2026-11-01T00:00:00.000Z' as never, faults: [] },
  });
  const again = await members('invite', 'bank-c', '--json');
  expect(again.json()).toMatchObject({ code: 'INVITED', region: 'eu-west-1' });
  const moved = await members('invite', 'bank-c', '--region', REGION, '--json');
  expect(moved.json()).toMatchObject({ error: { name: 'MemberActRefused' } });
  expect(await readVersions('bank-c')).toMatchObject([{ state: 'invited' }, { state: 'active' }]);
});

test('members whose long names begin alike are invited to different buckets', async () => {
  const twin = `  - { id: bank-d, account: '${MEMBER}' }\n`;
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG.replace('acme', 'trade-finance-network-prod') + twin);
  const invite = async (id: string) => (await members('invite', id, '--json')).json();
  const first = await invite('bank-c');
  const again = await invite('bank-c');
  const other = await invite('bank-d');
  expect(again).toEqual(first);
  expect(other['bucket']).not.toEqual(first['bucket']);
  const { BucketNamePrefix } = parse(String(first['invitation'])).Resources.Bucket.Properties;
  expect([`${BucketNamePrefix}-${MEMBER}-${REGION}-an`, BucketNamePrefix.length <= 32]).toEqual([
    first['bucket'],
    true,
  ]);
});

test('an invitation warns if it voids an earlier one, or creates a bucket that the config names', async () => {
  const named = `  - { id: bank-d, account: '${MEMBER}', bucket: already-mine, region: ${REGION} }\n`;
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG + named);
  expect((await members('invite', 'bank-d')).stderr).toContain('this file creates already-mine');
  expect((await members('invite', 'bank-c')).stderr).not.toContain('no longer works');
  expect((await members('invite', 'bank-c', '--region', 'eu-west-1')).stderr).toContain('no longer works');
});

test('members and their receipts can be listed in a rehearsal', async () => {
  await members('invite', 'bank-c');
  await writeFile(join(cwd, 'ledgerhold.yaml'), `rehearsal: true\n${CONFIG}`);
  expect(await members('list')).toMatchObject({ exit: 0, stdout: expect.stringContaining('bank-c is invited') });
  expect(await members('receipts', 'bank-c')).toMatchObject({ exit: 0 });
});

test.each([
  [['stranger'], 'does not list'],
  [['local'], 'no bucket on AWS'],
  [['paused'], 'is disabled'],
  [['bank-c', '--region', 'Frankfurt'], 'write a Region'],
  [['bank-c', '--region', 'cn-north-1'], 'another partition'],
  [['bank-c', '--kms-key', KEY.replace(MEMBER, OTHERS)], `not in ${OTHERS}`],
  [['bank-c', '--kms-key', 'new'], 'ARN'],
])('`members invite %j` is refused, and registers nothing', async (args, reason) => {
  expect(await members('invite', ...args)).toMatchObject({
    exit: 2,
    stdout: '',
    stderr: expect.stringContaining(reason),
  });
  expect(await readVersions(args[0] ?? '')).toEqual([]);
});

test('a stranger who takes the bucket’s name first gets nothing, and the member then joins', async () => {
  const s3 = await startFaultyS3();
  try {
    Object.assign(process.env, { AWS_ENDPOINT_URL_S3: s3.endpoint, AWS_EC2_METADATA_DISABLED: 'true' });
    const login = { AccessKeyId: 'a', SecretAccessKey: 's', SessionToken: 't', Expiration: new Date(4e12) };
    sts.on(AssumeRoleCommand).resolves({ Credentials: login });
    s3.memory.allows = (request) => isAllowedAddOnly({ ...request, key: request.key.replace('bank-c', 'bank-a') });
    await members('invite', 'bank-c');
    const ctx = await loadTestContext({ cwd });
    const checkAt = async (time: string) => {
      const clock = { now: () => new Date(time) };
      const ports = { ...getRegistry(), clock, openDestination: await createDestinationOpener(ctx, clock) };
      await checkDueMembers(ports, (await readVersions('bank-c')).slice(-1));
      return (await readVersions('bank-c')).at(-1);
    };
    s3.memory.owners.set(BUCKET, OTHERS);
    expect(await checkAt('2026-11-01T00:00Z')).toMatchObject({ state: 'invited', fault: { name: 'ACCESS_DENIED' } });
    expect(s3.memory.objects.size).toBe(0);
    s3.memory.owners.set(BUCKET, MEMBER);
    expect(await checkAt('2026-11-01T01:00Z')).toMatchObject({ state: 'active', fault: null });
  } finally {
    await s3.stop();
  }
});
