import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { recover } from '../../support/restore/recover.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';
import { countPeriods, type PeriodState } from './campaign/commitments.ts';
import { DAR, DATABASES } from './driver.ts';
import { openRealDriver } from './real-driver.ts';

const program = process.env['LEDGERHOLD_CANTON'];

/** Three JVMs start. */
const TIME_LIMIT_MS = 40 * 60_000;

const PARTICIPANTS = ['bank', 'shop'];
const MATCHES_TABLE = 'par_acs_commitment_period_match';

const CONFIG = {
  network: 'acme',
  vault: { folder: './vault' },
  encryption: 'none',
  signing: { keyFile: './signing-key.pem' },
  retention: { daily: 7, history: 'forever' },
  nodes: PARTICIPANTS.map((name) => ({
    name,
    protocol: 'canton',
    components: { participant: { postgres: { url: { env: name.toUpperCase() } } } },
  })),
};

async function pruneRecoverAndPurge(): Promise<void> {
  await using folder = await createTempFolder();
  const cwd = folder.path;
  const server = await startThrowawayPostgres();
  await using _server = { [Symbol.asyncDispose]: () => server.stop() };
  const query = async (database: string, sql: string) => {
    const client = await connectPostgres(server.url(database));
    await using _client = { [Symbol.asyncDispose]: () => client.end() };
    return await client.query(sql);
  };
  for (const name of DATABASES) await query('postgres', `CREATE DATABASE ${name}`);
  const canton = await openRealDriver(program ?? '', server, cwd);
  await using _nodes = { [Symbol.asyncDispose]: () => canton.stop() };
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(CONFIG));
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  const urls = { BANK: server.url('bank'), SHOP: server.url('shop') };
  const options = { cwd, env: { ...process.env, ...urls, XDG_STATE_HOME: join(cwd, 'state') } };
  const run = (args: string[]) => runCli(args, options);
  const backUp = async (node: string) => expect(await run(['backup', '--node', node])).toMatchObject({ exit: 0 });

  /** Three hours from now, when a mismatch has lasted long enough. */
  const assessLater = async () => {
    const now = () => new Date(Date.now() + 3 * 3_600_000);
    const { assessment } = (await runCli(['status', '--json'], { ...options, now })).json();
    const { findings, recovery, notChecked } = Assessment.parse(assessment);
    expect(notChecked.filter(({ id }) => id === 'commitments')).toEqual([]);
    return { findings: findings.filter(({ id }) => id === 'commitments'), bank: recovery[0] };
  };
  /** A period ends only when a participant receives a later event. */
  const advanceUntil = (probe: () => Promise<unknown>, what: string) => {
    const advance = async () => {
      for (const node of PARTICIPANTS) await canton.ask(`${node} tick`);
      return probe();
    };
    return pollUntilDefined(advance, what, 2000);
  };
  const waitForPeriods = async (state: PeriodState, nodes = PARTICIPANTS, after = Date.now()) => {
    for (const node of nodes) {
      const client = await connectPostgres(server.url(node));
      await using _client = { [Symbol.asyncDispose]: () => client.end() };
      const findTwo = async () => (await countPeriods(client, state, after * 1000)) >= 2 || undefined;
      await advanceUntil(findTwo, `two ${state} periods of ${node}`);
    }
  };
  const shareContract = async () => {
    await canton.useDar();
    await waitForPeriods('matched');
    return canton.ask('shop contracts');
  };
  const purge = async (node: string, contract: string) => {
    for (const command of ['disconnect', `purge ${contract}`, 'reconnect']) await canton.ask(`${node} ${command}`);
  };

  await canton.found();
  await canton.ask('shop period 5');
  await canton.uploadDar({ vets: true });
  const archived = await shareContract();
  for (const node of PARTICIPANTS) await backUp(node);
  await waitForPeriods('matched');
  await canton.ask(`shop archive ${DAR} ${archived}`);
  const offset = await canton.ask('shop end');
  await canton.ping();
  await advanceUntil(() => canton.ask(`shop prune ${offset}`).catch(() => undefined), 'the pruning of shop');
  await backUp('shop');
  expect((await run(['history', '--node', 'shop', '--json'])).json()).toMatchObject({
    components: [{ stretches: [{ gaps: [{ cause: 'pruned', to: offset }] }] }],
  });

  // The restored participant sends its commitments again, for periods that `shop` has pruned.
  await canton.killBank();
  await query('postgres', 'DROP DATABASE bank WITH (FORCE)');
  await recover(run, ['--node', 'bank', '--done', 'additions-bank'], {
    'start-bank': () => canton.startBank({ connects: true }),
  });
  // Canton 3.5 records them as mismatched. Later versions ignore them.
  const { rowCount: newTables } = await query('shop', `SELECT FROM pg_tables WHERE tablename = '${MATCHES_TABLE}'`);
  await (newTables === 0 ? waitForPeriods('mismatched', ['shop'], 0) : canton.ping());
  const counterparties = newTables === 0 ? { unanswered: 1 } : { disagree: 0 };
  expect(await assessLater()).toMatchObject({ findings: [], bank: { counterparties } });

  // Canton 3.8 compares nothing with a participant that has lost every shared contract, so one stays.
  await canton.useDar();
  const [contract = ''] = (await shareContract()).split(' ');
  await purge('bank', contract);
  await waitForPeriods('mismatched');
  await backUp('bank');
  expect(await assessLater()).toMatchObject({
    findings: [{ level: 'notify', message: expect.stringContaining('those of shop::') }, { level: 'notify' }],
    bank: { restorable: 'yes', counterparties: { disagree: 1 } },
  });

  await purge('shop', contract);
  await shareContract();
  expect(await assessLater()).toMatchObject({ findings: [], bank: { counterparties: { agree: 1 } } });
}

(program === undefined ? test.skip : test)(
  'a purged contract notifies until it is repaired, but pruning and a recovery do not (needs LEDGERHOLD_CANTON)',
  pruneRecoverAndPurge,
  TIME_LIMIT_MS,
);
