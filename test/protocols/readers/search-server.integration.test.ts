import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import { PARTICIPANT_SCHEMA } from '#cli/demo/network/schema.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { searchServer } from '#protocols/readers/search-server.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { formatStoreOffset, VALIDATOR_ID } from '../../support/sets/canton-facts.ts';

const [, name, namespace] = VALIDATOR_ID.split('::');
const PARTICIPANT = `${PARTICIPANT_SCHEMA}
  INSERT INTO common_node_id VALUES ('${name}', '${namespace}');
  INSERT INTO lapi_parameters (ledger_end, participant_id) VALUES (7, '${name}::${namespace}')`;
const SPLICE_APP = `CREATE TABLE store_last_ingested_offsets (migration_id, last_ingested_offset)
  AS VALUES (0, '${formatStoreOffset(5n)}')`;
const OTHER = 'CREATE TABLE orders (id int)';
const EMPTY = 'SELECT 1';

describeWithPostgres('the search for a component’s database', () => {
  let server: Awaited<ReturnType<typeof startTestPostgres>>;
  const created: string[] = [];
  const options = { environment: {} };
  const run = async (database: string, sql: string) => {
    await using session = await openSession(parseConnection({ url: server.url(database) }), options);
    await session.run(sql);
  };
  beforeAll(async () => {
    server = await startTestPostgres();
  });
  afterEach(async () => {
    for (const each of created.splice(0)) await run('postgres', `DROP DATABASE ${quoteIdentifier(each)} (FORCE)`);
  });
  afterAll(() => server.stop());

  async function search(component: string, databases: Record<string, string>, url = server.url('postgres')) {
    for (const [database, sql] of Object.entries(databases)) {
      await run('postgres', `CREATE DATABASE ${quoteIdentifier(database)}`);
      created.push(database);
      await run(database, sql);
    }
    const protocol = getProtocol(component === 'app' ? 'canton' : 'splice');
    return searchServer({ url }, { component, role: component }, protocol, options);
  }

  test.each([
    ['participant', { cantonnet: EMPTY, 'a "b"/ü?': PARTICIPANT, validator: SPLICE_APP }, 'a "b"/ü?'],
    ['validator-app', { ledger: PARTICIPANT, shop: OTHER, validator: SPLICE_APP }, 'validator'],
    ['app', { ledger: PARTICIPANT, metrics: OTHER, shop_app: OTHER }, 'shop_app'],
  ])('it finds the %s among others', async (component, databases, found) => {
    expect(await search(component, databases)).toBe(found);
  });

  test.each([
    [{ ledger: EMPTY, validator: SPLICE_APP }, 'ledger'],
    [{ cantonnet: EMPTY, participant_0: PARTICIPANT_SCHEMA }, 'participant_0'],
  ])('it gives the database that a participant has left empty (%#)', async (databases, found) => {
    expect(await search('participant', databases)).toBe(found);
  });

  test.each([
    ['participant', { validator: SPLICE_APP }],
    ['participant', { one: EMPTY, two: OTHER }],
    ['app', { cantonnet: EMPTY, ledger: PARTICIPANT }],
  ])('it says that the data of the %s is gone (%#)', async (component, databases) => {
    await expect(search(component, databases)).rejects.toMatchObject({ name: 'NoSuchDatabase' });
  });

  test.each([
    ['participant', { ledger: PARTICIPANT, ledger_copy: PARTICIPANT }, 'ledger, ledger_copy'],
    ['participant', { participant_3: PARTICIPANT, participant_4: EMPTY }, 'participant_3, participant_4'],
    ['app', { ledger: PARTICIPANT, shop: OTHER }, 'shop has tables'],
  ])('it asks for the name of the %s if that is ambiguous (%#)', async (component, databases, text) => {
    await expect(search(component, databases)).rejects.toMatchObject({
      name: 'DatabaseNotReadable',
      message: expect.stringContaining(text),
      remedy: expect.stringContaining('positions.databaseName'),
    });
  });

  test('a database that it may not read is not taken for a lost one', async () => {
    await run('postgres', `CREATE ROLE master LOGIN PASSWORD '${server.password}'`);
    const url = Object.assign(new URL(server.url('postgres')), { username: 'master' }).href;
    await expect(search('participant', { ledger: PARTICIPANT }, url)).rejects.toMatchObject({
      name: 'DatabaseNotReadable',
    });
  });
});
