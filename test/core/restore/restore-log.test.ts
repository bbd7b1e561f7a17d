import { expect, test } from '@jest/globals';
import { describeRestoreEntry, listComponentRestores, RestoreEntry } from '#core/restore/restore-log.ts';

const digest = (letter: string) => letter.repeat(64);
const entry = (n: number, act: string, plan: string, databases?: object[]): RestoreEntry =>
  RestoreEntry.parse({
    format: 'ledgerhold/restore/1',
    network: 'acme',
    node: 'sync',
    set: 'sync/1',
    manifest: digest('a'),
    n,
    act,
    plan: digest(plan),
    at: `2026-11-21T08:0${n}:00Z`,
    user: 'ann',
    by: 'ann',
    signer: digest('b'),
    databases,
  });
const sequencer = { component: 'sequencer', database: 'sequencer', keptAs: null };
const minute = (n: number) => Date.parse(`2026-11-21T08:0${n}:00Z`);

test('the restore log lists each restore of a database, and when it was undone', () => {
  const entries = [
    entry(1, 'approved', 'c'),
    entry(2, 'restored', 'c', [sequencer, { ...sequencer, component: 'mediator' }]),
    entry(3, 'restored', 'd', [{ ...sequencer, to: '2026-11-21T08:00:30Z' }]),
    entry(4, 'undone', 'd', [sequencer]),
    entry(5, 'restored', 'd', [sequencer]),
  ];
  expect(listComponentRestores('sequencer', entries)).toMatchObject([
    { at: minute(2), set: 'sync/1' },
    { at: minute(3), to: minute(0) + 30_000, undone: minute(4) },
    { at: minute(5) },
  ]);
  expect(listComponentRestores('mediator', entries)).toHaveLength(1);
  expect(listComponentRestores('participant', entries)).toEqual([]);
});

test('a restore log entry says whether the data came from a backup, transaction logs or a standby', () => {
  expect(describeRestoreEntry(entry(1, 'restored', 'c', [sequencer]))).toMatch(
    /^from sync\/1, at .* by ann: sequencer$/,
  );
  const byLog = { ...sequencer, to: '2026-11-21T08:00:30Z' };
  expect(describeRestoreEntry(entry(1, 'restored', 'c', [byLog]))).toMatch(
    /^to 2026-11-21T08:00:30Z by transaction logs/,
  );
  const byStandby = { ...byLog, position: [] };
  expect(describeRestoreEntry(entry(1, 'restored', 'c', [byStandby]))).toMatch(
    /^to a standby, with all until 2026-11-21T08/,
  );
});
