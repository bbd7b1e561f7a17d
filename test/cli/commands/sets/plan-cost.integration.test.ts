import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { NetworkName } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { Captured } from '#core/sets/receipts.ts';
import { buildSnapshotTags, SNAPSHOT_CONTENT, SnapshotReference } from '#core/snapshots/snapshots.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { startChainCli } from '#test/support/chain/cli.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { startAwsFixture } from '#test/support/cli/on-aws.ts';
import { readTestTime } from '#test/support/clock.ts';
import { buildToyRun, createToySteps } from '#test/support/sets/toy-sets.ts';
import { updateMember } from '#vault/members/members.ts';

let on: Awaited<ReturnType<typeof startAwsFixture>>;
beforeEach(async () => {
  on = await startAwsFixture();
});
afterEach(() => on[Symbol.asyncDispose]());

interface CostNouns {
  readonly total: number;
  readonly orchestration: number;
  readonly prices: string;
  readonly lines: readonly { readonly what: string; readonly how: string; readonly dollars: number }[];
  readonly assumptions: readonly string[];
}
async function planned(...args: string[]): Promise<CostNouns> {
  const { exit, json, stderr } = await runCli(['plan', ...args, '--json'], { cwd: on.cwd });
  expect({ exit, stderr }).toMatchObject({ exit: 0 });
  return json()['cost'] as CostNouns;
}
const lineOf = ({ lines }: CostNouns, name: string) => lines.find(({ what }) => what === name);
const editConfig = async (change: (text: string) => string) => {
  const file = join(on.cwd, 'ledgerhold.yaml');
  await writeFile(file, change(await readFile(file, 'utf8')));
};

/** A set of one snapshot of so many GiB. */
async function setOf(gibibytes: number): Promise<void> {
  const steps = createToySteps(on.fixture, buildToyRun('2026-11-01T00:00:00Z'));
  const { captures } = steps.ports;
  const finish = async (handle: string) => {
    const order = JSON.parse(handle) as CaptureOrder;
    const captured = await captures.finish(handle);
    if (order.component !== 'app') return captured;
    const { network, node, slot, fence, component } = order;
    const body = toCanonicalBytes(
      SnapshotReference.parse({
        format: 'ledgerhold/rds-snapshot/1',
        network,
        node,
        slot,
        fence,
        component,
        kind: 'instance',
        id: 'one',
        arn: 'arn:one',
        source: 'app-db',
        sourceArn: 'arn:app-db',
        engine: 'postgres',
        engineVersion: '15.4',
        createdAt: captured.startedAt,
        allocatedGibibytes: gibibytes,
        kmsKey: null,
        tags: buildSnapshotTags(order, []),
        settings: { securityGroups: [], multiAz: false, iamAuthentication: false, deletionProtection: true },
      }),
    );
    const key = `${order.prefix}app.snapshot.json`;
    await on.fixture.vault.putOnce(key, body);
    const stored = { key, size: body.length, sha256: sha256(body) };
    const artifact = { ...stored, content: SNAPSHOT_CONTENT, encodings: [], plain: { size: body.length } };
    return Captured.parse({ ...captured, artifacts: [artifact] });
  };
  Object.assign(steps.ports, { captures: { ...captures, finish } });
  await steps.claim();
  await steps.capture();
  await steps.seal();
}

describe('the cost that plan prints', () => {
  test('the cost estimate lists each item, its assumptions and the source of the prices', async () => {
    const cost = await planned();
    expect(cost.lines.map(({ what }) => what)).toEqual([
      'Step Functions',
      'Lambda',
      'KMS',
      'Secrets Manager',
      'CloudWatch',
      'RDS snapshots',
    ]);
    expect(cost.total).toBeCloseTo(
      cost.lines.reduce((sum, { dollars }) => sum + dollars, 0),
      1,
    );
    expect(cost.orchestration).toBeLessThan(1);
    expect(cost.prices).toContain('eu-central-1');
    expect(cost.assumptions).toContainEqual(expect.stringContaining('20 GB for each database of toy-1'));
    const { stdout } = await runCli(['plan'], { cwd: on.cwd });
    expect(stdout).toMatch(/A month on AWS {2}about \$\d+\.\d\d; of it the runs themselves \$0\.\d\d/);
  });

  test('the cost estimate has the probe’s search for new keys, which is no part of the runs', async () => {
    const before = await planned();
    const secret = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:ledger-AbCdEf';
    const login = `positions: { url: { secretsManager: '${secret}' }, databaseName: participant }`;
    const probe = '    probe: { subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }\n';
    await editConfig((text) => text.replace('role: participant', `role: participant, ${login}`) + probe);

    const cost = await planned();
    const line = lineOf(cost, 'Probe');
    expect(line?.how).toMatch(/^10,?800 logins/);
    expect(line?.dollars).toBeGreaterThan(0.1);
    expect(cost.orchestration).toBe(before.orchestration);
  });

  test('the cost estimate uses the newest backup’s database sizes, the retention and the schedule', async () => {
    await setOf(400);
    await editConfig((text) => `${text}retention: { keepLast: 1 }\n`);
    const cost = await planned();
    expect(lineOf(cost, 'RDS snapshots')).toMatchObject({ how: expect.stringMatching(/^400 GiB/) });
    expect(cost.assumptions.join()).not.toContain('which has no backup');
    await editConfig((text) => text.replace('keepLast: 1', 'keepLast: 11'));
    expect(lineOf(await planned(), 'RDS snapshots')).toMatchObject({ how: expect.stringMatching(/^600 GiB/) });
    await editConfig((text) => text.replace('keepLast: 11', 'weekly: 2'));
    expect(lineOf(await planned(), 'RDS snapshots')).toMatchObject({ how: expect.stringMatching(/^754 GiB/) });
    await editConfig((text) => text.replace('protocol: canton', 'protocol: canton\n    every: 1 hour'));
    expect(lineOf(await planned(), 'Step Functions')).toMatchObject({ how: expect.stringContaining('of 720 runs') });
  });

  test('plan prints no cost estimate if nothing is on AWS', async () => {
    await editConfig((text) => text.replace(/^aws:.*\n/m, ''));
    expect(await planned()).toBeNull();
  });

  test('the cost estimate uses the given prices, and refuses invalid ones', async () => {
    await writeFile(join(on.cwd, 'prices.json'), '{ "kmsPerKeyMonth": 100 }');
    const cost = await planned('--prices', 'prices.json');
    expect(lineOf(cost, 'KMS')?.dollars).toBeGreaterThanOrEqual(400);
    expect(cost.prices).toContain('kmsPerKeyMonth as given');
    for (const bad of ['{ "kmsPerKey": 1 }', '{ "kmsPerKeyMonth": -1 }', 'free']) {
      await writeFile(join(on.cwd, 'prices.json'), bad);
      const { exit, json } = await runCli(['plan', '--prices', 'prices.json', '--json'], { cwd: on.cwd });
      expect([exit, json()['code']]).toEqual([2, 'USAGE_ERROR']);
    }
  });
});

