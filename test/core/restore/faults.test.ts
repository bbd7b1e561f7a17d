import { expect, test } from '@jest/globals';
import { judgeCopy, judgeRead } from '#core/checks/confirmations.ts';
import { addResults } from '#core/evidence/add-results.ts';
import { NO_EVIDENCE, type Result } from '#core/evidence/record.ts';
import { getKindOfId } from '#core/kinds/kinds.ts';
import { ComponentName, toInstant } from '#core/names.ts';
import {
  type BackupFacts,
  listChainFaults,
  listFaults,
  listRecordedFaults,
  listUnchecked,
} from '#core/restore/faults.ts';
import { COLD } from '#core/verify/cold.ts';
import { createNote, createUnknownFinding, createViolation } from '#core/verify/proof.ts';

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
      lacksData: judge === judgeCopy ? true : undefined,
      text: expect.stringMatching(/^the volume snapshot of cometbft .*; the rest: .*verified \d s ago$/),
    });
    expect(judge(evidence, { seq: 1 }, new Date(5000), data.slice(0, 1)).state).toBe('good');
    expect(judge(evidence, { seq: 1 }, new Date(1e9), data).state).toBe('stale');
  }
});

const AGE_LIMIT = { now: new Date('2026-11-03T00:00:00Z'), policy: { maxAgeDays: 2, maxAgeReason: 'it is pruned' } };
const NOTE = createNote('ORDER_ONLY', 'app', 'a note');
const WHOLE: BackupFacts = {
  seq: 2,
  role: 'first',
  data: [],
  files: ['app.dump', 'ledger.dump'],
  evidence: toEvidence([{ kind: 'restore', seq: 1, failure: 'an older backup' }]),
  expired: false,
  findings: [NOTE],
  archived: [],
  gone: [],
  uncopied: [],
  replaced: undefined,
  discarded: undefined,
  lacking: [],
  moved: [],
  takenAt: '2026-11-01T00:00:00Z',
};
const violating = (code: string) => [NOTE, createViolation(code, 'ledger.dump', 'a violation')];
const damageIn = (file: string) => ({
  ...NO_EVIDENCE,
  damage: [{ vault: 'first' as const, file, text: 'changed', at: toInstant(new Date(0)) }],
});

test.each<[string, Partial<BackupFacts>, string[]]>([
  ['nothing against it', {}, []],
  ['no files', { expired: true }, ['damaged expired']],
  ['a changed file', { findings: violating('BYTES_CHANGED') }, ['damaged damaged']],
  ['a missing file', { findings: violating('ARTIFACT_MISSING') }, ['damaged incomplete']],
  ['a missing snapshot', { gone: violating('SNAPSHOT_MISSING') }, ['damaged incomplete']],
  ['a wrong order', { findings: violating('ORDER_VIOLATED') }, ['damaged violated']],
  ['a reader ahead of its source', { findings: violating('POSITIONS_VIOLATED') }, ['damaged violated']],
  ['a snapshot without a copy', { uncopied: ['ledger'] }, ['damaged incomplete']],
  ['an unknown order', { findings: [createUnknownFinding('POSITIONS_UNKNOWN', '', 'new')] }, ['unverified unproven']],
  ['a cold document', { findings: [createUnknownFinding(COLD, 'end.json', 'cold')] }, ['archived unproven']],
  ['a cold file', { archived: ['ledger.dump'] }, ['archived unproven']],
  ['a replaced source', { replaced: 'replaced' }, ['replaced unproven']],
  ['a history that was undone', { discarded: 'undone' }, ['discarded unproven']],
  ['damage on record', { evidence: damageIn('ledger.dump') }, ['damaged damaged']],
  ['damage in another backup', { evidence: damageIn('other.dump') }, []],
  ['a failed test', { evidence: toEvidence([{ kind: 'restore', seq: 2, failure: 'no' }]) }, ['test-failed unproven']],
  ['fewer databases than the config', { lacking: ['index'] }, ['other-source unproven']],
  ['another address than the config', { moved: ['moved'] }, ['other-source unproven']],
  ['an age just above the limit', { takenAt: '2026-10-31T23:59:59Z' }, ['too-old old']],
  ['an unreadable date', { takenAt: 'never' }, ['too-old old']],
])('the faults of a backup with %s', (_case, change, expected) => {
  const faults = listFaults({ ...WHOLE, ...change }, AGE_LIMIT);

  expect(faults.map(({ cause, hazard }) => `${cause} ${hazard}`)).toEqual(expected);
});

test('a fact that was not checked is no fault, but is named', () => {
  const unchecked = { findings: { notChecked: 'not verified' }, replaced: { notChecked: 'no history' } };
  const facts = { ...WHOLE, ...unchecked, evidence: { ...NO_EVIDENCE, unreadable: '7.json' } };

  expect(listFaults(facts)).toEqual([]);
  expect(listUnchecked(facts)).toEqual(['not verified', 'no history', expect.stringContaining('7.json')]);
  expect(listUnchecked(WHOLE)).toEqual([]);
});

test('damage in any file of a chain counts against its newest backup', () => {
  const faults = listChainFaults(damageIn('block-0-3.rlp'), violating('ARTIFACT_MISSING'), ['block-4-7.rlp']);

  expect(faults.map(({ hazard }) => hazard)).toEqual(['incomplete', 'damaged', 'unproven']);
  expect(listChainFaults(NO_EVIDENCE)).toEqual([]);
});
