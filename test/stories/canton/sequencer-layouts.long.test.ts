import { existsSync } from 'node:fs';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { RecoveryRunJson } from '#features/restore/run/json.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { recover } from '../../support/restore/recover.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';
import { createSequencerSite, SEQUENCERS, type SequencerSite, toVariable } from '../../support/sets/sequencer-site.ts';

const ANSWERS = ['--stay', '1 second', '--done', 'additions-net'];

async function preview(site: SequencerSite, ...lost: string[]) {
  const { json, stderr } = await site.run(['restore', 'run', '--dry-run', '--json', '--lost', ...lost]);
  const { steps, ...output } = RecoveryRunJson.parse(json());
  const warnings = stderr.replaceAll(/\s+/g, ' ');
  return { ...output, warnings, actors: Object.fromEntries(steps.map(({ id, by }) => [id, by])) };
}

const toComponent = (name: string, role: string, settings = {}) =>
  [name, { role, ...settings, postgres: { url: { env: toVariable(name) } } }] as const;

/** The sequencers and the participant as one node, whose deployment stops all of them. */
const toOneNode = (more: readonly ReturnType<typeof toComponent>[] = []) => ({
  name: 'net',
  protocol: 'canton',
  deployment: { commands: { start: 'touch started', stop: 'touch stopped' } },
  components: Object.fromEntries([
    toComponent('bank', 'participant'),
    ...SEQUENCERS.map((name) => toComponent(name, 'sequencer')),
    ...more,
  ]),
});

const ORDERER_ROWS = 'ord_epochs, ord_metadata_output_blocks, ord_pbft_messages_completed';

/** Moves the orderer of each sequencer into the database `NAME-orderer`. */
async function moveOrderers(site: SequencerSite, names = SEQUENCERS): Promise<void> {
  for (const name of names) {
    await site.sql('postgres', `CREATE DATABASE "${name}-orderer" TEMPLATE ${name}`);
    await site.sql(
      `${name}-orderer`,
      'TRUNCATE seq_block_height, sequencer_watermarks, sequencer_synchronizer_configuration',
    );
    await site.sql(name, `TRUNCATE ${ORDERER_ROWS}`);
  }
}

