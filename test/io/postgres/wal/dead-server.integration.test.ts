import { expect, test } from '@jest/globals';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { ThrowawayPostgresFailed } from '#io/postgres/servers/server.ts';
import { toErrorOptions } from '#io/postgres/sql-state.ts';
import { blameDeadServer } from '#io/postgres/wal/dead-server.ts';

test.each([
  ['PANIC:  could not locate a valid checkpoint record', 'PgBackRestDamaged'],
  ['LOG:  startup process (PID 7) was terminated by signal 11: Segmentation fault', 'PgBackRestDamaged'],
  ['LOG:  startup process (PID 7) was terminated by signal 9: Killed', 'ThrowawayPostgresFailed'],
  ['FATAL:  could not extend file "base/5/1": No space left on device', 'ThrowawayPostgresFailed'],
  ['FATAL:  database files are incompatible with server', 'ThrowawayPostgresFailed'],
  ['no answer within 30 s', 'ThrowawayPostgresFailed'],
])('a restored server whose log ends with "%s" gives %s', (log, name) => {
  expect(blameDeadServer(new ThrowawayPostgresFailed(log), '1F')).toMatchObject({ name });
});

test.each([
  ['ECONNRESET', 'server closed the connection unexpectedly', 'DatabaseUnavailable'],
  ['57P03', 'FATAL:  the database system is in recovery mode', 'DatabaseUnavailable'],
  ['XX001', 'ungültige Seite in Block 3', 'PgBackRestDamaged'],
  ['XX000', 'could not extend file "base/5/6": Disk quota exceeded', 'DatabaseUnavailable'],
])('a query on a restored server that ends with %s (%s) gives %s', (code, why, name) => {
  const error = new DatabaseUnavailable(why, 'Run again.', toErrorOptions({ code, why }));
  expect(blameDeadServer(error, '1F')).toMatchObject({ name });
});
