import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { evaluateInvariants, type Reading } from '#core/sets/positions.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { queryDatabaseFacts } from '#io/postgres/restore.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { canton } from '#protocols/canton/canton.ts';
import { restoreDump } from '../../support/postgres/restore-dump.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { onlyInLongRun } from '../../support/seeds.ts';
import { CANTON_ROLES, type CantonRole, loadRecordedFacts } from '../../support/sets/canton-facts.ts';

const fixtures = process.env['LEDGERHOLD_FIXTURES'];
const inFixtures = fixtures === undefined ? describe.skip : describe;

describeWithPostgres('the restored databases of a recorded network', () => {
  inFixtures(`from its dumps${fixtures === undefined ? ' (LEDGERHOLD_FIXTURES is not set)' : ''}`, () => {
    let server: ThrowawayPostgres;
    const source = () => ({ url: server.url('postgres'), tools: server.tools });
    const options = { environment: process.env };
    const facts = (database: string) => queryDatabaseFacts(source(), database, canton.positions.queries, options);
    const sql = async (database: string, command: string) => {
      const session = await openSession({ ...parseConnection(source()), database }, options);
      await session.run(command);
      await session.close();
    };

    beforeAll(async () => {
      server = await startTestPostgres();
      for (const role of CANTON_ROLES) {
        await sql('postgres', `CREATE DATABASE ${role}`);
        const dump = createReadStream(join(fixtures ?? '', 'canton', `a-${role}.dump`));
        await restoreDump(source(), role, 'pg_dump-custom', dump, options);
      }
    });
    afterAll(() => server?.stop());

    test.each(CANTON_ROLES)('SQL queries on a restored Canton %s give the same answers as its dump', async (role) => {
      expect(await facts(role)).toEqual(loadRecordedFacts('a')[role]);
    });

    test.each<readonly [CantonRole, string, string]>([
      [
        'participant',
        'ALTER TABLE lapi_parameters RENAME TO ledger_parameters',
        'no schema has a table lapi_parameters',
      ],
      ['participant', 'ALTER TABLE lapi_parameters RENAME ledger_end TO head', 'has no column ledger_end'],
      ...onlyInLongRun([
        'participant',
        'DROP TABLE common_sequenced_events CASCADE',
        'no schema has a table common_sequenced_events',
      ]),
      ['participant', 'DELETE FROM common_static_strings', 'has no name for synchronizer 2'],
      ['participant', 'DROP TABLE common_node_id CASCADE', 'no schema has a table common_node_id'],
      ...onlyInLongRun(['mediator', 'ALTER TABLE common_sequenced_events RENAME ts TO at', 'has no column ts']),
      ...onlyInLongRun([
        'sequencer',
        'ALTER TABLE seq_block_height RENAME latest_event_ts TO latest',
        'has no column latest_event_ts',
      ]),
      ...onlyInLongRun([
        'sequencer',
        'DROP TABLE sequencer_watermarks CASCADE',
        'no schema has a table sequencer_watermarks',
      ]),
      [
        'sequencer',
        'DELETE FROM sequencer_synchronizer_configuration',
        'sequencer_synchronizer_configuration is empty',
      ],
    ])(
      'the consistency check gives no verdict, and says why, if a Canton %s database was altered with %s',
      async (altered, command, reason) => {
        await sql('postgres', `CREATE DATABASE altered TEMPLATE ${altered}`);
        await sql('altered', command);
        const readings = await Promise.all(
          CANTON_ROLES.map(async (role) => {
            const reading = canton.positions.read(role, await facts(role === altered ? 'altered' : role));
            return { component: role, role, reading: reading as Reading };
          }),
        );
        await sql('postgres', 'DROP DATABASE altered');
        expect(evaluateInvariants({ laws: canton.laws, sameIdentity: [], readings })).toMatchObject({
          status: 'unknown',
          reasons: expect.arrayContaining([expect.stringContaining(reason)]),
        });
      },
    );
  });
});
