import { expect, test } from '@jest/globals';
import { explainLoggedEnd } from '#io/postgres/wal/logged-end.ts';

const START = 'LOG:  starting PostgreSQL 18.6 on x86_64-pc-linux-gnu';
const TOO_EARLY = 'FATAL:  the database system is starting up';
const LAST_COMMIT = 'LOG:  last completed transaction was at log time 2026-11-21 08:00:34.705828+00';
const TARGET_MISSED = 'FATAL:  recovery ended before configured recovery target was reached';
const NO_SPACE = 'PANIC:  could not write to file "pg_wal/xlogtemp.1": No space left on device';

test.each([
  ['the last time that it has reached', [START, LAST_COMMIT, TARGET_MISSED], /--abandon.*--at 2026-11-21T08:00:35Z/],
  [
    'that time in UTC',
    [START, LAST_COMMIT.replace('.705828+00', '+05:30'), TARGET_MISSED],
    /--at 2026-11-21T02:30:34Z/,
  ],
  [
    'a backup, if it has replayed no commit',
    [LAST_COMMIT, START, TARGET_MISSED],
    /--abandon`, and restore from a backup$/,
  ],
  ['any other cause', [START, NO_SPACE, TOO_EARLY], /No space left/],
])('for a server that has ended in its replay, the message names %s', (_, lines, expected) => {
  expect(explainLoggedEnd(lines.join('\n'))).toMatch(expected);
});

test('the end of an earlier start is no cause', () => {
  expect(explainLoggedEnd([START, TARGET_MISSED, START, TOO_EARLY].join('\n'))).toBeUndefined();
});
