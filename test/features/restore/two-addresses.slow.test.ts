import { expect, test } from '@jest/globals';
import { startCliFixture } from '../../support/cli/fixture.ts';
import { describeWithPostgres } from '../../support/postgres.ts';

describeWithPostgres('two databases on a server that the config calls by two names', () => {
  test('are restored, although each name gets its own connection', async () => {
    const fixture = await startCliFixture({ megabytes: 0 });
    await using _fixture = { [Symbol.asyncDispose]: () => fixture.stop() };
    const url = fixture.network.participantUrl.replace('127.0.0.1', 'localhost');
    Object.assign(fixture.env, { PARTICIPANT_DB_URL: url });
    await fixture.run(['backup']);
    await fixture.network.halt();

    const plan = await fixture.run(['restore', 'plan', '--out', 'plan.json']);
    const applied = await fixture.run(['restore', 'apply', 'plan.json', '--fenced', '--identity', 'identity.txt']);

    expect(plan.stdout).toMatch(/127\.0\.0\.1:\d+.*localhost:\d+/s);
    expect([applied.status, applied.json.error]).toEqual([0, undefined]);
  });
});
