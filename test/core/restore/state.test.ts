import { describe, expect, test } from '@jest/globals';
import {
  decideNextDatabaseRestoreStep,
  type PlannedRestore,
  parseRestoreMark,
  type RestoreMark,
} from '#core/restore/state.ts';

const names = { database: 'db', beside: 'db_n-1', keptAs: 'db_before_n-1' };
const made = { manifest: 'a'.repeat(64), artifact: 'b'.repeat(64) };
const mine = { ...made, plan: 'mine' };
const mark = (state: RestoreMark['state'], more: object = { plan: 'mine' }) =>
  JSON.stringify({
    format: 'ledgerhold/restore-mark/1',
    set: 'n/1',
    ...made,
    state,
    at: '2026-11-21T08:00:00.000Z',
    fencedBy: 'ops',
    ...more,
  });
const another = { plan: 'another' };

/** The oid of each database is `oid of` its name. */
const stateOf = (comments: Record<string, string | null>, planned: PlannedRestore = mine) =>
  decideNextDatabaseRestoreStep(
    names,
    planned,
    Object.entries(comments).map(([name, comment]) => ({ name, oid: `oid of ${name}`, comment })),
  );

describe('detecting a restore’s progress from the databases on the server', () => {
  test.each<[string, Record<string, string | null>, object]>([
    ['no database exists', {}, { next: 'restore', beside: 'free', names }],
    ['only the old database exists', { db: 'ours since 2020' }, { next: 'restore', beside: 'free', names }],
    [
      'the temporary database exists, but has no marker yet',
      { 'db_n-1': null },
      { next: 'restore', beside: 'unmarked', names },
    ],
    [
      'the temporary database is partly restored',
      { db: null, 'db_n-1': mark('restoring') },
      { next: 'restore', beside: 'leftover', names },
    ],
    [
      'the temporary database is complete',
      { db: null, 'db_n-1': mark('checked') },
      { next: 'switch', old: true, names },
    ],
    [
      'the temporary database is complete, and there is no old one',
      { 'db_n-1': mark('checked') },
      { next: 'switch', old: false },
    ],
    [
      'the old database is marked as replaced by the current one',
      { db: 'ours', 'db_before_n-1': mark('replaced', { plan: 'mine', by: 'oid of db' }) },
      { next: 'nothing', old: true, names },
    ],
    [
      'the restored database is in place, and there was no old one',
      { db: mark('in-place') },
      { next: 'nothing', old: false },
    ],
  ])('an interrupted restore works out from the existing databases where to continue when %s', (_, comments, state) => {
    expect(stateOf(comments)).toMatchObject(state);
  });
});

describe('leftovers of another restore of the same backup', () => {
  const second = { ...names, keptAs: 'db_before_n-1.2' };
  test.each<[string, Record<string, string | null>, object]>([
    [
      'was put in place by another restore',
      { db: mark('in-place', another) },
      { next: 'restore', beside: 'free', names },
    ],
    [
      'was kept by an earlier restore',
      { db: null, 'db_before_n-1': mark('replaced', { plan: 'mine', by: 'oid of an earlier db' }) },
      { next: 'restore', beside: 'free', names: second },
    ],
    ['is an old database', { db: null, 'db_before_n-1': null }, { next: 'restore', beside: 'free', names: second }],
    [
      'is another restore’s unfinished copy',
      { 'db_n-1': mark('restoring', another) },
      { next: 'restore', beside: 'earlier', names },
    ],
    [
      'is loaded, but not checked',
      { 'db_n-1': mark('loaded') },
      { next: 'restore', beside: 'leftover', isLoaded: true, names },
    ],
    [
      'is another plan’s whole copy of this dump',
      { 'db_n-1': mark('checked', another) },
      { next: 'restore', beside: 'earlier', isLoaded: true, names },
    ],
    [
      'is a whole copy of another dump',
      { 'db_n-1': mark('loaded', { ...another, artifact: 'c'.repeat(64) }) },
      { next: 'restore', beside: 'earlier', names },
    ],
    [
      'is another plan’s copy that lacks something',
      { 'db_n-1': mark('loaded', { ...another, leftOut: [{ what: 'an index', why: 'refused', make: '' }] }) },
      { next: 'restore', beside: 'earlier', names },
    ],
    [
      'has been written to by the node',
      { db: null, 'db_n-1': mark('taken-back') },
      { next: 'restore', beside: 'free', names: { ...names, beside: 'db_n-1.2' } },
    ],
    [
      'has our first choice of name, and our copy has the second',
      { db: null, 'db_n-1': mark('taken-back'), 'db_n-1.2': mark('checked') },
      { next: 'switch', names: { ...names, beside: 'db_n-1.2' } },
    ],
    [
      'is somebody else’s',
      { 'db_n-1': 'my notes' },
      { next: 'restore', beside: 'free', names: { ...names, beside: 'db_n-1.2' } },
    ],
  ])('a restore works around a database name collision if the existing database %s', (_, comments, state) => {
    expect(stateOf(comments)).toMatchObject(state);
  });

  test('a restore stops if it cannot rename the old database because all 20 candidate names are taken', () => {
    const all = Array.from({ length: 20 }, (_, n) => [`db_before_n-1${n === 0 ? '' : `.${n + 1}`}`, null]);
    expect(stateOf(Object.fromEntries(all))).toMatchObject({ next: 'stop', taken: 'db_before_n-1' });
  });
});

describe('restore markers written by an older version, without a plan id', () => {
  const old = (state: RestoreMark['state'], more = {}) => mark(state, more);
  test('a new restore does not mistake databases left by an older release’s restore for its own', () => {
    const comments = { db: old('in-place'), 'db_before_n-1': null };
    expect(stateOf(comments)).toMatchObject({ next: 'restore', names: { keptAs: 'db_before_n-1.2' } });
  });
});

test('a temporary database name with a number suffix still fits PostgreSQL’s length limit', () => {
  const long = { database: 'db', beside: 'é'.repeat(31), keptAs: `${'x'.repeat(61)}_1` };
  const there = [long.beside, long.keptAs].map((name) => ({ name, oid: name, comment: 'taken' }));
  const state = decideNextDatabaseRestoreStep(long, mine, there);
  expect(state.names).toMatchObject({ beside: `${'é'.repeat(30)}.2`, keptAs: `${'x'.repeat(61)}.2` });
});

test('a database whose comment is malformed is not taken for one that Ledgerhold restored', () => {
  for (const comment of ['{', '{}', mark('checked', { at: 'yesterday' }), null])
    expect(parseRestoreMark(comment)).toBeUndefined();
});
