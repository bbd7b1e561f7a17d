import { describe, expect, test } from '@jest/globals';
import type { Reading } from '#core/sets/positions.ts';
import { PROBE_NOTE, type ProbeResult } from '#core/sets/probed.ts';
import { IN_STACK, startStack, type TestStack } from '#test/support/restore/rds-stack.ts';
import { readHolders } from '#vault/sets/holds.ts';

const IDENTITY = 'PAR::bank::1220';

function probe(offset: number | undefined, identity = IDENTITY): ProbeResult {
  const end = { name: 'ledger-end', unit: 'offset', value: String(offset), source: 'lapi_parameters.ledger_end' };
  const counters = offset === undefined ? [] : [end];
  const reading = { status: 'known', role: 'participant', identity, counters };
  return { notes: { [PROBE_NOTE.reading]: JSON.stringify(reading), [PROBE_NOTE.readAt]: '2026-12-30T11:00:00Z' } };
}

const FAILED = { notes: { [PROBE_NOTE.failure]: 'it is down' } };
const EMPTY = { ...FAILED, reading: { status: 'unknown', reason: 'it is empty' } satisfies Reading };

/** Gives the name to another instance, which has an hour of log. */
function switchOver(stack: TestStack, resourceId = 'db-GREEN'): void {
  stack.shiftClock(-3_600_000);
  stack.rds.addInstance('ledger', { ...IN_STACK, DbiResourceId: resourceId });
  stack.shiftClock(3_600_000);
}

const listKept = async ({ vault }: TestStack) => [...(await readHolders(vault, 'bank', [])).keys()].toSorted();

async function isLogOpen(stack: TestStack): Promise<boolean> {
  const result = await stack.json('restore', 'run', '--at', 'latest', '--dry-run');
  if (result['code'] === 'CHECKED') return true;

  expect(JSON.stringify(result)).toContain('may be empty');
  return false;
}

async function isPaging(stack: TestStack): Promise<boolean> {
  return JSON.stringify(await stack.json('status')).includes('NODE_WENT_BACK');
}

describe('a blue/green switchover that is accepted at once', () => {
  test('opens the log of that one database, and raises no alarm', async () => {
    await using stack = await startStack();
    switchOver(stack);
    expect(await isLogOpen(stack)).toBe(false);

    expect(await stack.json('accept-rollback')).toMatchObject({
      code: 'ACCEPTED',
      accepted: [],
      replaced: { set: 'bank/1', drops: [{ component: 'participant', from: 'db-FIRST', to: 'db-GREEN' }] },
    });
    expect([await isLogOpen(stack), await isPaging(stack)]).toEqual([true, false]);

    switchOver(stack, 'db-THIRD');
    expect(await isLogOpen(stack)).toBe(false);
    await stack.backUp('bank');
    expect(await isPaging(stack)).toBe(true);
  });

  test('without a probe, keeps the earlier backups until it is accepted again after its first backup', async () => {
    await using stack = await startStack();
    switchOver(stack);
    await stack.json('accept-rollback');
    await stack.json('accept-rollback');
    expect(await listKept(stack)).toEqual([1]);

    await stack.backUp('bank');
    expect([await listKept(stack), await isLogOpen(stack), await isPaging(stack)]).toEqual([[1], true, false]);
    expect(await stack.json('restore', 'run', '--set', '2', '--dry-run')).toMatchObject({ code: 'CHECKED' });

    expect(await stack.json('accept-rollback')).toMatchObject({ accepted: [{ set: 'bank/1' }] });
    expect(await listKept(stack)).toEqual([]);
  });

  test('releases the earlier backups when a backup shows the same identity and no lower position', async () => {
    await using stack = await startStack();
    await stack.backUp('bank', probe(20));
    switchOver(stack);
    await stack.json('accept-rollback');

    await stack.backUp('bank', FAILED);
    expect(await listKept(stack)).toEqual([1, 2]);

    await stack.backUp('bank', probe(20));
    expect([await listKept(stack), await isPaging(stack)]).toEqual([[], false]);
  });

  test('keeps the earlier backups if a backup shows the same identity, but no position', async () => {
    await using stack = await startStack();
    await stack.backUp('bank', probe(20));
    switchOver(stack);
    await stack.json('accept-rollback');

    await stack.backUp('bank', probe(undefined));

    expect(await listKept(stack)).toEqual([1, 2]);
  });

  test.each([
    ['a lower position', probe(19)],
    ['another identity', probe(30, 'PAR::other::1220')],
    ['no data', EMPTY],
  ])('is withdrawn if its first backup shows %s', async (_, probed) => {
    await using stack = await startStack();
    await stack.backUp('bank', probe(20));
    switchOver(stack);
    await stack.json('accept-rollback');

    await stack.backUp('bank', probed);

    expect([await listKept(stack), await isLogOpen(stack), await isPaging(stack)]).toEqual([[1, 2], false, true]);
  });
});

test('the log of the green database is not used for a time at which it was a replica', async () => {
  await using stack = await startStack();
  const minutesAgo = (minutes: number) => new Date(stack.now().getTime() - minutes * 60_000).toISOString();
  const preview = (minutes: number) =>
    stack.cli('--stack', 'Ledger', 'restore', 'run', '--dry-run', '--at', minutesAgo(minutes));

  // The last backup of the blue database is 40 minutes old, and the acceptance 20.
  stack.shiftClock(-2_400_000);
  await stack.backUp('bank');
  stack.shiftClock(1_200_000);
  switchOver(stack);
  await stack.json('accept-rollback');
  stack.shiftClock(1_200_000);

  expect((await preview(50)).stderr).toMatch(/OutsideLog.*db-FIRST/s);
  expect((await preview(30)).stderr).toContain('not checked: whether db-GREEN had replaced db-FIRST');
  expect((await preview(10)).stderr).not.toContain('db-FIRST');

  await stack.backUp('bank');
  await stack.json('accept-rollback');
  expect((await preview(50)).stderr).toMatch(/OutsideLog.*db-FIRST/s);
  expect((await preview(10)).stderr).not.toContain('db-FIRST');
});

test('`accept-rollback` only warns if RDS does not say whether a database was replaced', async () => {
  await using stack = await startStack();
  stack.rds.onCall(() => ({ code: 'AccessDenied' }));

  const { stdout, stderr } = await stack.cli('accept-rollback');

  expect(stdout).toContain('no rollback to accept');
  expect(stderr).toContain('not checked');
});

test('the retained log of a deleted replacement does not pass for that of the database before it', async () => {
  await using stack = await startStack();
  const deleteInstance = (resourceId: string) => {
    const { instances, retained } = stack.rds.state;
    const gone = instances.get('ledger');
    if (gone === undefined) throw new Error('there is one');
    instances.delete('ledger');
    retained.set(resourceId, { ...gone, name: 'ledger', deletedAt: stack.now().getTime() });
  };
  stack.rds.state.subnetGroups.add('private');
  stack.shiftClock(-600_000);
  deleteInstance('db-FIRST');
  stack.shiftClock(600_000);
  expect(await isLogOpen(stack)).toBe(true);

  switchOver(stack);
  deleteInstance('db-GREEN');
  expect(await isLogOpen(stack)).toBe(false);

  await stack.json('accept-rollback');
  expect(await isLogOpen(stack)).toBe(true);
});
