import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import { type Guide, readCodeBlocks, startGuide } from '../support/guide.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { startToySynchronizer, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';
import { connectPostgres, startPostgresDemoNetwork } from '../support/sets/demo-network.ts';

async function queryDatabase(url: string, sql: string): Promise<unknown[]> {
  const client = await connectPostgres(url);
  try {
    return (await client.query(sql)).rows;
  } finally {
    await client.end();
  }
}

/** Marks each database as newer than its backup. The returned function lists those that still are. */
async function markDatabases(urls: readonly string[]): Promise<() => Promise<unknown[]>> {
  for (const url of urls) await queryDatabase(url, 'CREATE TABLE after_the_backup ()');
  const sql = `SELECT current_database() FROM pg_tables WHERE tablename = 'after_the_backup'`;
  return async () => (await Promise.all(urls.map((url) => queryDatabase(url, sql)))).flat();
}

/** Runs the page's `restore run`. Without a terminal, it exits with 3 when a person must start the node. */
const restoreUntilStart = (guide: Guide) => guide.run(`${guide.remaining.join('\n')} --fenced || test $? = 3`);

describeWithPostgres('the commands of the manual, on Canton', () => {
  let canton: ToySynchronizer;
  beforeAll(async () => {
    // PostgreSQL's defaults, which `doctor` demands of a sequencer.
    canton = await startToySynchronizer({ synchronous_commit: 'on', fsync: 'on', full_page_writes: 'on' });
    canton.start();
    await canton.oneEvent();
    await canton.stop();
  });
  afterAll(() => canton.end());

  test('following the set-up chapter for a Canton participant gives a backup that passes verification', async () => {
    const places = { 'postgres://canton@localhost/participant': canton.url('participant') };
    const page = 'one-machine/set-up.md';
    await using guide = await startGuide(page, { section: 'Find the node', places });

    for (const section of ['Take the first backup', 'Prepare for the loss of this machine']) {
      const blocks = readCodeBlocks(page, 'sh', section);
      expect(blocks).not.toEqual([]);
      await guide.run(...blocks);
    }

    expect(await guide.run('ledgerhold verify --json')).toContain('"code":"PROVEN"');
  });

  test('the Canton guide’s commands back up and restore a Canton network', async () => {
    const env = {
      PARTICIPANT_DB_URL: canton.url('participant'),
      MEDIATOR_DB_URL: canton.url('mediator'),
      SEQUENCER_DB_URL: canton.url('sequencer'),
    };
    await using guide = await startGuide('protocols/canton.md', {
      places: { 'postgres://canton@localhost': Object.values(env).join(' ') },
    });
    await guide.run('ledgerhold backup');
    const listUnrestored = await markDatabases(Object.values(env));
    await restoreUntilStart(guide);
    expect(await listUnrestored()).toEqual([]);
    expect(await canton.forks()).toEqual([]);
  });
});

describeWithPostgres('the commands of the manual, on Splice', () => {
  test('the Splice guide’s commands back up and restore a validator', async () => {
    await using stack = new AsyncDisposableStack();
    const network = stack.adopt(await startPostgresDemoNetwork(), (started) => started.stop());
    // Like compose without authentication, it takes a self-signed token of the administrator.
    const accepts = (token: string) =>
      JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString()).sub === 'administrator';
    const validator = await startValidatorEndpoint({ participant: network.who, accepts });
    const stopValidator = stack.adopt(validator.stop, (stop) => stop());
    const env = { VALIDATOR_DB_URL: network.appUrl, PARTICIPANT_DB_URL: network.participantUrl };
    const places = {
      'postgres://cnadmin@localhost': network.appUrl.replace(/\/[^/]*$/, ''),
      'http://wallet.localhost': new URL(validator.url).origin,
    };
    await using guide = await startGuide('protocols/splice.md', { places });
    await guide.run('ledgerhold backup');

    await network.halt();
    await stopValidator();
    const listUnrestored = await markDatabases(Object.values(env));
    await restoreUntilStart(guide);
    expect(await listUnrestored()).toEqual([]);
  });
});
