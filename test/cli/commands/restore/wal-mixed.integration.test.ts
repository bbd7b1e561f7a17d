import { randomUUID } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { formatIsoSeconds } from '#core/names.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { writeFakeBackrest } from '#test/support/postgres/fake-backrest.ts';
import { type RdsNetwork, startRdsNetwork } from '#test/support/restore/rds-network.ts';

const HOUR = 3_600_000;

describe('databases in RDS and on self-hosted servers', () => {
  let network: RdsNetwork;
  /** The end of the servers' archived logs, before that of the logs in RDS. */
  let archived: number;

  /** No server listens there. */
  const own = (name: string, more = ''): string =>
    `${name}: { postgres: { url: "postgres://canton@localhost/${name}?host=/nowhere"${more} } }`;
  const inRds = (name: string): string => `${name}: { rds: db-${name} }`;
  const logged = (name: string, server = name): string =>
    own(name, `, pgbackrest: { stanza: ${server}, data: /srv/${server} }`);
  const configure = async (sync: readonly string[], bank: readonly string[]): Promise<void> => {
    const node = (name: string, components: readonly string[]) =>
      `  - { name: ${name}, protocol: canton, components: { ${components.join(', ')} } }\n`;
    const yaml = `network: acme\nvault: { folder: ./vault }\nencryption: none\nsigning: { keyFile: ./signing-key.pem }\n`;
    const nodes = `nodes:\n${node('bank', bank)}${node('sync', sync)}`;
    await writeFile(join(network.folder, 'ledgerhold.yaml'), `${yaml}${nodes}`);
  };
  const plan = async (...args: string[]) => {
    const { exit, stdout, json } = await network.cli(['restore', 'plan', ...args, '--json']);
    return { exit, stdout, json: json() };
  };
  const partsIn = (json: Record<string, unknown>) =>
    Object.fromEntries(
      NetworkPlan.parse(json['plan']).parts.map(({ component, choice }) => [
        component,
        choice.kind === 'time' ? (Date.parse(choice.at) - archived) / 1000 : choice.kind,
      ]),
    );

  const writeArchive = (segments = {}, files = {}) =>
    writeFakeBackrest(join(network.folder, 'bin'), {
      backups: [{ segment: '1:1', stop: archived - 24 * HOUR }],
      segments: { '1:1': [], '1:2': [archived - 1], ...segments },
      files,
    });

  beforeAll(async () => {
    network = await startRdsNetwork();
    const { clock, folder } = network;
    archived = Math.ceil((clock.now - 900_000) / 1000) * 1000 - 1000;
    process.env['PATH'] = `${join(folder, 'bin')}:${process.env['PATH']}`;
    await network.backup('bank', clock.now - 4 * HOUR);
    await network.backup('sync', clock.now - 3 * HOUR);
    await network.backup('bank', clock.now - 2 * HOUR);
  });
  afterAll(async () => network[Symbol.asyncDispose]());
  beforeEach(() => writeArchive());

  test('a plan refuses a log whose two timelines both went on, until one is named', async () => {
    await writeArchive({ '2:2': [archived - HOUR] }, { '00000002.history': '1\t0/200000\ta test copy\n' });
    await configure([inRds('mediator'), inRds('sequencer')], [logged('app', 'b'), logged('participant', 'b')]);
    const planLatest = (...more: string[]) => plan('--node', 'bank', '--at', 'latest', '--out', randomUUID(), ...more);
    expect(await planLatest()).toMatchObject({ exit: 5, json: { error: { name: 'TimelinesDiverged' } } });
    for (const wrong of ['1', 'bank/app=0', 'sync/mediator=1'])
      expect((await planLatest('--timeline', wrong)).exit).toBe(2);
    const original = await planLatest('--timeline', 'bank/app=1');
    expect(partsIn(original.json)).toMatchObject({ app: 0, participant: 0 });
    expect(original.stdout).toContain('--target-timeline=current');
    expect((await planLatest('--timeline', 'bank/app=2')).stdout).toContain('--target-timeline=2');
  });

  test('a time that only the log before a step of the clock has passed is restored', async () => {
    await writeFakeBackrest(join(network.folder, 'bin'), {
      backups: [{ segment: '1:1', stop: archived - 24 * HOUR }],
      segments: { '1:1': [], '1:2': [archived - 60_000, archived], '1:3': [archived - HOUR] },
      storedAt: archived,
    });
    await configure([inRds('mediator'), inRds('sequencer')], [logged('participant')]);

    const { json } = await plan('--node', 'bank', '--at', formatIsoSeconds(archived - 30_000), '--out', randomUUID());
    expect(partsIn(json)).toMatchObject({ participant: -30 });
  });

  test('a plan warns of a later commit in a base backup that was made after the clock stepped back', async () => {
    const ago = (minutes: number) => archived - minutes * 60_000;
    await writeFakeBackrest(join(network.folder, 'bin'), {
      backups: [
        { segment: '1:1', stop: ago(600) },
        { segment: '1:3', stop: ago(50) },
      ],
      segments: { '1:1': [], '1:2': [ago(70), ago(10)], '1:3': [], '1:4': [ago(40), ago(1)] },
      segmentsStoredAt: { '1:1': ago(600), '1:2': ago(9), '1:3': ago(50), '1:4': archived },
    });
    await configure([inRds('mediator'), inRds('sequencer')], [logged('participant')]);
    const planAt = (at: number) =>
      network.cli(['restore', 'plan', '--node', 'bank', '--at', formatIsoSeconds(at), '--out', randomUUID()]);

    const { stderr } = await planAt(ago(20));
    expect(stderr).toContain(`the base backup backup-1:3 contains a commit of ${formatIsoSeconds(ago(10))}`);
    expect(stderr).toContain(`restore to ${formatIsoSeconds(ago(50))} or earlier`);

    expect((await planAt(ago(50))).stdout).toContain('--set=backup-1:1');
    for (const minutes of [50, 5]) expect((await planAt(ago(minutes))).stderr).not.toContain('contains a commit');
  });

  test('a plan warns of a state in the archived log that is too old', async () => {
    const old = archived - 40 * 24 * HOUR;
    await writeFakeBackrest(join(network.folder, 'bin'), {
      backups: [{ segment: '1:1', stop: old - HOUR }],
      segments: { '1:1': [], '1:2': [old - 1, archived - 1] },
    });
    await configure([inRds('mediator'), inRds('sequencer')], [logged('participant')]);
    const planAt = (at: string) =>
      network.cli(['restore', 'plan', '--node', 'bank', '--at', at, '--out', randomUUID()]);

    expect((await planAt(formatIsoSeconds(old))).stderr).toMatch(/bank\/participant comes back .* 40\.0 days old/);
    expect((await planAt('latest')).stderr).not.toContain('days old');
  });

  test('a second try follows the timeline that was live at its time', async () => {
    const segments = {
      '1:2': [archived - 4 * HOUR, archived - 2 * HOUR],
      '2:2': [archived - HOUR],
      '2:3': [archived - 1],
    };
    await writeFakeBackrest(join(network.folder, 'bin'), {
      backups: [
        { segment: '1:1', stop: archived - 24 * HOUR },
        { segment: '2:2', stop: archived - HOUR },
      ],
      segments: { '1:1': [], ...segments },
      files: { '00000002.history': '1\t0/200000\tthe first try\n' },
    });
    await configure([inRds('mediator'), inRds('sequencer')], [logged('app', 'b'), logged('participant', 'b')]);
    const planBefore = async (hours: number) => {
      const at = formatIsoSeconds(archived - hours * HOUR);
      const { json } = await plan('--node', 'bank', '--at', at, '--out', randomUUID());
      const [server] = NetworkPlan.parse(json['plan']).recoveries ?? [];
      return { hours: (archived - (server?.at ?? 0)) / HOUR, ...server?.recovery };
    };
    expect(await planBefore(3)).toEqual({ hours: 3, repo: 1, backup: 'backup-1:1', stop: 'time' });
    expect(await planBefore(1.5)).toEqual({ hours: 2, repo: 1, backup: 'backup-1:1', stop: { lsn: '0/200050' } });
    expect(await planBefore(0.5)).toEqual({ hours: 0.5, repo: 1, backup: 'backup-2:2', stop: 'time' });
  });

  test('one restore plan rolls RDS and self-hosted databases back to points in time, in order', async () => {
    await configure([logged('mediator'), logged('sequencer')], [inRds('app'), inRds('participant')]);
    const { exit, json } = await plan('--lost', 'sync/sequencer', '--at', 'latest', '--out', 'both');
    expect(exit).toBe(0);
    expect(partsIn(json)).toEqual({ app: -120, participant: -60, mediator: -60, sequencer: 0 });
    const { restores, servers, start } = NetworkPlan.parse(json['plan']);
    expect(start.map(({ run }) => run)).toContain('# start the node');
    expect(restores).toMatchObject([{ node: 'bank', to: formatIsoSeconds(archived - 120_000) }]);
    const targets = servers?.restore.flatMap(
      ({ run }) => /--stanza=(\w+) .*(--type=.*) --target-action/.exec(run)?.slice(1) ?? [],
    );
    const byTime = expect.stringMatching(/^--type=time /);
    expect(targets).toEqual(['sequencer', '--type=lsn --target=0/200028', 'mediator', byTime]);
    const runbook = await readFile(join(network.folder, 'both/runbook.md'), 'utf8');
    const steps = ['--stanza=sequencer --pg1', 'restore apply both/bank-2-log.json', 'restore check both/network.json'];
    const places = [...steps, 'ALTER SYSTEM SET archive_mode', '--type=full backup'].map((each) =>
      runbook.indexOf(each),
    );
    expect(places).toEqual(places.toSorted((a, b) => a - b));
    expect(places[0]).toBeGreaterThan(0);
  });

  test.each([
    [
      'on one server share a target time, and do not hold back their upstream in RDS',
      {
        sync: [inRds('mediator'), 'sequencer: { rdsCluster: db-sequencer }'],
        bank: [logged('app', 'b'), logged('participant', 'b')],
      },
      { app: 0, participant: 0, mediator: 540, sequencer: 600 },
    ],
    [
      'of one node may be in RDS and self-hosted',
      { sync: [inRds('mediator'), logged('sequencer')], bank: [inRds('app'), logged('participant')] },
      { app: -120, participant: -60, mediator: -60, sequencer: 0 },
    ],
    [
      'without WAL are restored from a consistent backup',
      { sync: [logged('mediator'), logged('sequencer')], bank: [own('app'), inRds('participant')] },
      { app: 'set', participant: -60, mediator: -60, sequencer: 0 },
    ],
    [
      'are restored from backups too if their upstream has no WAL',
      { sync: [inRds('mediator'), own('sequencer')], bank: [logged('app'), logged('participant')] },
      { app: 'set', participant: 'set', mediator: 'set', sequencer: 'set' },
    ],
  ])(
    'in a point-in-time restore across RDS and self-hosted servers, databases %s',
    async (_, { sync, bank }, expected) => {
      await configure(sync, bank);
      const { exit, json } = await plan(
        '--lost',
        'sync/sequencer',
        'bank/app',
        '--at',
        'latest',
        '--out',
        randomUUID(),
      );
      expect({ exit, parts: partsIn(json) }).toEqual({ exit: 0, parts: expected });
    },
  );

  test('a point-in-time restore plan also restores databases that were not lost, if they cannot be reached', async () => {
    await configure([inRds('mediator'), 'sequencer: { rdsCluster: db-sequencer }'], [own('app'), own('participant')]);
    const back = await plan('--lost', 'sync/sequencer', '--at', 'latest', '--out', 'silent');
    expect(back.exit).toBe(0);
    expect(partsIn(back.json)).toMatchObject({ app: 'set', participant: 'set', mediator: expect.any(Number) });
    const unread = { choice: { kind: 'stay' }, why: expect.stringMatching(/^its position cannot be read: /) };
    expect(NetworkPlan.parse(back.json['plan']).parts.slice(0, 2)).toMatchObject([
      { lost: false, rejected: [unread] },
      { lost: false, rejected: [unread] },
    ]);
    const stays = await plan('--lost', 'bank/app', '--to', '2100-01-01', '--out', 'refused');
    expect(stays).toMatchObject({ exit: 3, json: { error: { name: 'PositionUnread' } } });
  });

  test('of two sources, a run takes the backup of the one whose log is older, and the log of the other', async () => {
    await writeArchive({ '1:2': [archived - 5 * HOUR] });
    await configure(
      [inRds('mediator'), 'sequencer: { rdsCluster: db-sequencer }'],
      [logged('app'), inRds('participant')],
    );
    const planRun = async () => {
      const out = join(network.folder, randomUUID());
      await network.cli(['restore', 'run', '--dry-run', '--lost', 'sync/mediator', 'bank/app', '--out', out]);
      return partsIn({ plan: JSON.parse(await readFile(join(out, 'network.json'), 'utf8')) });
    };
    expect(await planRun()).toMatchObject({ app: 'set', mediator: 600 });
    const asked = await plan('--lost', 'sync/mediator', 'bank/app', '--at', 'latest', '--out', randomUUID());
    expect(partsIn(asked.json)).toMatchObject({ app: expect.any(Number), mediator: 600 });
  });

  test('a point-in-time restore is refused unless all of a node’s databases have WAL for that time', async () => {
    await configure([inRds('mediator'), logged('sequencer')], [logged('participant'), own('app')]);
    const alone = await plan('--node', 'bank', '--at', 'latest');
    expect(alone).toMatchObject({ exit: 2, json: { error: { message: expect.stringMatching(/^bank\/app must go/) } } });
    const late = await plan('--node', 'sync', '--at', formatIsoSeconds(archived + 120_000));
    expect(late).toMatchObject({ exit: 2, json: { error: { name: 'OutsideLog' } } });
  });
});
