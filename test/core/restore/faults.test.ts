import { expect, test } from '@jest/globals';
import { judgeCopy, judgeRead } from '../../../src/core/checks/confirmations.ts';
import { addResults } from '../../../src/core/evidence/add-results.ts';
import { NO_EVIDENCE, type Result } from '../../../src/core/evidence/record.ts';
import { getKindOfId } from '../../../src/core/kinds/kinds.ts';
import { ComponentName, toInstant } from '../../../src/core/names.ts';
import { listRecordedFaults } from '../../../src/core/restore/faults.ts';

const repository = 'pgbackrest:my_db:repo1';
const toId = (label: string) => `${repository}/${label}`;
const IDS = ['1F', '2F', '2F_3I', '2F_4I'].map(toId);
const toEvidence = (results: readonly Result[]) =>
  results.reduce((all, each, n) => addResults(all, [each], toInstant(new Date(n * 1000))), NO_EVIDENCE);

const failed: Result = { kind: 'restore', seq: 3, failure: 'no', data: toId('2F_3I') };
const read = (seq: number): Result => ({ kind: 'repository-read', seq });
const found = (damaged: string[], unread: string[] = []): Result => ({
  kind: 'repository-damage',
  repository,
  damaged: damaged.map(toId),
  unread: unread.map(toId),
});

test.each<[string, Result[], number[]]>([
  ['a damaged full backup', [found(['2F'])], [1]],
  ['a damaged incremental backup', [found(['2F_3I'])], [1, 2]],
  ['damage that could not be read again', [found(['2F']), found([], ['2F'])], [1]],
  ['damage that was put back', [found(['2F']), found([])], [1, 2, 3, 4]],
  ['a failed test after a good read and test', [read(2), { kind: 'restore', seq: 2 }, failed], [1]],
  ['a good read after a failed test', [failed, read(2), read(3), read(4)], [1, 2]],
  ['a passed test after a failed one', [failed, { kind: 'restore', seq: 4 }], [1, 4]],
  ['an older record of a failed test', [{ kind: 'restore', seq: 2, failure: 'backup 2F is damaged' }], [1]],
])('with %s, only the backups that do not need it count', (_, results, sound) => {
  const evidence = toEvidence(results);
  expect(
    IDS.flatMap((id, n) => (listRecordedFaults(evidence, { seq: n + 1, data: [{ id }] }).length > 0 ? [] : n + 1)),
  ).toEqual(sound);
});

test('damage that was found before a failed test is no read that clears the base backup of that test', () => {
  const listCauses = (...results: Result[]) =>
    listRecordedFaults(toEvidence(results), { data: [{ id: toId('2F') }] }).map(({ cause }) => cause);
  expect(listCauses(found(['1F']), failed)).toEqual(['test-failed']);
  expect(listCauses(found(['1F']), failed, read(3))).toEqual([]);
});

test('reading a dump in both vaults does not speak for a snapshot in the same backup', () => {
  const data = Object.entries({ app: 'sets/a/runs/s/1/app.dump.zst', cometbft: 'sv/snapshot' }).map(([name, id]) => ({
    component: ComponentName.parse(name),
    kind: getKindOfId(id),
    id,
    key: id,
  }));
  const evidence = toEvidence(
    (['first', 'second'] as const).map((vault) => ({ kind: 'read', vault, seq: 1, files: [] })),
  );
  for (const judge of [judgeRead, judgeCopy]) {
    expect(judge(evidence, { seq: 1 }, new Date(5000), data)).toEqual({
      state: 'never',
      isImpossible: true,
      text: expect.stringMatching(/^the volume snapshot of cometbft .*; the rest: .*verified \d s ago$/),
    });
    expect(judge(evidence, { seq: 1 }, new Date(5000), data.slice(0, 1)).state).toBe('good');
    expect(judge(evidence, { seq: 1 }, new Date(1e9), data).state).toBe('stale');
  }
});
