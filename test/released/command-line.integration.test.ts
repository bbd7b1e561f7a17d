import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { StoredRestorePlan } from '#core/restore/stored-plan.ts';
import { runCli } from '../support/cli/cli.ts';
import { getTimeAfterReleases, RELEASED, RELEASES, readReleasedLines, unpackRelease } from '../support/released.ts';

const now = getTimeAfterReleases;
const VAULT = ['--vault', 'vault', '--public-key', 'public-key.pem'];

describe('commands and options of the last release', () => {
  const options = Map.groupBy(readReleasedLines('options.txt'), (line) => line.replace(/ ?--.*/, ''));

  test.each([...options])('the command %s still has its options', async (command, given) => {
    const words = command === '(every)' ? [] : command.split(' ');
    const help = await runCli([...words, '--help'], { cwd: tmpdir() });
    expect(help.exit).toBe(0);
    const known = new Set(help.stdout.match(/--[a-z0-9-]+/g));
    expect(given.flatMap((line) => line.match(/--.*/) ?? []).filter((option) => !known.has(option))).toEqual([]);
  });
});

describe('what the releases stored', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
    for (const release of RELEASES) unpackRelease(release, join(folder, release));
  });
  afterAll(() => rmSync(folder, { recursive: true }));
  const verify = (cwd: string, vault: string) =>
    runCli(['verify', '--all', '--json', '--vault', vault, '--public-key', 'public-key.pem'], {
      cwd: join(folder, cwd),
      now,
    });

  test.each(RELEASES)('an earlier release’s vault (%s) still verifies, with the same JSON fields', async (release) => {
    const result = await verify(release, 'vault');
    expect(result.exit).toBe(0);
    // The sentence beside the code of a caveat is for people, and may be reworded.
    const anyText = (key: string, value: unknown) =>
      ['claimed', 'skipped'].includes(key) && Array.isArray(value)
        ? value.map((caveat: object) => ({ ...caveat, text: expect.any(String) }))
        : value;
    const recorded = readFileSync(join(RELEASED, release, 'verify.json'), 'utf8');
    const expected = JSON.parse(recorded, anyText);
    // The vault is unpacked in another folder.
    if ('vault' in expected) expected.vault = expect.stringMatching(/^file:.*\/vault$/);
    expect(result.json()).toMatchObject(expected);
  });

  test.each(RELEASES)('an earlier release’s vault (%s) raises no "never verified" alarm', async (release) => {
    const { sets } = JSON.parse(readFileSync(join(RELEASED, release, 'verify.json'), 'utf8')) as {
      sets: { sealedAt: string }[];
    };
    // The fourth release's node may lose only a minute.
    const now = () => new Date(Math.max(...sets.map(({ sealedAt }) => Date.parse(sealedAt))) + 30_000);
    const args = ['status', '--check', '--json', ...VAULT];
    const { assessment } = (await runCli(args, { cwd: join(folder, release), now })).json();
    expect(assessment).toMatchObject({
      needsAttention: false,
      findings: expect.arrayContaining([expect.objectContaining({ id: 'confirmations', severity: 'warn' })]),
    });
  });

  test.each(RELEASES)('a member’s chain backup from an earlier release (%s) still verifies', async (release) => {
    const result = await verify(release, 'm/a/ledgerhold/my-validator/bank-a');
    expect(result.json()).toMatchObject({ code: 'PROVEN', chains: [{ node: 'consortium', files: 2 }] });
  });

  test('a hold of the ninth release still counts, and a released hold does not', async () => {
    const { sets } = (await runCli(['list', '--json', ...VAULT], { cwd: join(folder, 'ninth'), now })).json();
    const held = (sets as { set: string; keptFor?: string[] }[]).filter(({ keptFor }) => keptFor !== undefined);
    expect(held).toMatchObject([{ set: 'validator-1/3', keptFor: ['on hold: An audit (root@vm)'] }]);
  });

  test('the ranges that the ninth release noted still form the history', async () => {
    // Only a backup that was read in the last week allows pruning.
    const now = () => new Date('2027-01-05T10:40:00Z');
    const args = ['history', '--node', 'validator-1', '--json', ...VAULT];
    const before = { boundary: null, ranges: [{ after: '0', to: '61' }], gaps: [] };
    const after = { boundary: 'recovery', ranges: [{ after: '0', to: '83' }], gaps: [] };
    expect((await runCli(args, { cwd: join(folder, 'ninth'), now })).json()).toMatchObject({
      status: 'connected',
      components: [{ component: 'participant', stretches: [before, after], prunable: { upTo: '83' } }],
    });
  });

  test('MultiChain backups of an earlier release still verify', async () => {
    const result = await verify('second/multichain', 'vault');
    expect(result.json()).toMatchObject({ code: 'PROVEN', heads: [{ node: 'master' }, { node: 'replica' }] });
  });

  test.each(RELEASES.slice(2))(
    'an off-site vault written by an earlier release (%s) still verifies',
    async (release) => {
      expect((await verify(release, 'second')).json()).toMatchObject({ code: 'PROVEN' });
    },
  );

  test.each([
    ['third', 'reports/report-20261226T165500Z-94c096e0.html'],
    ['fourth', 'reports/report-20261228T110236Z-204686e6.html'],
    ['fifth', 'reports/report-20261229T083641Z-fa45a5e7.html'],
    ['sixth', 'reports/report-20261230T050508Z-767fb84a.html'],
    ['seventh', 'reports/report-20261231T034706Z-bdb593ff.html'],
    ['eighth', 'reports/report-20261231T143810Z-96c8be9b.html'],
    ['ninth', 'reports/report-20270101T021348Z-5bc763e7.html'],
    ['tenth', 'reports/report-20270102T053832Z-2668cdff.html'],
    ['eleventh', 'reports/report-20270103T042913Z-08620e2c.html'],
    ['twelfth', 'reports/report-20270104T023640Z-83718f04.html'],
    ['thirteenth', 'reports/report-20270104T151720Z-32decb74.html'],
    ['fourteenth', 'reports/report-20270105T093349Z-ae36b670.html'],
    ['fifteenth', 'reports/report-20270108T184334Z-d66dc60c.html'],
  ])('a signed compliance report from an earlier release (%s) still verifies', async (release, report) => {
    const args = ['verify', '--report', report, '--public-key', 'public-key.pem'];
    expect((await runCli(args, { cwd: join(folder, release), now })).exit).toBe(0);
  });

  test('the reads, restore tests and key confirmations that an earlier release recorded still count', async () => {
    // A read counts for a week.
    const options = { cwd: join(folder, 'fourth'), now: () => new Date('2027-01-04T04:10:00Z') };
    const { assessment } = (await runCli(['status', '--json', ...VAULT], options)).json();
    const tested = { state: 'good', backup: 'validator-1/3' };
    expect(assessment).toMatchObject({
      recovery: [
        { backup: 'validator-1/5', read: { state: 'good' }, restoreTested: tested, keyConfirmed: tested },
        { backup: 'consortium/3', read: { state: 'good' } },
      ],
    });
  });

  test('the pgBackRest backups of an earlier release are still listed with their labels', async () => {
    const result = await runCli(['list', '--json', ...VAULT], { cwd: join(folder, 'fourth/pgbackrest'), now });
    const sets = ['122951I', '122956I'].map((label) => ({
      verdict: 'proven',
      signature: 'good',
      findings: [{ about: `pgbackrest:participant:repo1/20261228-122945F_20261228-${label}` }],
    }));
    expect(result.json()).toMatchObject({ sets });
  });

  test.each([
    ['third/restore.json', StoredRestorePlan],
    ['fourth/restore.json', StoredRestorePlan],
    ['fourth/pgbackrest/restore.json', StoredRestorePlan],
    ['fourth/chain-restore.json', ChainRestorePlan],
    ['fourth/canton/network/network.json', NetworkPlan],
    ['fourth/canton/network/sync-1.json', StoredRestorePlan],
    ['fifth/restore.json', StoredRestorePlan],
    ['sixth/restore.json', StoredRestorePlan],
    ['seventh/restore.json', StoredRestorePlan],
    ['eighth/restore.json', StoredRestorePlan],
    ['ninth/restore.json', StoredRestorePlan],
    ['tenth/restore.json', StoredRestorePlan],
    ['eleventh/restore.json', StoredRestorePlan],
    ['twelfth/restore.json', StoredRestorePlan],
    ['twelfth/planned/restore.json', StoredRestorePlan],
    ['twelfth/paired/restore.json', StoredRestorePlan],
    ['twelfth/paired/network/network.json', NetworkPlan],
    ['twelfth/paired/network/net-1.json', StoredRestorePlan],
    ['thirteenth/restore.json', StoredRestorePlan],
    ['thirteenth/planned/restore.json', StoredRestorePlan],
    ['fourteenth/restore.json', StoredRestorePlan],
    ['fourteenth/planned/restore.json', StoredRestorePlan],
    ['fifteenth/restore.json', StoredRestorePlan],
    ['fifteenth/planned/restore.json', StoredRestorePlan],
  ])('the restore plan %s of an earlier release is still read with all its fields', (file, schema) => {
    const plan = JSON.parse(readFileSync(join(folder, file), 'utf8')) as Record<string, unknown>;
    expect(schema.parse(plan)).toMatchObject(plan);
  });

  test.each([
    // The fourth release's plans do not say which keys and packages their backups lack.
    ['fourth', 'PLAN_UNREADABLE', ['validator-1', 'consortium']],
    ['fourth/canton', 'PLAN_UNREADABLE', ['sync']],
    ['fourth/pgbackrest', 'PLAN_UNREADABLE', ['bank']],
    ['twelfth/planned', 'APPROVED', ['bank']],
    ['twelfth/paired', 'APPROVED', ['net']],
    ['thirteenth/planned', 'APPROVED', ['bank']],
    ['fourteenth/planned', 'APPROVED', ['bank']],
    ['fifteenth/planned', 'APPROVED', ['bank']],
  ])(
    'a new machine gets the config that an earlier release stored, and judges its plan (%s: %s)',
    async (site, code, nodes) => {
      const cwd = mkdtempSync(join(folder, 'machine-'));
      for (const name of ['vault', 'public-key.pem', 'restore.json'])
        cpSync(join(folder, site, name), join(cwd, name), { recursive: true });
      const run = async (...args: string[]) => (await runCli([...args, '--json'], { cwd, now })).json();
      expect(await run('init', ...VAULT)).toMatchObject({ code: 'WRITTEN', nodes });
      expect(await run('restore', 'approve', 'restore.json', '--vault', 'vault')).toMatchObject({ code });
    },
  );
});