describe('the cost of members that plan prints', () => {
  const REST = `    timesADay: 4
aws: { account: '111111111111', region: eu-central-1 }
members:
  - { id: bank-a, account: '222222222222', bucket: bank-a-files, region: eu-central-1 }
  - { id: bank-b, account: '333333333333', bucket: bank-b-files, region: us-east-1 }
  - { id: bank-c, folder: ./bank-c }
`;
  interface Sums {
    readonly backfill: number;
    readonly month: number;
  }
  interface MemberNouns {
    readonly member: string;
    readonly network: Sums;
    readonly own: Sums;
    readonly lines: readonly (Sums & { readonly what: string; readonly payer: string; readonly how: string })[];
  }

  test('the cost estimate includes the initial and monthly uploads to each consortium member’s bucket', async () => {
    await using chain = await startChainCli(24);
    await chain.configure(REST);
    const membersOf = async (...args: string[]) =>
      ((await chain.cli('plan', ...args)).json() as { cost: CostNouns & { members: MemberNouns[] } }).cost.members;
    const line = (members: MemberNouns[], member: string, name: string) =>
      members.find((each) => each.member === member)?.lines.find(({ what }) => what === name);
    const empty = await membersOf();
    const { cost } = (await chain.cli('plan')).json() as { cost: CostNouns };
    expect(lineOf(cost, 'Runs over chains')?.how).toContain('of 120 runs');
    expect(cost.assumptions.join()).toContain('one file a run of consortium');
    expect(empty.map(({ member }) => member)).toEqual(['bank-a', 'bank-b']);
    expect(line(empty, 'bank-a', 'Objects put')).toMatchObject({ how: '0, and 0 a month', payer: 'member' });
    await chain.configure(REST.replace("aws: { account: '111111111111', region: eu-central-1 }\n", ''));
    await chain.cli('backup');
    await chain.configure(REST);
    await writeFile(join(chain.cwd, 'dear.json'), '{ "transferPerGigabyteToAnotherRegion": 1000000 }');
    const members = await membersOf('--prices', 'dear.json');
    // Three files with their records, an agreement, a manifest and its signature; 120 times a month.
    expect(line(members, 'bank-a', 'Objects put')).toMatchObject({ how: '9, and 1,080 a month' });
    expect(line(members, 'bank-a', 'Requests to the vault')?.how).toContain('120 runs a month that add 9 each');
    expect(line(members, 'bank-a', 'Transfer')).toBeUndefined();
    const listed = createFolderVault(join(chain.cwd, 'vault')).list('chain/');
    const bytes = (await Array.fromAsync(listed)).reduce((sum, { size }) => sum + size, 0);
    expect(line(members, 'bank-b', 'Transfer')).toMatchObject({
      payer: 'network',
      backfill: expect.closeTo(bytes / 1000, 3),
    });
    const vault = createFolderVault(join(chain.cwd, 'vault'));
    const clock = { now: readTestTime };
    const registry = { vault, clock, network: NetworkName.parse('acme'), by: 'a test' };
    const bucket = { bucket: 'bank-b-files', region: 'us-east-1', account: '333333333333' };
    await updateMember(registry, 'bank-b', { what: 'register', destination: { kind: 'bucket', ...bucket } });
    await updateMember(registry, 'bank-b', { what: 'set', chainFiles: false });
    const witnessed = await membersOf('--prices', 'dear.json');
    expect(line(witnessed, 'bank-b', 'Objects put')).toMatchObject({ how: '6, and 720 a month' });
    const files = (await Array.fromAsync(vault.list('chain/'))).filter(
      ({ key }) => key.includes('.rlp') && !key.endsWith('.json'),
    );
    const fileBytes = files.reduce((sum, { size }) => sum + size, 0);
    expect(line(witnessed, 'bank-b', 'Transfer')?.backfill).toBeCloseTo((bytes - fileBytes) / 1000, 3);
    const { stdout } = await runCli(['plan'], { cwd: chain.cwd });
    expect(stdout).toMatch(/Member bank-b {2}we pay \$\d+\.\d\d once and \$\d+\.\d\d a month; it pays/);
  });
});
