import { expect, test } from '@jest/globals';
import { isMissingRequiredObject } from '#core/restore/left-out.ts';

test.each([
  ['INDEX public.once', true],
  ['CONSTRAINT public.t t_check', true],
  ['FK CONSTRAINT public.t t_fkey', true],
  ['TRIGGER public.t stamped', true],
  ['ACL public.TABLE t', true],
  ['DEFAULT public.t id', true],
  ['DEFAULT ACL public.DEFAULT PRIVILEGES FOR TABLES', false],
  ['EXTENSION pg_stat_statements', false],
  ["the database's setting log_statement", false],
])('a restore counts as incomplete if it left out the PostgreSQL object %s: %p', (what, needed) => {
  expect(isMissingRequiredObject([{ what, why: 'refused', make: '' }])).toBe(needed);
});
