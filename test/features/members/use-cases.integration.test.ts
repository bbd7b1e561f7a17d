import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { assessNetwork } from '#features/checks/assess.ts';
import { addCheckedMember } from '#features/members/add.ts';
import { testMemberDestinations } from '#features/members/check.ts';
import { runDelivery } from '#features/members/deliver.ts';
import * as json from '#features/members/json.ts';
import { listMembers } from '#features/members/list.ts';
import { MemberPolicyJson } from '#features/members/policy/json.ts';
import { buildMemberTemplate } from '#features/members/policy/policy.ts';
import { fetchMemberReceipts } from '#features/members/receipts.ts';
import { resumeMemberIfCheckPasses } from '#features/members/resume.ts';
import { changeMemberSettings, markMemberAsLeft, suspendMember } from '#features/members/update.ts';
import { openSigner } from '#features/shared/config.ts';
import type { Context, ProgressEvent } from '#features/shared/context.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { ToyHistory } from '../../support/members/toy-deliveries.ts';

const CONFIG = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: bank-users, protocol: canton-users, ledgerApi: 'http://127.0.0.1:7575' }
members:
  - { id: bank-a, folder: ./bank-a }
  - { id: bank-b, folder: ./bank-b }
`;
const member = 'bank-a';

let cwd: string;
let ctx: Context;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-members-'));
  await mkdir(join(cwd, member));
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  ctx = await loadTestContext({ cwd });
});
afterEach(() => rm(cwd, { recursive: true }));

async function addMemberWithBacklog(): Promise<void> {
  await addCheckedMember(ctx, { member, deliver: true });
  await new ToyHistory(await ctx.openVault(), await openSigner(ctx), 'consortium').seal(Buffer.from('a file'));
}

test('adding a consortium member checks its destination, and records who added it', async () => {
  const added = await addCheckedMember(ctx, { member, chainFiles: false });
  expect(added).toMatchObject({
    status: 'CHECKED',
    member: { by: `tester@${hostname()}`, chainFiles: false, destination: { path: join(cwd, member) } },
  });
  assertMatchesSchema(json.MemberResultJson, json.toMemberResultJson(added));
});

test('an upload brings a consortium member up to date, and records what was sent', async () => {
  await addMemberWithBacklog();
  const before = await listMembers(ctx);
  expect(before).toMatchObject({ status: 'MEMBERS', unregistered: ['bank-b'] });
  expect(before.members[0]?.status.chains).toMatchObject([{ node: 'consortium', manifests: 1 }]);
  assertMatchesSchema(json.MemberListJson, json.toMemberListJson(before));

  const delivery = await runDelivery(ctx, {});
  expect(delivery).toMatchObject({
    status: 'DELIVERED',
    results: [{ member, outcome: 'whole', totals: { files: 1 } }],
  });
  assertMatchesSchema(json.DeliverJson, json.toDeliverJson(delivery));
  expect((await listMembers(ctx)).members[0]?.status.chains).toMatchObject([{ manifests: 0 }]);

  const receipts = await fetchMemberReceipts(ctx, { member, folder: 'receipts' });
  expect(receipts.objects).toBeGreaterThan(0);
  expect(await readdir(join(cwd, 'receipts'))).toHaveLength(2 * receipts.receipts.length);
  assertMatchesSchema(json.MemberReceiptsJson, json.toMemberReceiptsJson(receipts));
});

test('`status` shows a member that was suspended by hand, without an alarm', async () => {
  await addMemberWithBacklog();
  await suspendMember(ctx, { member, reason: 'unpaid' });
  const { findings } = await assessNetwork(ctx, { reach: ['vault'] });
  expect(findings.filter(({ subject }) => subject === member)).toMatchObject([
    { level: 'show', message: expect.stringContaining('unpaid'), actions: [{ args: ['members', 'resume', member] }] },
  ]);
});

test('a consortium member’s missing folder fails both the upload and the health check', async () => {
  await addMemberWithBacklog();
  await rename(join(cwd, member), join(cwd, 'unmounted'));
  const delivery = await runDelivery(ctx, { member });
  expect(delivery.status).toBe('MEMBER_SUSPENDED');
  assertMatchesSchema(json.DeliverJson, json.toDeliverJson(delivery));
  const checks = await testMemberDestinations(ctx);
  expect(checks).toMatchObject({ status: 'CHECK_FAILED', checked: [{ member }], started: [], unchecked: [] });
  assertMatchesSchema(json.MemberChecksJson, json.toMemberChecksJson(checks));
});

test('uploads to a consortium member can be paused, suspended and resumed, and the member removed', async () => {
  await addMemberWithBacklog();
  const paused = await changeMemberSettings(ctx, { member, target: false, chains: ['consortium'] });
  expect(paused.member).toMatchObject({ environmentBackupTarget: false, chains: ['consortium'] });
  expect((await runDelivery(ctx, {})).status).toBe('NOBODY_TO_DELIVER_TO');
  await expect(suspendMember(ctx, { member, reason: 'two\nlines' })).rejects.toThrow('several lines');
  const suspended = await suspendMember(ctx, { member, reason: 'audit' });
  expect(suspended).toMatchObject({ status: 'SUSPENDED', member: { fault: { message: 'audit' } } });
  assertMatchesSchema(json.MemberResultJson, json.toMemberResultJson(suspended));
  expect((await resumeMemberIfCheckPasses(ctx, { member })).status).toBe('ACTIVE');
  expect((await markMemberAsLeft(ctx, { member })).status).toBe('LEFT');
});

test('the bucket policy generated for a consortium member with its own KMS key comes with a key policy', async () => {
  const vault = "{ s3: { bucket: acme-vault, region: eu-central-1, account: '111111111111' } }";
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG.replace('{ folder: ./vault }', vault));
  const events: ProgressEvent[] = [];
  const kms = 'arn:aws:kms:eu-west-1:222222222222:key/1234abcd-12ab-34cd-56ef-1234567890ab';
  const request = { kind: 'json', member: 'bank-c', bucket: 'bank-c-files', kms } as const;
  const policy = await buildMemberTemplate(await loadTestContext({ cwd, events }), request);
  expect(policy).toMatchObject({ prefix: 'ledgerhold/acme/bank-c/', keyStatement: { Sid: 'DeliveryThroughS3' } });
  expect(policy.template).toContain('arn:aws:s3:::bank-c-files');
  expect(events.map(({ type }) => type)).toEqual(['warning', 'warning']);
  assertMatchesSchema(MemberPolicyJson, policy);
});
