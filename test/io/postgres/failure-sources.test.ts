import { expect, test } from '@jest/globals';
import { getCause } from '#core/checks/results.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { createClassifiedPostgresError } from '#io/postgres/failures.ts';

const findCause = (stderr: string, path: string) =>
  getCause(createClassifiedPostgresError(stderr, parseConnection({ url: `postgres://${path}` })));

test.each(['could not connect to server', 'password authentication failed'])(
  '"%s" is one cause for all databases with that login',
  (stderr) => {
    expect(findCause(stderr, 'node@db/app')).toEqual(findCause(stderr, 'node@db/participant'));
    expect(findCause(stderr, 'node@db/app')).not.toEqual(findCause(stderr, 'node@other/app'));
  },
);

test('failures of one server with different remedies are different causes', () => {
  expect(findCause('too many connections for role', 'a@db/app')).not.toEqual(
    findCause('server does not support SSL', 'b@db/app'),
  );
});
