import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import type { Counter, KnownReading } from '#core/sets/positions.ts';
import { Run } from '#core/sets/run.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { writeFakeBackrest } from '#test/support/postgres/fake-backrest.ts';
import { generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';

const BEGIN = Date.parse('2026-11-01T00:00:00Z');
const DAY_MS = 86_400_000;
const keys = generateKeys();

const time = (name: string, second: number): Counter => ({
  name,
  scope: 'sync',
  value: String((BEGIN + second * 1000) * 1000),
  unit: 'microseconds',
  source: 'test',
});
const offset = (name: string, value: number): Counter => ({
  name,
  value: String(value),
  unit: 'offset',
  source: 'test',
});
const sequencer = (second: number, more: Partial<KnownReading> = {}): KnownReading => ({
  status: 'known',
  role: 'sequencer',
  identity: 'SEQ::sync',
  counters: [time('position', second)],
  members: ['PAR::bank', 'PAR::shop'],
  servesFrom: [],
  ...more,
});
const participant = (second: number, more: Partial<KnownReading> = {}): KnownReading => ({
  status: 'known',
  role: 'participant',
  identity: 'PAR::bank',
  counters: [offset('ledger-end', second), time('sequenced-ts', second)],
  ...more,
});
const app = (value: number): KnownReading => ({
  status: 'known',
  role: 'app',
  identity: null,
  counters: [offset('ingested-offset', value)],
  readsFrom: ['PAR::bank'],
});

let folder = '';
let clock = BEGIN;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-network-'));
  clock = BEGIN;
  await writeFile(join(folder, 'own.pem'), keys.publicKey);
  await writeFile(join(folder, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
});
afterEach(() => rm(folder, { recursive: true }));

async function backUp(node: string, ...readings: KnownReading[]): Promise<void> {
  clock += 3_600_000;
  const now = new Date(clock);
  const components = Run.shape.components.parse(readings.map(({ role }) => ({ component: role, role })));
  await runToyBackup(
    { vault: createFolderVault(join(folder, 'vault')), keys, protocol: canton, now: () => now },
    now.toISOString().replace('.000', ''),
    { node: NodeName.parse(node), protocol: 'canton', components },
    Object.fromEntries(readings.map((reading) => [reading.role, reading])),
  );
}

/** No database of this config answers. */
function writeConfig(nodes: Readonly<Record<string, readonly string[]>>, more = ''): Promise<void> {
  const component = (role: string) =>
    `${role}: { postgres: { url: "postgres://canton@localhost/${role}?host=/nowhere" } }`;
  const lines = Object.entries(nodes).map(
    ([name, roles]) =>
      `  - { name: ${name}, protocol: canton, ${more}components: { ${roles.map(component).join(', ')} } }\n`,
  );
  const head =
    'network: toy-net\nvault: { folder: ./vault }\nencryption: none\nsigning: { keyFile: ./signing-key.pem }\n';
  return writeFile(join(folder, 'ledgerhold.yaml'), `${head}nodes:\n${lines.join('')}`);
}

const plan = (...args: string[]) =>
  runCli(['restore', 'plan', '--public-key', 'own.pem', ...args], { cwd: folder, now: () => new Date(clock + 1000) });
const planFromVault = (...args: string[]) => plan('--vault', './vault', ...args);

describe('the newest backup of a participant is ahead of its sequencer’s', () => {
  beforeEach(async () => {
    await backUp('bank', participant(10));
    await backUp('sync', sequencer(20));
    await backUp('bank', participant(30));
  });
  const AHEAD = 'bank/participant: it is 10.000000 s ahead of sync/sequencer of sync/1';

  test('restore plan picks consistent sequencer and participant backups without a config', async () => {
    expect((await planFromVault('--lost', 'bank', 'sync', '--json')).json()).toMatchObject({
      plans: [
        {
          set: 'sync/1',
          otherNodes: [{ node: 'bank', set: 'bank/1', conflicts: [AHEAD] }],
          outside: [
            { source: 'sync/sequencer', upTo: '2026-11-01T00:00:20.000000Z', members: ['PAR::bank', 'PAR::shop'] },
          ],
        },
        { set: 'bank/1', passedOver: [{ id: 'bank/2', why: [AHEAD] }], outside: [] },
      ],
    });
    expect(await planFromVault('--lost', 'bank/participant')).toMatchObject({
      exit: 2,
      stderr: expect.stringContaining('entire nodes: bank, sync'),
    });
  });

  test('`restore plan` warns that a Canton node would fork if its backup is newer than its sequencer’s', async () => {
    const warning = 'no backup of sync fits with this plan: restoring both would fork the network';
    expect(await planFromVault('--set', 'bank/2', '--runbook')).toMatchObject({
      exit: 0,
      stdout: expect.stringContaining(warning),
      stderr: expect.stringContaining(warning),
    });
    expect(await readFile(join(folder, 'restore-bank-2.md'), 'utf8')).toContain(warning);
  });

  test('`restore plan` warns of a fork even if the Canton sequencer involved is not in the config', async () => {
    await writeConfig({ bank: ['participant'] });
    expect((await plan('--json')).json()).toMatchObject({ set: 'bank/1' });
    expect((await plan('--lost', 'bank')).stdout).toContain('no backup of sync fits with this plan');
  });

  test('restore plan suggests a working command for a sequencer that is not in the config', async () => {
    await writeConfig({ bank: ['participant'] });
    const [, printed = ''] = /`ledgerhold (restore plan --set sync.*?)`/.exec((await plan()).stdout) ?? [];
    const { json } = await runCli([...printed.split(' '), '--json'], { cwd: folder, now: () => new Date(clock) });
    expect(json()).toMatchObject({ set: 'sync/1', otherNodes: [{ node: 'bank', set: 'bank/1' }] });
  });

  test('restore plan picks a participant’s newest backup even if its Canton sequencer was renamed', async () => {
    await backUp('renamed', sequencer(40));
    expect((await planFromVault('--node', 'bank', '--json')).json()).toMatchObject({
      set: 'bank/2',
      otherNodes: [{ node: 'renamed', set: 'renamed/1' }],
    });
  });

  test('if a Canton sequencer’s newest backup is damaged, its participant also gets an older backup', async () => {
    await backUp('sync', sequencer(40));
    const files = await readdir(join(folder, 'vault'), { recursive: true });
    const damaged = join(
      folder,
      'vault',
      files
        .filter((file) => /sync.*sequencer\.bin$/.test(file))
        .toSorted()
        .at(-1) ?? '',
    );
    const bytes = await readFile(damaged);
    await rm(damaged);
    await writeFile(damaged, Buffer.alloc(bytes.length));
    expect((await planFromVault('--lost', 'bank', 'sync', '--full', '--json')).json()).toMatchObject({
      code: 'PLANNED',
      plans: [{ set: 'sync/1' }, { set: 'bank/1' }],
    });
  });

  test('restore plan exits with 5 if the chosen backups are inconsistent', async () => {
    await backUp('sync', sequencer(900, { servesFrom: [time('position', 500)] }));
    expect(await planFromVault('--lost', 'bank', 'sync')).toMatchObject({
      exit: 5,
      stdout: expect.stringContaining('These plans do not fit together'),
    });
  });

  test.each<[string, Record<string, string[]>, string]>([
    ['in the config', { sync: ['sequencer'] }, 'bank/participant: it is later than sync/sequencer of sync/1'],
    ['only in the vault', {}, 'no backup of sync fits with this plan'],
  ])(
    'a point-in-time restore plan warns if a Canton node would be ahead of its sequencer (%s)',
    async (_, others, caution) => {
      await writeConfig({ bank: ['participant'], ...others });
      const config = await readFile(join(folder, 'ledgerhold.yaml'), 'utf8');
      await writeFile(
        join(folder, 'ledgerhold.yaml'),
        config.replace('/nowhere"', '$&, pgbackrest: { stanza: b, data: /b }'),
      );
      await writeFakeBackrest(join(folder, 'bin'), {
        backups: [{ segment: '1:1', stop: BEGIN }],
        segments: { '1:1': [clock] },
      });
      const env = { PATH: `${join(folder, 'bin')}:/usr/bin:/bin` };
      const args = ['restore', 'plan', '--node', 'bank', '--at', 'latest'];
      expect(await runCli(args, { cwd: folder, env, now: () => new Date(clock) })).toMatchObject({
        exit: 0,
        stdout: expect.stringContaining(caution),
      });
    },
  );

  test('a restore plan compares a Canton node with its sequencer’s backup if the sequencer is unreachable', async () => {
    await writeConfig({ bank: ['participant'], sync: ['sequencer'] });
    expect((await plan('--node', 'bank', '--json')).json()).toMatchObject({ misfits: [AHEAD] });
  });

  test('a Canton sequencer’s restore plan warns that other operators’ nodes may need a rollback', async () => {
    await writeConfig({ bank: ['participant'], sync: ['sequencer'] });
    const { stdout } = await plan('--lost', 'sync', 'bank', '--out', 'night');
    for (const text of [stdout, await readFile(join(folder, 'night/runbook.md'), 'utf8')]) {
      expect(text).toContain('to 2026-11-01T00:00:20.000000Z or earlier if they have a later event: PAR::shop.');
      expect(text.match(/start a new server/g)).toHaveLength(1);
      expect(text.match(/ALTER ROLE "?canton"? CREATEDB/g)).toHaveLength(1);
    }
  });
});

test('a restore plan skips a Canton participant’s backup that lacks old events which its app still needs', async () => {
  await writeConfig({ bank: ['app', 'participant'] });
  await backUp('bank', app(10), participant(10));
  await backUp('bank', participant(50, { servesFrom: [offset('ledger-end', 40)] }));
  const { json } = await plan('--lost', 'bank', '--json');
  expect(json()['plan']).toMatchObject({
    parts: [
      { choice: { set: 'bank/1' } },
      {
        choice: { set: 'bank/1' },
        rejected: [{ why: 'it has pruned 30 past bank/app of bank/1, which cannot catch up' }],
      },
    ],
  });
});

describe('backups of 35 days ago', () => {
  const WAIVED = { accepted: [{ hazard: 'old', why: expect.stringContaining('does not apply') }] };
  const backUpAll = async (source: KnownReading) => {
    await backUp('all', app(5), participant(10), source);
    clock += 35 * DAY_MS;
  };

  test('a Canton backup past the age limit can be restored with the entire network, but not in part', async () => {
    await backUpAll(sequencer(20));
    expect((await planFromVault('--json')).json()).toMatchObject({ set: 'all/1', plan: WAIVED });
    expect(await planFromVault('--only', 'app')).toMatchObject({
      exit: 5,
      stderr: expect.stringContaining('--accept old'),
    });
    await writeConfig({ all: ['app', 'participant', 'sequencer'] });
    expect(await plan('--lost', 'all', '--out', 'night')).toMatchObject({ exit: 0 });
    expect(JSON.parse(await readFile(join(folder, 'night/all-1.json'), 'utf8'))).toMatchObject(WAIVED);
  });

  test.each<[string, KnownReading, string]>([
    ['another sequencer may have kept running', sequencer(20, { peers: ['SEQ::other'] }), ''],
    ['the backup does not list the members', sequencer(20, { members: undefined }), ''],
    ['the config has a limit of its own', sequencer(20), 'maxSetAge: 20 days, '],
  ])('restoring backups that are too old to catch up needs `--accept old` if %s', async (_, source, limit) => {
    await backUpAll(JSON.parse(JSON.stringify(source)));
    await writeConfig({ all: ['app', 'participant', 'sequencer'] }, limit);
    expect(await plan('--lost', 'all')).toMatchObject({
      exit: 5,
      stdout: expect.stringContaining('all/sequencer: plan again with `--accept old`'),
    });
    expect(await plan('--lost', 'all', '--accept', 'old')).toMatchObject({ exit: 0 });
  });

  test('without a config, Canton backups past the age limit can be restored only if every node is lost', async () => {
    await backUp('bank', participant(10));
    await backUp('sync', sequencer(20));
    clock += 35 * DAY_MS;
    expect(await planFromVault('--lost', 'bank')).toMatchObject({ exit: 5 });
    expect((await planFromVault('--lost', 'bank', 'sync', '--json')).json()).toMatchObject({
      plans: [{ plan: WAIVED }, { plan: WAIVED }],
    });
  });

  test('a Canton participant’s backup is refused if the events it needs to catch up have been pruned', async () => {
    await backUp('bank', participant(10));
    clock += 35 * DAY_MS;
    await backUp('sync', sequencer(900, { servesFrom: [time('position', 500)] }));
    await writeConfig({ bank: ['participant'], sync: ['sequencer'] });
    expect(await plan('--lost', 'bank', 'sync')).toMatchObject({
      exit: 5,
      stdout: expect.stringMatching(/bank\/1: it cannot catch up: it is 490.000000 s before .* pruned/),
    });
  });
});
