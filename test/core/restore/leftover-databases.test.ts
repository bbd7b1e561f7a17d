import { describe, expect, test } from '@jest/globals';
import { findLeftoverDatabases, findNodeInLeftoverName } from '#core/restore/leftover-databases.ts';
import type { RestoreMark } from '#core/restore/state.ts';
import { sha256 } from '#io/crypto/digest.ts';

const at = '2026-11-21T08:00:00.000Z';
const mark = (state: RestoreMark['state'], set = 'n-1/7') =>
  JSON.stringify({
    format: 'ledgerhold/restore-mark/1',
    set,
    manifest: 'a'.repeat(64),
    artifact: 'b'.repeat(64),
    plan: 'one',
    state,
    at,
    fencedBy: 'ops',
  });
const left = (open: string[], comments: Record<string, string | null>, manifests = ['a'.repeat(64)]) =>
  findLeftoverDatabases(
    { node: 'n-1', open, manifests: new Set(manifests) },
    Object.entries(comments).map(([name, comment]) => ({ name, oid: name, comment })),
    sha256,
  );

describe('databases left over from restores', () => {
  test.each<[string, string, string | null, object]>([
    ['half restored', 'db_n-1-7', mark('restoring'), { kind: 'unfinished', set: 'n-1/7', at }],
    ['fully restored, but never swapped in', 'db_n-1-7', mark('checked'), { kind: 'unfinished' }],
    ['the replaced database', 'db_before_n-1-7.2', mark('replaced'), { kind: 'before', set: 'n-1/7', at }],
    [
      'the replaced database of an earlier version',
      'db_before_n-1-7',
      null,
      { kind: 'before', set: 'n-1/7', at: null },
    ],
    ['an undone restore', 'db_n-1-7', mark('taken-back'), { kind: 'taken-back' }],
  ])('cleanup after a restore lists a leftover database as safe to drop: %s', (_, name, comment, expected) => {
    expect(left(['db'], { db: 'ours', [name]: comment })).toMatchObject([
      { database: name, removable: true, ...expected },
    ]);
  });

  test('cleanup after a restore ignores live, unrelated and other nodes’ databases', () => {
    const others = {
      db: mark('in-place'),
      'renamed by hand': mark('in-place'),
      'db_before_n-11-7': null,
      'db_other-1-7': mark('checked', 'other-1/7'),
      'db_n-1-7': 'my notes',
      postgres: null,
    };
    expect(left(['db'], others)).toEqual([]);
  });

  test('cleanup keeps the pre-restore database while the node’s live database is missing', () => {
    const comments = { 'db_before_n-1-7': mark('replaced'), 'db_n-1-8': mark('restoring', 'n-1/8') };
    expect(left(['db'], comments)).toMatchObject([
      { database: 'db_before_n-1-7', removable: false, when: 'once the node’s database db exists again' },
      { database: 'db_n-1-8', removable: true },
    ]);
  });

  test('cleanup after a restore ignores databases of another network’s node with the same name', () => {
    const comments = { 'xa_before_n-1-7': mark('replaced'), 'xa_n-1-8': mark('restoring'), 'xa_before_n-1-3': null };
    expect(left(['db'], comments, [])).toEqual([]);
    // Its own databases may have had other names before.
    expect(left(['db'], comments)).toMatchObject([{ database: 'xa_before_n-1-7' }, { database: 'xa_n-1-8' }]);
  });
});

test('a leftover belongs to the node in its name, also if the name of another node begins that one', () => {
  const names = ['app_before_bank-2', 'app_before_bank-2-7', 'app_bank-2-7.2', 'app'];
  const owners = names.map((name) => findNodeInLeftoverName(name, ['bank', 'bank-2']));
  expect(owners).toEqual(['bank', 'bank-2', 'bank-2', undefined]);
});
