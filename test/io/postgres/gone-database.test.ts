import { expect, test } from '@jest/globals';
import { defineError } from '#core/errors.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { createClassifiedPostgresError, isDatabaseGone } from '#io/postgres/failures.ts';

const connection = parseConnection({ url: 'postgres://canton@127.0.0.1:1/participant' });
const PSQL = 'psql: error: connection to server at "127.0.0.1", port 1 failed:';

test.each([
  [true, 'ECONNREFUSED', 'connect ECONNREFUSED 127.0.0.1:1'],
  [true, 'ENOTFOUND', 'getaddrinfo ENOTFOUND db'],
  [true, '', 'timeout expired'],
  [true, '3D000', 'database "participant" does not exist'],
  [true, '', `${PSQL} Connection refused`],
  [true, '', 'Error response from daemon: No such container: postgres'],
  [true, '', 'ssh: connect to host db port 22: No route to host'],
  [false, '53300', 'sorry, too many clients already'],
  [false, '', `${PSQL} FATAL:  remaining connection slots are reserved`],
  [false, '28P01', 'password authentication failed for user "canton"'],
  [false, '57P03', 'the database system is shutting down'],
  [false, '57P01', 'terminating connection due to administrator command'],
  [false, '', 'Cannot connect to the Docker daemon. Is the docker daemon running?'],
])('it is %s that a database is gone after %s %s', (isGone, code, text) => {
  const cause = createClassifiedPostgresError(text, connection, { code });
  const Wrapper = defineError('Wrapper', 'unknown');
  expect(isDatabaseGone(cause)).toBe(isGone);
  expect(isDatabaseGone(new Wrapper('it cannot be read', 'Look.', { cause }))).toBe(isGone);
});
