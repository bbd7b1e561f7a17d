import { expect, test } from '@jest/globals';
import { parseCopyNotes } from '#core/sets/ledger-copies.ts';

test.each([
  ['missing: its database is not replicated: if its disk fails, every channel must be closed', 'not-replicated'],
  ['missing: its database is on PostgreSQL, on the same machine, and has no standby', 'postgres'],
  ['missing: its replica has no database yet', undefined],
  ['unconfirmed: its database is not replicated, and it has no channel yet', undefined],
])('a backup that has noted no cause gets it from its text: %s', (note, cause) => {
  expect(parseCopyNotes({ 'settings.copy.channels': note }).copies.map((copy) => copy.cause)).toEqual([cause]);
});

test('a noted cause counts, whatever the text says', () => {
  const facts = { 'settings.copy.channels': 'missing: Satz', 'settings.copyCause.channels': 'not-replicated' };

  expect(parseCopyNotes(facts).copies).toMatchObject([{ state: 'missing', cause: 'not-replicated' }]);
});
