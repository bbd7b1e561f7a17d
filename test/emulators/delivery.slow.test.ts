import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { MANUAL_SUSPENSION_FAULT } from '../../src/core/members/members.ts';
import { PROGRAM, type ProgramResult, waitForResult } from '../support/cli/fixture.ts';
import { type DeployedMembers, deployMembers } from '../support/emulators/deployed-members.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { pollUntilDefined } from '../support/processes.ts';

/**
 * Not shown here: that bytes go from one account to another (members are in the operator's own; four parties on versitygw
 * show it), and that AWS keeps what the emulator is taught of it: conditions of a write, of a copy and of its policy.
 */
describeWithEmulator('ministack', 'uploads to members, on an emulator that enforces IAM', (python) => {
  let fixture: DeployedMembers;
  let day = 0;
  const seal = () => fixture.seal(`2026-11-${String(10 + day++)}T00:00:00Z`);

  beforeAll(async () => {
    fixture = await deployMembers(python);
    await fixture.setHourly('DISABLED');
    expect(await seal()).toEqual({ status: 'SUCCEEDED' });
  });
  afterAll(() => fixture?.[Symbol.asyncDispose]());

  const isWhole = async (member: string) => ((await fixture.lacking(member)).length === 0 ? true : undefined);
  const joined = async (member: string) => {
    await fixture.join(member);
    expect(await fixture.deliver()).toEqual({ status: 'SUCCEEDED' });
    expect(await fixture.lacking(member)).toEqual([]);
  };

  test('the upload workflow copies verifiable backups to a new consortium member’s bucket', async () => {
    await fixture.join('bank-a');
    expect(await fixture.lacking('bank-a')).not.toEqual([]);
    expect(await fixture.deliver()).toEqual({ status: 'SUCCEEDED' });
    expect(await fixture.deliveryTo('bank-a')).toEqual({ status: 'SUCCEEDED' });
    expect(await fixture.member('bank-a')).toMatchObject({ state: 'active', check: { faults: [] }, by: 'delivery' });
    expect(await verified('bank-a')).toMatchObject({ status: 0, json: { ok: true } });
    // Nothing but what members may see, and what the check has left behind.
    const held = (await Array.fromAsync(fixture.share('bank-a').list(''))).map(({ key }) => key.split('/')[0]);
    expect([...new Set(held)].sort()).toEqual(['canary', 'chain', 'format.json', 'keys']);
    const receipts = (await Array.fromAsync(fixture.vault.list('deliveries/bank-a/'))).map(({ key }) => key);
    expect(receipts.filter((key) => key.endsWith('.json')).length).toBeGreaterThan(0);
  });

  test('the EventBridge schedule starts the uploads to consortium members', async () => {
    await fixture.join('bank-b');
    const before = (await fixture.starts()).length;
    await fixture.setHourly('ENABLED', 'rate(1 minute)');
    try {
      await pollUntilDefined(() => isWhole('bank-b'), 'a delivery by schedule', 200);
    } finally {
      await fixture.setHourly('DISABLED');
    }
    expect((await fixture.starts()).length).toBeGreaterThan(before);
  });

  test('a finished chain backup on AWS is uploaded to a consortium member’s bucket automatically', async () => {
    await joined('bank-c');
    expect(await seal()).toEqual({ status: 'SUCCEEDED' });
    await pollUntilDefined(() => isWhole('bank-c'), 'a delivery after a seal', 200);
    expect((await fixture.starts())[0]).toMatch(/^consortium-2026-11-\d\dT000000Z-/);
    expect(await verified('bank-c')).toMatchObject({ status: 0, json: { ok: true } });
  });

  test('a disabled or suspended consortium member gets its missed backups only once it is re-enabled', async () => {
    await joined('bank-d');
    await joined('bank-e');
    await fixture.act('bank-d', { what: 'set', environmentBackupTarget: false });
    const fault = { name: MANUAL_SUSPENSION_FAULT, message: 'a person has said so', remedy: 'Resume it.' };
    await fixture.act('bank-e', { what: 'suspend', fault });
    expect(await seal()).toEqual({ status: 'SUCCEEDED' });
    expect(await fixture.deliver()).toEqual({ status: 'SUCCEEDED' });
    for (const member of ['bank-d', 'bank-e']) expect(await fixture.lacking(member)).toHaveLength(1);
    await fixture.act('bank-d', { what: 'set', environmentBackupTarget: true });
    await fixture.act('bank-e', { what: 'resume' });
    expect(await fixture.deliver()).toEqual({ status: 'SUCCEEDED' });
    for (const member of ['bank-d', 'bank-e']) expect(await fixture.lacking(member)).toEqual([]);
  });

  test('a consortium member’s bucket with too open a policy gets no files, and the error says what it allows', async () => {
    await fixture.join('bank-f', { policy: false });
    expect(await fixture.deliver()).toEqual({ status: 'SUCCEEDED' });
    const { state, check } = (await fixture.member('bank-f')) ?? {};
    expect([state, check?.faults.map(({ name }) => name)]).toEqual([
      'invited',
      ['OVERWRITABLE', 'DELETABLE', 'WIDE_OPEN'],
    ]);
    expect((await Array.fromAsync(fixture.share('bank-f').list('chain/'))).length).toBe(0);
  });

  test.each([
    ['ListMembers', 's3:ListBucket', 'VaultUnavailable', 'bank-g'],
    ['StartDeliveries', 'states:StartExecution', 'StepFunctionsRefused', 'bank-h'],
    ['DeliverMember', 'sts:AssumeRole', 'DeliveryRoleUnusable', 'bank-i'],
    ['DeliverMember', 's3:PutObject', 'VaultUnavailable', 'bank-j'],
    ['DeliverMember', 'kms:Sign', 'KmsKeyUnusable', 'bank-k'],
  ])('an upload to a member fails if the Lambda %s lacks the permission %s', async (role, action, name, member) => {
    await fixture.join(member);
    const grantAgain = await fixture.withhold(role, action);
    try {
      const deliveries = await fixture.deliver();
      const failed = role === 'DeliverMember' ? await fixture.deliveryTo(member) : deliveries;
      expect(failed).toMatchObject({ status: 'FAILED', error: name, cause: expect.stringContaining('AccessDenied') });
      const receipts = (await Array.fromAsync(fixture.vault.list(`deliveries/${member}/`))).map(({ key }) => key);
      expect(receipts.filter((key) => key.endsWith('.json'))).toEqual([]);
    } finally {
      await grantAgain();
    }
    expect(await fixture.deliver()).toEqual({ status: 'SUCCEEDED' });
    expect(await fixture.lacking(member)).toEqual([]);
  });

  /** `ledgerhold verify --vault s3://…` of a member's share, by whoever may read its bucket. */
  async function verified(member: string): Promise<ProgramResult> {
    const { AWS_ENDPOINT_URL: endpoint, ...env } = fixture.ministack.env;
    const file = join(fixture.ministack.home, 'public-key.pem');
    for await (const { key } of fixture.vault.list('keys/')) {
      if (key.endsWith('.pem')) await writeFile(file, (await fixture.vault.get(key)) ?? '');
    }
    const address = `s3://${member}-files/ledgerhold/acme/${member}/`;
    const args = ['verify', '--vault', address, '--public-key', file, '--json'];
    const child = spawn(process.execPath, [PROGRAM, ...args], {
      cwd: fixture.ministack.home,
      env: { ...env, AWS_ENDPOINT_URL_S3: endpoint },
    });
    return waitForResult(child);
  }
});
