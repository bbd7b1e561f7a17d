import { mkdir, utimes } from 'node:fs/promises';
import { describe, expect, test } from '@jest/globals';
import { isSetNode } from '#config/order.ts';
import { PLAIN_SETUP, renderRemedy } from '#core/checks/remedy.ts';
import type { CheckFinding } from '#core/checks/results.ts';
import { NetworkName, NodeName, toInstant } from '#core/names.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { judgeBackup, judgeBackupQueue } from '#features/checks/schedule-fit/backups.ts';
import { measureSnapshotCopies } from '#features/checks/schedule-fit/copies.ts';
import { judgeTaskDisk, judgeTest } from '#features/checks/schedule-fit/restore-tests.ts';
import { runDoctor } from '#features/doctor/doctor.ts';
import { toDoctorJson } from '#features/doctor/json.ts';
import { createContext } from '#features/shared/context.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { buildToyRun, createToySteps } from '#test/support/sets/toy-sets.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { getCopyProgressName, trackStallSeconds } from '#vault/copies/seen-progress.ts';
import { FORMAT_KEY, getManifestKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent } from '#vault/logs/documents.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

const folder = useStatusFolder();
const HOUR = 3600;
const atHour = (hours: number) => new Date(BACKED_UP_AT.getTime() + hours * HOUR * 1000);

const listWarnings = (findings: readonly CheckFinding[]): string[] =>
  findings
    .filter(({ level }) => level !== 'ok')
    .map(({ text, remedy = '' }) => `${text}. ${renderRemedy(remedy, PLAIN_SETUP).remedy}`);

async function readWarnings(more = '', nodes = [SET_NODE]): Promise<string[]> {
  const ctx = await folder.load(nodes, { more });
  // The files keep the dates that a test has given them.
  const report = await runDoctor(createContext({ ...ctx, convertFileTime: undefined }, ctx.findConfig() ?? ctx));
  const findings = report.findings.filter(({ check }) => check.id === 'schedule-fit');
  expect(findings).not.toEqual([]);
  return findings.filter(({ severity }) => severity !== 'ok').map(({ message, remedy }) => `${message}. ${remedy}`);
}

async function loadNode() {
  const node = (await folder.load([SET_NODE])).config.nodes.find(isSetNode);
  if (node === undefined) throw new Error('the config has no node');
  return node;
}

