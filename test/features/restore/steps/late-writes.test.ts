import { afterEach, describe, expect, test } from '@jest/globals';
import { RESTARTED_AT, WRITE_MARK, type WriteMark } from '#core/restore/notes/databases.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import { KNOWN_LOSS, UNMADE_CHECK } from '#core/restore/notes/run.ts';
import { DONE } from '#core/restore/steps.ts';
import type { Recovering } from '#features/restore/contracts/kind.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import { DatabaseSilent } from '#features/shared/logins/database-access.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

const POINT = '2026-11-01T03:00:00Z';
const PART = { id: 'bank/participant', node: 'bank', component: 'participant', role: 'participant' };

await replaceExports('features/shared/context', { findConfiguredContext: (ctx: unknown) => ctx });
await replaceExports('features/shared/databases/rds-database', {
  findInRds: async () => ({ found: { status: 'available' } }),
});
await replaceExports('features/restore/survey/parts', {
  listConfiguredDatabasesWithInvariants: () => [PART],
  listInvariants: () => [],
});
const readNoMark = async (): Promise<WriteMark | undefined> => undefined;
let readMark = readNoMark;
afterEach(() => {
  readMark = readNoMark;
});
await replaceExports('features/restore/steps/write-marks', { readWriteMark: () => readMark() });
const { listLateWriteConditions } = await import('#features/restore/steps/late-writes.ts');

/** The condition before the switch, for a restore to the end of the log. */
async function readCondition(restartedAt: string | undefined, done: string[] = [], notes = createNotes()) {
  const target = { kind: 'rds', log: { to: POINT }, snapshot: { kind: 'instance' } };
  const plan = { node: 'bank', components: [{ ...PART, target }] };
  const source = { ctx: {}, options: { points: { at: 'latest' } } };
  const [condition] = listLateWriteConditions({ source, plan, sets: [{ plan }] } as unknown as Recovering).unswitched;

  if (restartedAt !== undefined) notes.set(RESTARTED_AT, 'bank', new Date(restartedAt));
  return { notes, seen: await condition?.read({ ctx: {}, notes, done } as unknown as RunState) };
}

describe('an old database that cannot be read', () => {
  test('holds the run up if its node ran again after the point in time', async () => {
    const { seen } = await readCondition('2026-11-01T03:00:01Z');
    expect(seen).toMatchObject({ state: 'not-done', detail: expect.stringContaining('bank ran again') });
  });

  test('is a known loss once the operator has given its commits up', async () => {
    const { seen, notes } = await readCondition('2026-11-01T03:00:01Z', ['late-writes']);
    expect([seen, notes.get(KNOWN_LOSS, PART.id)]).toEqual([DONE, expect.stringContaining(`after ${POINT}`)]);
  });

  test.each([
    ['did not run again', undefined],
    ['ran again only before that point', '2026-11-01T02:59:59Z'],
  ])('is only listed as unchecked if its node %s', async (_, restartedAt) => {
    const { seen, notes } = await readCondition(restartedAt);
    expect([seen, notes.has(KNOWN_LOSS, PART.id)]).toEqual([DONE, false]);
    expect(notes.has(UNMADE_CHECK, `late-writes-${PART.id}`)).toBe(true);
  });
});

test('`--done` for a silent database does not give up the commits that it shows once it answers', async () => {
  const notes = createNotes();
  notes.set(WRITE_MARK, PART.id, { position: '7', rows: 1, eventAt: undefined });
  const confirm = async () => (await readCondition(undefined, ['late-writes'], notes)).seen;

  readMark = () => Promise.reject(new DatabaseSilent('it is silent', 'Wait.'));
  await expect(readCondition(undefined, [], notes)).rejects.toThrow('add --done late-writes');
  expect(await confirm()).toEqual(DONE);

  readMark = async () => ({ position: '8', rows: 2, eventAt: undefined });
  expect(await confirm()).toMatchObject({ state: 'not-done', detail: expect.stringContaining('has commits after') });
  expect(notes.has(KNOWN_LOSS, PART.id)).toBe(false);

  expect(await confirm()).toEqual(DONE);
  expect(notes.has(KNOWN_LOSS, PART.id)).toBe(true);
});
