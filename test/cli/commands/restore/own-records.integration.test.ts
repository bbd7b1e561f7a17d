import { describe, expect, test } from '@jest/globals';
import type { RecordTime } from '#core/aws/probe.ts';
import { follow, RdsParticipant } from '#test/support/restore/disturbed-rds.ts';

const { SECRET, IN_STACK } = await import('#test/support/restore/rds-stack.ts');

const RECORD_TIME = '1790000000000123';

const EXCHANGE =
  `exchange: { role: app, rds: exchange, resumes: { by: record-time, table: ingestion, column: record_time },
  positions: { url: { secretsManager: '${SECRET}' }, databaseName: exchange } },`.replace('\n', '');

/** The participant has the exchange's record time at offset 40 on its first instance, and at 37 on a restored one. */
async function createWorld(): Promise<RdsParticipant> {
  const world = await RdsParticipant.create();
  const { stack } = world;
  stack.rds.addInstance('exchange', { ...IN_STACK, DbiResourceId: 'db-EXCHANGE' });
  await stack.editConfig('components: {', `components: { ${EXCHANGE}`);

  const openReader = world.openReader.bind(world);
  world.openReader = (name) => ({
    ...openReader(name),
    readIngestion: async () => ({}),
    readRecordTimes: async () => [{ recordTime: RECORD_TIME }],
    async readUpdatesAround([{ recordTime }]: [RecordTime]) {
      const last = { offset: world.live === world.old ? '40' : '37', recordTime };
      return {
        prunedUpTo: '0',
        synchronizers: [{ id: 'sync', processedUpTo: recordTime, ingestedUpTo: recordTime, last }],
      };
    },
  });
  return world;
}

const resumesAfter = (offset: string) =>
  expect.arrayContaining([expect.objectContaining({ code: 'APP_RESUMES', component: 'exchange', offset })]);

const listRestoredSources = ({ stack }: RdsParticipant) => [
  ...stack.listCalls('RestoreDBInstanceToPointInTime').map((call) => call['SourceDBInstanceIdentifier']),
  ...stack.listCalls('RestoreDBInstanceFromDBSnapshot').map((call) => call['DBSnapshotIdentifier']),
];

describe('the recovery workflow, with an application that has its own records in RDS', () => {
  test.each([{ node: 'bank' }, { node: 'bank', set: 'latest' }, { lost: ['bank'] }])(
    'keeps it for the input %j, and gives its offset',
    async (input) => {
      await using world = await createWorld();
      expect(await follow(world, input)).toMatchObject({ status: 'RECOVERED', notices: resumesAfter('37') });

      expect(JSON.stringify(listRestoredSources(world))).not.toMatch(/^\[\]$|exchange/);
      expect(world.stack.rds.state.instances.get('exchange')?.shape.DbiResourceId).toBe('db-EXCHANGE');
    },
  );

  test('replaces the participant’s instance from a snapshot that it shared with the application', async () => {
    await using world = await createWorld();
    const { stack } = world;
    const shared = EXCHANGE.replace(/rds: exchange, resumes: {.*?}/, 'rds: ledger');
    await stack.editConfig(EXCHANGE, shared);
    stack.deploy();
    await stack.backUp('bank');
    await stack.editConfig(shared, EXCHANGE);
    stack.deploy();

    const input = { node: 'bank', set: 'latest' };
    expect(JSON.stringify(await stack.execute(input))).not.toContain('keeps its new name');
    expect(await follow(world, input)).toMatchObject({ status: 'RECOVERED', notices: resumesAfter('37') });
    expect(stack.rds.state.instances.get('exchange')?.shape.DbiResourceId).toBe('db-EXCHANGE');
  });

  test('gives the offset on the old database after an undo', async () => {
    await using world = await createWorld();
    await follow(world, { node: 'bank' });
    const undone = await follow(world, { node: 'bank', undo: true });
    expect(undone).toMatchObject({ status: 'UNDONE', notices: resumesAfter('40') });
  });

  test('restores it only if RDS no longer has it', async () => {
    await using world = await createWorld();
    const { stack } = world;
    stack.deploy();
    await stack.backUp('bank');
    const listCodes = async () =>
      (await stack.execute({ node: 'bank', set: 'latest' }))?.notices?.map(({ code }) => code);

    expect(await listCodes()).toContain('APP_KEPT');
    stack.rds.state.instances.delete('exchange');
    expect(await listCodes()).toContain('APP_RECORDS_LOST');
  });
});
