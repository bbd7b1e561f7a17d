import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { getDeliveryDispatchMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import { isDeliveryDue } from '#core/members/members.ts';
import { Instant } from '#core/names.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { startFakeStepFunctions } from '#test/fakes/aws/step-functions.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { DEPLOYMENT } from '#test/support/cli/on-aws.ts';
import { readTestTime } from '#test/support/clock.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { readMember, updateMember } from '#vault/members/members.ts';

const CONFIG = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
aws: { account: '111111111111', region: eu-central-1 }
nodes:
  - name: toy-1
    protocol: canton
    components:
      app: { rds: app-db, role: participant }
members:
  - { id: bank-a, account: '333333333333', bucket: bank-a-files, region: eu-west-1 }
  - { id: bank-b, folder: ./bank-b }
`;
const machineOf = (name: string) => buildStateMachineArn(DEPLOYMENT, name);

let fake: Awaited<ReturnType<typeof startFakeStepFunctions>>;
let cwd: string;
const before = { ...process.env };
beforeEach(async () => {
  fake = await startFakeStepFunctions(machineOf(getDeliveryDispatchMachineName('acme')));
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-deployed-delivery-'));
  await mkdir(join(cwd, 'bank-b'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  await writeFile(join(cwd, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_SFN: fake.endpoint,
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_EC2_METADATA_DISABLED: 'true',
  });
});
afterEach(async () => {
  process.env = { ...before };
  await fake[Symbol.asyncDispose]();
  await rm(cwd, { recursive: true, force: true });
});

const cli = (...args: string[]) => runCli([...args, '--json'], { cwd });
/** Whose look, and for which version, whatever the minute. */
const starts = () => [
  ...new Set([...fake.executions.keys()].map((arn) => arn.replace(/^.*:/, '').replace(/_\d{8}T\d{4}/, ''))),
];
/** Whatever was started is over: its name is taken. */
const endAll = () => {
  for (const execution of fake.executions.values()) execution.succeed({});
};
const check = async (faults: { name: string; message: string; remedy: string }[]) => {
  const vault = createFolderVault(join(cwd, 'vault'));
  const registry = { vault, clock: { now: readTestTime }, network: 'acme' as never, by: 'delivery' };
  const report = { at: Instant.parse('2026-11-01T00:00:00.000Z'), faults };
  await updateMember(registry, 'bank-a', { what: 'check', report });
  if (faults[0] !== undefined) await updateMember(registry, 'bank-a', { what: 'suspend', fault: faults[0] });
  return (await readMember(vault, 'bank-a'))?.value;
};

describe('members of a deployed network', () => {
  test('on AWS, `members check` and `deliver` only start the work in the background, and say so', async () => {
    const added = await cli('members', 'add', 'bank-a', '--deliver');
    expect(added.json()).toMatchObject({ code: 'CHECK_ASKED', state: 'invited', environmentBackupTarget: true });
    expect(starts()).toEqual(['bank-a_2']);
    expect(await check([])).toMatchObject({ state: 'active' });
    const one = await cli('deliver', '--member', 'bank-a');
    expect(one.json()).toMatchObject({ code: 'STARTED', member: 'bank-a' });
    expect(one.json()['execution']).toMatch(/:execution:ledgerhold-acme_Deliveries:by-hand-/);
    const all = await cli('deliver');
    expect(all.json()).toMatchObject({
      code: 'STARTED',
      execution: expect.stringContaining('ledgerhold-acme_Deliveries'),
    });
    expect((await cli('members', 'check')).json()).toMatchObject({ code: 'CHECK_ASKED', asked: ['bank-a'] });
  });

  test('`members check` and `deliver` give their verdict first, and list only members with a problem', async () => {
    const print = async (...args: string[]) => (await runCli(args, { cwd })).stdout;
    expect(await print('members', 'check')).toMatch(/^There are no members/);
    await cli('members', 'add', 'bank-b', '--deliver');
    expect(await print('members', 'check')).toBe('1 of 1 destination passed the check.\n');
    expect(await print('deliver', '--member', 'bank-b')).toBe(
      '1 of 1 member has received all backups: 1 file delivered.\n',
    );
    await cli('members', 'suspend', 'bank-b');
    expect(await print('deliver', '--member', 'bank-b')).toMatch(/^FAILED: 0 of 1 member .*\nbank-b is suspended/);
  });

  test('resuming uploads to a removed consortium member fails, and prints the command to add it back', async () => {
    await cli('members', 'add', 'bank-b');
    await cli('members', 'remove', 'bank-b');
    const { stderr } = await runCli(['members', 'resume', 'bank-b'], { cwd });
    const [, command = ''] = /`ledgerhold (.*)`/.exec(stderr) ?? [];
    expect((await cli(...command.split(' '))).json()).toMatchObject({ code: 'CHECKED' });
  });

  describe('members whose delivery has failed', () => {
    const vault = () => createFolderVault(join(cwd, 'vault'));
    const fail = async (member: string) => {
      const registry = { vault: vault(), clock: { now: readTestTime }, network: 'acme' as never, by: 'delivery' };
      await updateMember(registry, member, { what: 'degrade', fault: { name: 'X', message: 'm', remedy: 'r' } });
      return isDueNow(member);
    };
    const isDueNow = async (id: string) => {
      const found = (await readMember(vault(), id))?.value;
      return found !== undefined && isDeliveryDue(found, readTestTime());
    };

    test('on AWS, a manual `deliver` retries failed uploads to consortium members without backoff', async () => {
      await cli('members', 'add', 'bank-a', '--deliver');
      await check([]);
      expect(await fail('bank-a')).toBe(false);
      expect((await cli('deliver', '--member', 'bank-a')).json()).toMatchObject({ code: 'STARTED' });
      expect(await isDueNow('bank-a')).toBe(true);
    });

    test('`deliver` waits before retrying a failed upload, unless that consortium member is named', async () => {
      await cli('members', 'add', 'bank-b', '--deliver');
      expect(await fail('bank-b')).toBe(false);
      expect((await cli('deliver')).json()).toMatchObject({ members: [{ outcome: 'later' }] });
      const tried = await cli('deliver', '--member', 'bank-b');
      expect(tried.json()).toMatchObject({ code: 'DELIVERED', members: [{ outcome: 'whole' }] });
    });
  });

  test('suspended uploads to a consortium member’s bucket resume only after it passes a check', async () => {
    await cli('members', 'add', 'bank-a', '--deliver');
    await check([{ name: 'OVERWRITABLE', message: 'm', remedy: 'r' }]);
    const asked = await cli('members', 'resume', 'bank-a');
    expect(asked.json()).toMatchObject({ code: 'CHECK_ASKED', state: 'suspended' });
    expect(asked.exit).toBe(5);
    expect(asked.json()['remedy']).toMatch(/^A check .* run `ledgerhold members resume bank-a` again/);
    const result = await runCli(['members', 'resume', 'bank-a'], { cwd });
    expect(result.stdout).toContain('run `ledgerhold members resume bank-a` again. Until then it stays suspended.');
    await check([]);
    expect((await cli('members', 'resume', 'bank-a')).json()).toMatchObject({ code: 'ACTIVE' });
  });

  test('unpausing a consortium member starts uploads at once, and pausing starts none', async () => {
    await cli('members', 'add', 'bank-a', '--deliver');
    await check([]);
    const started = starts();
    expect((await cli('members', 'set', 'bank-a', '--no-target')).json()).toMatchObject({ code: 'CHECKED' });
    expect(starts()).toEqual(started);
    endAll();
    expect((await cli('members', 'set', 'bank-a', '--target')).json()).toMatchObject({ code: 'ACTIVE' });
    expect(starts()).toEqual([...started, 'bank-a_5']);
  });

  test('repeating a `members` command starts no duplicate Step Functions execution', async () => {
    for (let n = 0; n < 2; n += 1) {
      const execution = expect.stringMatching(/:execution:ledgerhold-acme_Deliveries:bank-a_\d{8}T\d{4}_2$/);
      expect((await cli('members', 'add', 'bank-a', '--deliver')).json()).toMatchObject({
        code: 'CHECK_ASKED',
        execution,
      });
      endAll();
    }
    await check([{ name: 'OVERWRITABLE', message: 'm', remedy: 'r' }]);
    await check([]);
    for (const act of [['resume'], ['set', '--no-chain-files'], ['set', '--no-chain-files']]) {
      expect((await cli('members', ...act, 'bank-a')).json()).toMatchObject({ code: 'ACTIVE' });
      endAll();
    }
    const versions = starts().map((name) => Number(name.replace('bank-a_', '')));
    expect(versions).toHaveLength(3);
    expect(versions).toEqual(versions.toSorted((a, b) => a - b));
    expect(versions.at(-1)).toBe((await readMember(createFolderVault(join(cwd, 'vault')), 'bank-a'))?.value.n);
    for (let n = 0; n < 2; n += 1) {
      expect((await cli('deliver', '--member', 'bank-a')).json()).toMatchObject({ code: 'STARTED', member: 'bank-a' });
      endAll();
    }
    expect(starts()).toHaveLength(5);
  });

  test('a consortium member whose bucket was emptied must register again before uploads resume', async () => {
    await cli('members', 'add', 'bank-a', '--deliver');
    await check([]);
    const emptied = { name: 'EMPTIED', message: 'm', remedy: 'Register it again: all is delivered anew.' };
    await check([emptied]);
    await check([]);
    const before = starts();
    for (let n = 0; n < 2; n += 1) {
      const result = await cli('members', 'resume', 'bank-a');
      expect(result.exit).toBe(5);
      expect(result.json()).toMatchObject({
        code: 'MEMBER_SUSPENDED',
        state: 'suspended',
        check: { faults: [emptied] },
      });
    }
    expect((await runCli(['members', 'resume', 'bank-a'], { cwd })).stdout).toContain(emptied.remedy);
    expect(starts()).toEqual(before);
    expect((await cli('members', 'add', 'bank-a', '--deliver')).json()).toMatchObject({ code: 'CHECK_ASKED' });
    expect(starts()).toHaveLength(before.length + 1);
  });

  test('`deliver` copies to members’ folders locally, and leaves their buckets to Step Functions', async () => {
    await cli('members', 'add', 'bank-a', '--deliver');
    await check([]);
    expect((await cli('members', 'add', 'bank-b', '--deliver')).json()).toMatchObject({ code: 'ACTIVE' });
    expect((await cli('deliver')).json()).toMatchObject({
      code: 'DELIVERED',
      execution: expect.stringContaining('Deliveries'),
      members: [{ member: 'bank-b', outcome: 'whole' }],
    });
  });
});