describe('a backup', () => {
  const slow = { everySeconds: 4 * HOUR, runSeconds: 5 * HOUR, spreadSeconds: 0, plainBytes: 500e9 };

  test('that takes five hours is reported once, with an interval that ends the warning', async () => {
    const steps = createToySteps(
      { vault: folder.openVault(), keys: folder.keys, now: () => BACKED_UP_AT },
      buildToyRun('one'),
    );
    const { captures } = steps.ports;
    const times = { startedAt: toInstant(atHour(-5)), endedAt: toInstant(BACKED_UP_AT) };
    steps.ports.captures = {
      ...captures,
      finish: async (...args) => ({ ...(await captures.finish(...args)), ...times }),
    };
    await steps.claim();
    await steps.capture();
    await steps.seal();

    const { findings } = toDoctorJson(await runDoctor(await folder.load([SET_NODE])));
    expect(findings.filter(({ text }) => text.includes('a backup takes 5 h'))).toMatchObject([
      { check: 'schedule', level: 'warn', remedy: 'Raise `every` to 12 hours.' },
    ]);
    expect(await readWarnings('', [SET_NODE.replace('4 hours', '12 hours')])).toEqual([]);
  });

  test.each([
    [{ rateLimit: 30e6 }, /Or raise `rateLimit`/],
    [{ rateLimit: 300e6 }, /to 12 hours\.$/],
    [{ fargate: { cpu: 1024, memory: 2048 } }, /`fargate.cpu` from 1024/],
    [
      { fargate: { cpu: 1024, memory: 2048 }, archiveOf: NodeName.parse('bank') },
      /`archive.every`.*`archive.fargate.cpu`/,
    ],
  ] as const)('with %j gets advice for what limits it', async (settings, advice) => {
    const node = { ...(await loadNode()), ...settings };
    expect(listWarnings(judgeBackup({ ...slow, node }))).toEqual([expect.stringMatching(advice)]);
  });

  test.each([
    [{ limitedBy: 'connection' }, {}, /`dumpJobs: 4`.*5 more connections.*cache/],
    [{ limitedBy: 'connection' }, { dumpJobs: 4 }, /before `dumpJobs` was set, so check again/],
    [{ limitedBy: 'connection' }, { rateLimit: 30e6 }, /Or raise `rateLimit`[^`]*$/],
    [{ dumpJobsUnused: 'the server is full' }, { dumpJobs: 4 }, /did not use `dumpJobs`: the server is full\.$/],
    [{ limitedBy: 'connection' }, { dumpJobs: 1 }, /`dumpJobs: 4`/],
    [{ suggestedJobsUnused: 'the server is full' }, {}, /could not use several connections: the server is full\.$/],
    [{}, {}, /to 12 hours\.$/],
  ])('with the notes %j and %j is advised `dumpJobs` only if that helps', async (notes, settings, advice) => {
    const node = { ...(await loadNode()), ...settings };
    expect(listWarnings(judgeBackup({ ...slow, node, notes }))).toEqual([expect.stringMatching(advice)]);
  });

  test('is warned of before `maxSpread` fails it', async () => {
    const backup = { ...slow, node: await loadNode(), everySeconds: 24 * HOUR, spreadSeconds: 5 * HOUR };
    expect(listWarnings(judgeBackup(backup))).toEqual([expect.stringContaining('Raise `maxSpread` to 8 hours')]);
  });

  test('of ten minutes fits one `serve` for 90 nodes, but not for 100', () => {
    const judge = (length: number) =>
      listWarnings(judgeBackupQueue(Array.from({ length }, () => ({ ...slow, runSeconds: 600 }))));
    expect(judge(90)).toEqual([]);
    expect(judge(100)).toEqual([expect.stringContaining('at least 6 hours')]);
  });
});

test.each([
  { name: 'fast copies', lags: [0.5, 0.5], createdAt: -99, expected: [] },
  { name: 'one outage', lags: [0.5, 3.2], createdAt: -99, expected: [] },
  { name: 'the fill of a new second vault', lags: [9, 5], createdAt: -15, expected: [] },
  {
    name: 'copies beyond the alarm',
    lags: [3.2, 3.2],
    createdAt: -99,
    expected: [/3 h 12 min.*after 2 h.*`secondVault`/],
  },
  { name: 'copies that fall behind', lags: [5, 6], createdAt: -99, expected: [/after 2 h/, /`every` to 8 hours/] },
])('doctor judges $name', async ({ lags, createdAt, expected }) => {
  const setTime = (path: string, hour: number) => utimes(folder.resolve(path), atHour(hour), atHour(hour));
  for (const slot of ['one', 'two']) await folder.sealSet(slot);
  await copyMissingVaultObjects(folder.openVault(), createFolderVault(folder.resolve('second')));

  await setTime(`second/${FORMAT_KEY}`, createdAt);
  for (const [index, lag] of lags.entries()) {
    const key = getManifestKey('toy-1', index + 1);
    await setTime(`vault/${key}`, 4 * index - 20);
    await setTime(`second/${key}`, 4 * index - 20 + lag);
  }

  expect(await readWarnings('secondVault: { folder: ./second }')).toEqual(
    expected.map((each) => expect.stringMatching(each)),
  );
});

test('copies of snapshots are measured by their recorded progress, without the one that may still run', async () => {
  const vault = folder.openVault();
  await folder.sealSet('one');
  const first = Manifest.parse(await findNewestManifest(vault, 'toy-1'));
  const components = first.components.map((each) => ({
    ...each,
    artifacts: each.artifacts.map((file) => ({ ...file, key: `${file.key}.snapshot.json` })),
  }));

  for (const [index, hours] of [14, 13, 1].entries()) {
    const manifest = Manifest.parse({
      ...first,
      components,
      seq: index + 2,
      slot: `slot-${index}`,
      previous: first.signer,
    });
    await putDocumentIfAbsent(vault, getManifestKey('toy-1', manifest.seq), manifest);
    await trackStallSeconds(vault, { ...manifest, component: getCopyProgressName('app', 1) }, 99, atHour(hours));
  }

  expect(await measureSnapshotCopies(vault, 'toy-1')).toBe(13 * HOUR);
});

describe('restore tests', () => {
  const digest = sha256(new Uint8Array());
  const buildRecord = (node: string, hours: number, steps: DrillRecord['steps'] = []): DrillRecord => ({
    format: 'ledgerhold/drill/1',
    network: NetworkName.parse('toy-net'),
    node: NodeName.parse(node),
    set: `${node}/1`,
    manifest: digest,
    signer: digest,
    startedAt: toInstant(atHour(-hours)),
    endedAt: toInstant(BACKED_UP_AT),
    outcome: 'passed',
    steps,
    rtoMilliseconds: 1,
  });

  test('of `serve` must fit their interval together', async () => {
    const nodes = [SET_NODE, SET_NODE.replace('toy-1', 'toy-2').replace('/p"', '/q"')];
    for (const node of ['toy-1', 'toy-2'])
      await recordDrill(folder.openVault(), folder.keys.signer, buildRecord(node, 15));

    expect(await readWarnings('restoreTests: { every: 1 day }', nodes)).toEqual([
      expect.stringMatching(/1 day 6 h in all.*`restoreTests.every` to 2 days/),
    ]);
    expect(await readWarnings('restoreTests: { every: 2 days }', nodes)).toEqual([]);
  });

  test('of `serve` need their folder to exist', async () => {
    const setting = 'restoreTests: { every: 7 days, dir: ./scratch }';
    await folder.sealSet('one');
    expect(await readWarnings(setting)).toEqual([expect.stringMatching(/scratch does not exist\. Create that folder/)]);

    await mkdir(folder.resolve('scratch'));
    expect(await readWarnings(setting)).toEqual([]);
  });

  test('on AWS are compared with the time limits of their runner', async () => {
    const node = await loadNode();
    const judge = (runner: 'fargate' | 'lambda', record: DrillRecord) =>
      listWarnings(judgeTest({ node, runner, record })).join();
    const unread = { name: 'open app', milliseconds: 781_000, outcome: 'unknown', text: '' } as const;

    expect(judge('fargate', buildRecord('toy-1', 7))).toBe('');
    expect(judge('fargate', buildRecord('toy-1', 20))).toMatch(/after 23 h.*`aws.drills.fargate`/);
    expect(judge('lambda', buildRecord('toy-1', 7))).toContain('after 8 h');
    expect(judge('lambda', buildRecord('toy-1', 1, [unread]))).toContain('cannot read the files of app');
    expect(judge('lambda', buildRecord('toy-1', 1, [{ ...unread, milliseconds: 5 }]))).toBe('');
  });

  test('in Fargate are advised a larger disk only if there is one', async () => {
    const node = await loadNode();
    const plan = { nodes: [{ node: node.name }], everyDays: 7, size: { cpu: 2048, memory: 8192, disk: 50 } } as const;
    const judge = (gib: number) => listWarnings(judgeTaskDisk(node, gib * 2 ** 30, plan, 'aws.drills.fargate')).join();

    expect(judge(40)).toBe('');
    expect(judge(100)).toContain('Raise `disk` in `aws.drills.fargate` to at least 102');
    expect(judge(900)).toContain('on a machine of yours');
  });
});