describeWithPostgres('the sequencers of a synchronizer', () => {
  test('a removed sequencer is no peer, whether or not the config still has it', async () => {
    await using site = await createSequencerSite();
    const remaining = ['s1', 's2', 's3'];
    await site.advance(20);
    await site.changeTopology(SEQUENCERS, 1, SEQUENCERS);
    await site.changeTopology(remaining, 2, remaining);
    await site.changeTopology(remaining, 3, SEQUENCERS, 'not authorized');
    await site.backUp(['bank', ...SEQUENCERS]);
    await site.lose(remaining);

    for (const nodes of [SEQUENCERS, remaining]) {
      await site.configure(['bank', ...nodes].map(site.toNode));
      const { warnings, actors } = await preview(site, ...remaining);

      expect(warnings).toContain('restores 3 of the synchronizer’s 3 sequencers');
      expect(warnings).toContain('with 3 sequencers is not tested');
      expect(actors).not.toHaveProperty('restart-survivors');
    }
  });

  test('the oldest of four starts last, although a removed fifth is still an enabled member', async () => {
    await using site = await createSequencerSite(SEQUENCERS);
    await site.advance(20);
    await site.changeTopology(SEQUENCERS, 2, SEQUENCERS);
    for (const name of SEQUENCERS)
      for (const removed of ['SEQ::old', 'SEQ::older'])
        await site.sql(name, `INSERT INTO sequencer_members VALUES ('${removed}', true)`);
    await site.backUp(SEQUENCERS);
    await site.lose(SEQUENCERS);

    const { warnings, actors } = await preview(site, ...SEQUENCERS);
    expect(warnings).toMatch(/restores 4 of the synchronizer’s 4 sequencers.*starts s4\/sequencer only after/);
    expect(actors).toHaveProperty('start-newest-sequencers');
  });

  test('the plan says what the operators of several sequencers must agree on and exchange', async () => {
    const own = ['s1', 's2', 's3'];
    await using site = await createSequencerSite(own);
    await site.advance(20);
    await site.backUp(own);
    await site.lose(own);

    const { warnings, actors } = await preview(site, ...own);
    expect(warnings).toMatch(/Agree with the operators of SEQ::s4.*Exchange the rows of ord_availability_batch/);
    expect(actors).toMatchObject({ batches: 'person' });
  });

  test('the dry run for one lost sequencer lists no lost transactions', async () => {
    await using site = await createSequencerSite();
    await site.advance(20);
    await site.backUp(['bank', ...SEQUENCERS]);
    await site.advance(100);
    await site.lose(['s1']);

    const { loses, warnings } = await preview(site, 's1');
    expect(warnings).toContain('loses no transaction');
    expect(loses).toEqual([expect.stringMatching(/^only what was changed on the restored sequencers/)]);

    expect((await preview(site, 's1', 'bank')).loses).toContainEqual(expect.stringMatching(/^the changes after/));
  });

  test('in one node with its members, a lost sequencer is stopped and started alone', async () => {
    await using site = await createSequencerSite();
    await site.configure([toOneNode()]);
    await site.advance(20);
    await site.backUp(['net']);
    await site.advance(100);
    await site.lose(['s1']);
    await using _ = await site.runNodes(['s2', 's3', 's4', 'bank']);

    expect((await preview(site, 'net/s1')).actors).toMatchObject({ 'stop-net': 'person', 'start-net': 'person' });

    const directions: unknown[] = [];
    const result = await recover(site.run, ['--lost', 'net/s1', ...ANSWERS], {
      'start-net': async (step) => {
        directions.push(step);
        await writeFile(join(site.cwd, 's1.up'), '');
        while ((await site.sql('s1', 'SELECT FROM seq_block_height WHERE height > 20')).length === 0) await sleep(100);
      },
    });

    expect(result.outcome).toBe('observed');
    expect(JSON.stringify(directions)).toContain('start only s1');
    expect(['stopped', 'started'].filter((file) => existsSync(join(site.cwd, file)))).toEqual([]);
  });

  test('`init` puts the sequencers and their members into one node, whose backup can restore all of them', async () => {
    await using site = await createSequencerSite();
    await site.advance(20);

    const cwd = await mkdtemp(join(site.cwd, 'init-'));
    await site.run(['init', site.url('postgres')], { cwd });
    const { nodes } = parse(await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8'));
    expect(nodes).toHaveLength(1);
    expect(nodes[0]).not.toHaveProperty('deployment');

    await site.run(['backup'], { cwd });
    expect((await site.run(['doctor', '--json'], { cwd })).stdout).toContain('4 sequencers can be restored together');
  });

  test('sequencers with another kind of ordering get none of the BFT orderer’s steps and checks', async () => {
    await using site = await createSequencerSite();
    await site.advance(20);
    for (const name of SEQUENCERS) await site.sql(name, `TRUNCATE ${ORDERER_ROWS}`);
    await site.backUp(['bank', ...SEQUENCERS]);
    expect((await site.run(['doctor', '--json'])).stdout).not.toMatch(/4 sequencers/);
    await site.advance(100);
    for (const name of SEQUENCERS) await site.sql(name, `TRUNCATE ${ORDERER_ROWS}`);

    const listStarts = async (lost: readonly string[]) => {
      const ids = Object.keys((await preview(site, ...lost)).actors);
      expect(ids.filter((id) => /sequencers|block|batches/.test(id))).toEqual([]);
      return ids.filter((id) => id.startsWith('start-'));
    };
    expect(await listStarts(['s1'])).toEqual(['start-s1']);
    expect(await listStarts(SEQUENCERS)).toContain('start-bank');
  });

  test('a sequencer with its orderer is captured with the pairs, and a lost pair needs only its sequencer’s name', async () => {
    await using site = await createSequencerSite();
    const split = ['s2', 's3', 's4'];
    await site.advance(20);
    await moveOrderers(site, split);
    await site.configure([
      toOneNode(split.map((name) => toComponent(`${name}-orderer`, 'cantonbft', { reads: name }))),
    ]);

    // The dump of one orderer waits for this lock, while s1 gets ten epochs further.
    await site.sql('s2-orderer', 'CREATE TABLE slow ()');
    const locker = await connectPostgres(site.url('s2-orderer'));
    await locker.query('BEGIN; LOCK slow');
    const backup = site.backUp(['net']);
    const findWaiter = async () => (await site.sql('postgres', 'SELECT 1 FROM pg_locks WHERE NOT granted'))[0];
    await pollUntilDefined(findWaiter, 'the dump waits');
    await site.advance(420, ['s1']);
    await locker.end();
    await backup;
    expect((await site.run(['doctor', '--json'])).stdout).toContain('4 sequencers can be restored together');

    await site.lose(['s2', '"s2-orderer"']);
    expect((await site.run(['status', '--json'])).stdout).toMatch(/restore run --lost net\/s2(-orderer)? net\/s2/);
    const plan = await site.run(['restore', 'plan', '--lost', 'net/s2', '--out', 'plan']);
    expect(plan).toMatchObject({ exit: 0, stdout: expect.stringContaining('s2-orderer') });
  });

  test('orderers get their batches in a manual step, or from the recovery once `reads` pairs them', async () => {
    await using site = await createSequencerSite();
    const configure = (isPaired: boolean) => {
      const toOrderer = (name: string) => toComponent(`${name}-orderer`, 'cantonbft', isPaired ? { reads: name } : {});
      return site.configure([toOneNode(SEQUENCERS.map(toOrderer))]);
    };
    await site.advance(20);
    await moveOrderers(site);
    await configure(false);
    await site.backUp(['net']);
    expect((await site.run(['status', '--json'])).stdout).toMatch(/not checked: the backups name no orderer/);

    await site.sql('s3-orderer', "INSERT INTO ord_availability_batch VALUES ('late', '\\x00', 0)");
    const orderers = ['net/s1-orderer', 'net/s2-orderer'];
    const lost = ['net/s1', 'net/s2', ...orderers];
    expect((await preview(site, ...orderers)).warnings).toMatch(/supplies no batches.*`reads`/);
    expect(await preview(site, ...lost)).toMatchObject({
      warnings: expect.stringMatching(/names no orderer of net\/s1.*`reads`/),
      actors: { batches: 'person' },
    });

    await configure(true);
    const args = ['restore', 'run', '--fenced', '--json', '--lost', ...lost, ...ANSWERS, 'stop-net'];
    expect((await site.run(args)).json()).toMatchObject({ step: { id: 'start-net' } });
    expect(await site.sql('s1-orderer', 'SELECT id FROM ord_availability_batch')).toEqual([{ id: 'late' }]);
  });
});
