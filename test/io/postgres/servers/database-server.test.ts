import { expect, jest, test } from '@jest/globals';
import type { Connection } from '#io/postgres/connection.ts';
import * as sessions from '#io/postgres/sessions/session.ts';

const open = new Set<string>();

jest.unstable_mockModule('#io/postgres/sessions/session.ts', () => ({
  ...sessions,
  openSession: async ({ database }: Connection): Promise<sessions.OwnedSession> => {
    open.add(database);
    const close = async () => void open.delete(database);
    return {
      queryRows: async () => [['orders']],
      run: () => Promise.reject(new Error('must be owner of subscription orders')),
      copyIn: () => Promise.reject(new Error('not expected')),
      close,
      [Symbol.asyncDispose]: close,
    };
  },
}));
const { withDatabaseServer } = await import('#io/postgres/servers/database-server.ts');

test('if dropping a database fails for lack of ownership, no PostgreSQL connection is left open', async () => {
  const source = { url: 'postgres://app@localhost/app' };
  const dropping = withDatabaseServer(source, { environment: {} }, (server) => server.drop('copy'));
  await expect(dropping).rejects.toThrow('must be owner');
  expect([...open]).toEqual([]);
});
