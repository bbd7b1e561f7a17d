import { describe, expect, test } from '@jest/globals';
import { follow, RdsParticipant } from '#test/support/restore/disturbed-rds.ts';

const SQL = 'ALTER DATABASE "participant" RESET default_transaction_read_only';

describe('a read-only database in RDS that only its probe reaches', () => {
  test('is refused before the stop if its whole log would be restored', async () => {
    await using world = await RdsParticipant.create();
    world.protections = [SQL];

    const refused = JSON.stringify(await world.stack.execute({ node: 'bank' }));

    expect(refused).toContain('its log would repeat that');
    expect(refused).toContain(JSON.stringify(SQL).slice(1, -1));
    expect(world.stack.listCalls('RestoreDBInstanceToPointInTime')).toEqual([]);
  });

  test.each([
    ['that refusal is overruled', { done: ['permissions'] }],
    ['a snapshot is restored', { set: 'latest' }],
  ])('is named with its SQL in the result if %s', async (_, input) => {
    await using world = await RdsParticipant.create();
    world.protections = [SQL];

    const result = await follow(world, { node: 'bank', ...input });

    expect(result).toMatchObject({ status: 'RECOVERED' });
    expect(JSON.stringify(result)).toContain(JSON.stringify(`is not read-only: ${SQL}`).slice(1, -1));
  });
});
