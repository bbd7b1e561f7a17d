import { execFile } from 'node:child_process';
import { mkdtemp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { Assessment, type HealthFinding } from '#core/checks/findings.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { checkPositionInvariants } from '#features/checks/databases/positions.ts';
import { canton } from '#protocols/canton/canton.ts';
import { BATCH_COMMANDS } from '#protocols/canton/orderer/batches.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { recover } from '../../support/restore/recover.ts';
import { createSequencerSite, SEQUENCERS, type SequencerSite } from '../../support/sets/sequencer-site.ts';

const NOTHING_ADDED = ['outside-members', ...[...SEQUENCERS, 'bank'].map((name) => `additions-${name}`)];
const ANSWERS = ['--stay', '1 second', '--done', ...NOTHING_ADDED];

/** Backs all nodes up at block 20, and loses some at `height`. */
async function loseAt(height: number, lost: readonly string[], nodes = ['bank', ...SEQUENCERS]) {
  const site = await createSequencerSite(nodes);
  await site.advance(20);
  await site.backUp(nodes);
  await site.advance(height);
  await site.lose(lost);
  return site;
}

const findFork = (status: Readonly<Record<string, unknown>>): HealthFinding | undefined =>
  Assessment.parse(status['assessment']).findings.find(({ problem }) => problem === 'SEQUENCERS_FORKED');

let plans = 0;

async function plan(site: SequencerSite, ...args: string[]) {
  plans += 1;
  const result = await site.run(['restore', 'plan', '--out', `plan-${plans}`, '--json', '--lost', ...args]);
  const { restores, cautions } = NetworkPlan.parse(result.json()['plan']);
  return { restored: restores.map(({ node }) => node).toSorted(), text: cautions.map(({ text }) => text).join('\n') };
}

describeWithPostgres('a synchronizer with four sequencers', () => {
  test('one lost sequencer is recovered alone, and is refused if a member is ahead of every survivor', async () => {
    await using site = await loseAt(400, ['s1']);
    expect(await plan(site, 's1')).toEqual({
      restored: ['s1'],
      text: expect.stringMatching(/Survivors with every block since the backup: s2\/sequencer at block 400/),
    });

    await site.advance(410, ['bank']);
    expect((await site.run(['restore', 'run', '--node', 's1', '--dry-run', '--json'])).stdout).toMatch(/would fork/);
    await site.advance(410, ['s2']);

    await using _ = await site.runNodes(['s2', 's3', 's4', 'bank']);
    expect(await recover(site.run, ['--node', 's1', ...ANSWERS])).toMatchObject({ nodes: ['s1'] });
    expect(await site.listStarts()).toEqual(['s1']);
  });

  test('peers that cannot be read count only if the operator confirms them', async () => {
    await using site = await loseAt(400, ['s1'], ['bank', 's1']);
    expect(await plan(site, 's1')).toEqual({
      restored: ['bank', 's1'],
      text: expect.stringMatching(/--accept unseen-peers/),
    });
    expect(await plan(site, 's1', '--accept', 'unseen-peers')).toMatchObject({ restored: ['s1'] });

    await using _ = await site.runNodes(['s2', 's3', 's4', 'bank']);
    const args = ['--node', 's1', '--accept', 'unseen-peers', ...ANSWERS];
    expect(await recover(site.run, args, { 'same-blocks': () => {} })).toMatchObject({ asked: ['same-blocks'] });
  });

  test('survivors that have pruned the missing blocks are no help', async () => {
    await using site = await loseAt(400, ['s1']);
    for (const name of ['s2', 's3']) await site.sql(name, 'INSERT INTO ord_output_lower_bound VALUES (5, 200)');

    expect((await plan(site, 's1')).restored).toEqual(['bank', ...SEQUENCERS]);
  });

  test('a lone survivor counts as the newest state, and goes back too if it is too far ahead', async () => {
    await using site = await loseAt(200, ['s1', 's2', 's3']);
    expect((await plan(site, 's1', 's2', 's3')).restored).toEqual(['bank', 's1', 's2', 's3']);

    await site.advance(300, ['s4']);
    expect(await plan(site, 's1', 's2', 's3')).toEqual({
      restored: ['bank', ...SEQUENCERS],
      text: expect.stringMatching(/s4\/sequencer has survived.*gives up blocks 21 to 300/),
    });
  });

  test('three lost ones start around the survivor, and the participant gets its later events again', async () => {
    await using site = await loseAt(200, ['s1', 's2', 's3']);
    await using _ = await site.runNodes(['s4']);

    await recover(site.run, ['--lost', 's1', 's2', 's3', ...ANSWERS]);
    expect(await site.listStarts()).toEqual(['s1', 's2', 's4', 's3', 'bank']);
  });

  test('equal heights with other times are a fork', async () => {
    await using site = await loseAt(100, ['s1']);
    await using _ = await site.runNodes(['s2', 's3', 's4', 'bank'], { forks: 's1' });

    await expect(recover(site.run, ['--lost', 's1', ...ANSWERS])).rejects.toThrow(
      /have forked: block 21 .*If a quorum has the same time, keep it running/s,
    );
  });

  test('`status` pages if the blocks of sequencers differ, but not if one is behind', async () => {
    await using site = await loseAt(20, []);
    await site.advance(3000, ['s1', 's2', 's3']);
    const readStatus = async () => (await site.run(['status', '--json'])).json();
    const healthy = await readStatus();
    expect(JSON.stringify(healthy)).not.toMatch(/SEQUENCERS_FORKED|SEQUENCER_BLOCKS_UNREAD/);

    const changeTimes = 'UPDATE ord_metadata_output_blocks SET bft_ts = bft_ts + 1 WHERE block_number >=';
    await site.sql('s2', `${changeTimes} 2990`);
    const forked = await readStatus();
    expect(JSON.stringify(forked)).toMatch(/block 2990 has one time in s1\S+ s3\S+ and another in s2/);
    expect(findFork(forked)).toMatchObject({ severity: 'fail', alarm: 'CHECK_FAILED', level: 'page' });
    const checked = await site.run(['status', '--check', '--json']);
    expect([checked.exit, findFork(checked.json())?.severity]).toEqual([1, 'fail']);

    await site.sql('s4', `${changeTimes} 15`);
    expect(JSON.stringify(await readStatus())).toMatch(/block 15 has one time in .* and another in s4/);
  });

  test('`status` only warns of different blocks in a sequencer that has left, and that hides no fork', async () => {
    await using site = await loseAt(40, []);
    const readFork = async () => findFork((await site.run(['status', '--json'])).json());
    const changeTimes = 'UPDATE ord_metadata_output_blocks SET bft_ts = bft_ts + 1 WHERE block_number >=';
    await site.changeTopology(SEQUENCERS, 11, SEQUENCERS);
    await site.sql('s4', `${changeTimes} 25`);
    expect(await readFork()).toMatchObject({ severity: 'fail' });

    await site.changeTopology(['s1', 's2', 's3'], 12, ['s1', 's2', 's3']);
    expect(await readFork()).toMatchObject({ severity: 'warn', level: 'show' });

    await site.sql('s2', `${changeTimes} 35`);
    expect(await readFork()).toMatchObject({ severity: 'fail', message: expect.stringMatching(/block 35 /) });
  });

  test('`status` saves the connection for that comparison if a sequencer has no peer', async () => {
    await using site = await loseAt(20, []);
    const countConnections = async () => {
      const count = "SELECT sessions::int FROM pg_stat_database WHERE datname = 's1'";
      const [before] = await site.sql('postgres', count);
      await site.run(['status']);
      while ((await site.sql('postgres', "SELECT FROM pg_stat_activity WHERE datname = 's1'")).length > 0);
      const [after] = await site.sql('postgres', count);
      return after.sessions - before.sessions;
    };
    const withPeers = await countConnections();

    for (const name of SEQUENCERS) await site.sql(name, "DELETE FROM sequencer_members WHERE member LIKE 'SEQ::%'");
    expect(await countConnections()).toBe(withPeers - 1);
  });

  test('of two lost ones, the newer starts first if the survivors are behind it', async () => {
    await using site = await createSequencerSite(SEQUENCERS);
    await site.advance(20);
    await site.advance(100, ['s1']);
    await site.backUp(['s1', 's2']);
    await site.lose(['s1', 's2']);
    await using _ = await site.runNodes(['s3', 's4']);

    await recover(site.run, ['--lost', 's1', 's2', ...ANSWERS]);
    expect(await site.listStarts()).toEqual(['s1', 's3', 's4', 's2']);
  });

  test('a standstill is named with each height, and the sequencers are restarted', async () => {
    await using site = await loseAt(100, ['s1']);
    const isStuck = async () => (await site.listStarts()).length < 2;
    await using _ = await site.runNodes(['s2', 's3', 's4', 'bank'], { isStuck });

    // A second counts as ten.
    const startedAt = Date.now();
    const now = () => new Date(startedAt + 10 * (Date.now() - startedAt));
    const args = ['restore', 'run', '--lost', 's1', '--fenced', '--skip', 'moving-s1', ...ANSWERS];
    const { stderr } = await site.run(args, { now });

    expect(stderr).toMatch(/no new block on s1\/sequencer: /);
    expect(stderr).toMatch(/standstill on s1\/sequencer: s1\/sequencer at block 20 .*s2\/sequencer at block 100/s);
    expect(await site.listStarts()).toEqual(['s1', 's1']);
  });

  test('a standstill that restarts do not end is given up after four of them', async () => {
    await using site = await loseAt(100, ['s1']);
    await using _ = await site.runNodes(['s2', 's3', 's4', 'bank'], { isStuck: async () => true });

    // A second counts as a minute.
    const startedAt = Date.now();
    const now = () => new Date(startedAt + 60 * (Date.now() - startedAt));
    const { exit, stderr } = await site.run(['restore', 'run', '--lost', 's1', '--fenced', ...ANSWERS], { now });

    expect(exit).not.toBe(0);
    expect(stderr).toMatch(/standstill.*Read the sequencers’ logs/s);
    expect(await site.listStarts()).toHaveLength(1 + 4);
  });

  test('a predicted fork starts no sequencer, and cannot be overruled', async () => {
    await using site = await createSequencerSite(SEQUENCERS);
    await site.advance(20);
    await site.advance(30, ['s4']);
    for (const table of ['ord_metadata_output_blocks', 'ord_pbft_messages_completed'])
      await site.sql('s4', `DELETE FROM ${table} WHERE block_number > 25`);
    await site.backUp(SEQUENCERS);
    await site.lose(SEQUENCERS);

    const args = ['--lost', ...SEQUENCERS, ...ANSWERS, 'epochs', 'one-history', 'orders-s4'];
    await expect(recover(site.run, args)).rejects.toThrow(/no orderer has, so the sequencers would fork.*--abandon/s);
    expect(await site.listStarts()).toEqual([]);
  });

  test('without backups within five epochs, nothing starts unless the operator overrules that', async () => {
    await using site = await createSequencerSite(SEQUENCERS);
    await site.advance(20);
    await site.backUp(['s1', 's2', 's3']);
    await site.advance(400);
    await site.backUp(['s4']);
    expect((await site.run(['status', '--json'])).json()).toMatchObject({
      assessment: { recovery: expect.arrayContaining([expect.objectContaining({ node: 's4', restorable: 'no' })]) },
    });
    await site.lose(SEQUENCERS);
    await using _ = await site.runNodes();

    const args = ['--lost', ...SEQUENCERS, ...ANSWERS];
    await expect(recover(site.run, args)).rejects.toThrow(/10 epochs ahead.*--done epochs/s);
    expect(await site.listStarts()).toEqual([]);

    await recover(site.run, [...args, 'epochs']);
    expect(await site.listStarts()).toEqual(['s4', 's1', 's2', 's3']);
  });

  test('`init` gives each orderer in its own database the sequencer that is not among its peers', async () => {
    await using site = await createSequencerSite();
    await site.advance(20);
    const orderers = { north: 's3', south: 's1', east: 's4', west: 's2' };
    for (const [name, own] of Object.entries(orderers)) {
      const [{ member }] = await site.sql(own, "SELECT member FROM sequencer_members WHERE member LIKE 'SEQ::s1::%'");
      const peers = SEQUENCERS.filter((each) => each !== own).map((each) => `('${member.replace('s1', each)}')`);
      await site.sql('postgres', `CREATE DATABASE ${name}`);
      await site.sql(name, `CREATE TABLE ord_p2p_endpoints (node_id) AS VALUES ${peers.join(', ')}`);
      await site.sql(name, 'CREATE TABLE ord_metadata_output_blocks AS SELECT 20::bigint AS block_number');
    }

    const cwd = await mkdtemp(join(site.cwd, 'init-'));
    expect(await site.run(['init', site.url('postgres')], { cwd })).toMatchObject({ exit: 0 });
    const { components } = parse(await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8')).nodes[0];
    const getDatabase = (component: string) => components[component].postgres.url.split('/').at(-1);
    const pairs = Object.keys(components).flatMap((name) =>
      name.startsWith('cantonbft') ? [[getDatabase(name), getDatabase(components[name].reads)]] : [],
    );
    expect(Object.fromEntries(pairs)).toEqual(orderers);
    for (const number of [1, 2, 3, 4]) expect(components[`cantonbft-${number}`].reads).toBe(`sequencer-${number}`);

    const backup = await site.run(['backup', '--json'], { cwd });
    expect(backup.json()).toMatchObject({
      verdict: 'proven',
      warnings: expect.not.arrayContaining([expect.stringMatching(/reads/)]),
    });
  });

  test('a member may be ahead of a slow sequencer of its own node, but not of all', () => {
    const toReading = (role: string, name: string, value: number) => {
      const counter = { name: role === 'sequencer' ? 'position' : 'sequenced-ts', scope: 'net', source: '' };
      const counters = [{ ...counter, value: String(value), unit: 'microseconds' as const }];
      const peers = role === 'sequencer' ? { peers: SEQUENCERS.filter((each) => each !== name) } : {};
      return { component: name, role, reading: { status: 'known' as const, role, identity: name, counters, ...peers } };
    };
    const listLevels = (member: number) =>
      checkPositionInvariants({ name: 'net', protocol: canton }, [
        toReading('participant', 'bank', member),
        ...SEQUENCERS.map((name, index) => toReading('sequencer', name, 10 * index)),
      ]).map(({ level }) => level);

    expect(listLevels(25)).not.toContain('fail');
    expect(listLevels(35)).toContain('fail');
  });

  test('the printed commands copy the batches too', async () => {
    await using site = await createSequencerSite();
    await site.advance(20);
    await site.sql('s1', "INSERT INTO ord_availability_batch VALUES ('a', '\\x00', 0), ('b', '\\x01', 0)");
    await site.sql('s2', "INSERT INTO ord_availability_batch VALUES ('a', '\\x00', 0)");

    const script = `${BATCH_COMMANDS.export.replace('SOURCE', site.url('s1'))}; ${BATCH_COMMANDS.import.replace('TARGET', site.url('s2'))}`;
    await promisify(execFile)('sh', ['-ec', script], { cwd: site.cwd });
    expect(await site.sql('s2', 'SELECT id FROM ord_availability_batch ORDER BY id')).toEqual([
      { id: 'a' },
      { id: 'b' },
    ]);
  });
});
