import { describe, expect, test } from '@jest/globals';
import { Instant, NetworkName, Seq, Sha256 } from '#core/names.ts';
import {
  buildSeenRecord,
  compareManifestLogs,
  mergeSeenRecords,
  SEALS_REMEMBERED,
  type Seal,
  Seen,
  type SeenLog,
  verifyNoFork,
  verifyNoRollbackOrFork,
} from '#core/verify/seen.ts';

const acme = NetworkName.parse('acme');
const at = (day: number): Instant => Instant.parse(`2026-11-0${day}T00:00:00.000Z`);
const digest = (seq: number, story: number): Sha256 => Sha256.parse(`${story}${String(seq).padStart(63, '0')}`);

/** Manifests `from` to `to`; from number `turn` on of another story. */
const seals = (to: number, { from = 1, turn = Number.POSITIVE_INFINITY } = {}): Seal[] =>
  Array.from({ length: to - from + 1 }, (_, n) => from + n).map((seq) => ({
    seq: Seq.parse(seq),
    sha256: digest(seq, seq >= turn ? 2 : 1),
  }));
const trail = (of: Seal[], node = 'consortium', kind: SeenLog['kind'] = 'chain'): SeenLog => ({
  kind,
  node,
  seals: of,
});
const seen = (...trails: SeenLog[]): Seen => buildSeenRecord(acme, trails, at(1));
const codes = (findings: readonly { code: string }[]) => findings.map(({ code }) => code);

describe('a member’s repeated verification', () => {
  const before = seen(trail(seals(5)), trail(seals(2), 'toy-1', 'sets'));
  const sets = trail(seals(2), 'toy-1', 'sets');

  test('a repeated verify passes a backup history that is unchanged or has grown', () => {
    for (const now of [5, 6, 500])
      expect(verifyNoRollbackOrFork(before, 'acme', [trail(seals(now)), sets])).toEqual([]);
  });

  test('a repeated verify detects a backup history that has become shorter, or has disappeared', () => {
    const shorter = verifyNoRollbackOrFork(before, 'acme', [trail(seals(4)), sets]);
    expect(shorter).toMatchObject([{ level: 'violation', code: 'HISTORY_ROLLED_BACK' }]);
    expect(shorter[0]?.text).toContain(`manifest 5 (${digest(5, 1)}) at ${at(1)}, but now it ends with 4`);
    expect(verifyNoRollbackOrFork(before, 'acme', [sets])[0]?.text).toContain('it has none');
    expect(codes(verifyNoRollbackOrFork(before, undefined, []))).toEqual([
      'HISTORY_ROLLED_BACK',
      'HISTORY_ROLLED_BACK',
    ]);
  });

  test('a repeated verify detects a replaced manifest, even if more backups were added since', () => {
    const [finding, more] = verifyNoRollbackOrFork(before, 'acme', [trail(seals(9, { turn: 4 })), sets]);
    expect([finding?.code, more]).toEqual(['HISTORY_FORKED', undefined]);
    expect(finding?.text).toContain(`manifest 4 of consortium is ${digest(4, 2)} here, but ${digest(4, 1)} when`);
  });

  test('verify detects that the vault’s network or a node’s type changed since its last run', () => {
    expect(codes(verifyNoRollbackOrFork(before, 'beta', [trail(seals(5)), sets]))).toEqual(['NETWORK_CHANGED']);
    const otherKind = [trail(seals(5)), trail(seals(2), 'toy-1')];
    expect(codes(verifyNoRollbackOrFork(before, 'acme', otherKind))).toEqual(['HISTORY_ROLLED_BACK']);
  });

  test('two `verify --remember` runs conflict if they saw different manifests, but not if one saw fewer', () => {
    expect(verifyNoFork(before, 'acme', [trail(seals(3))])).toEqual([]);
    expect(codes(verifyNoFork(before, 'acme', [trail(seals(3, { turn: 3 }))]))).toEqual(['HISTORY_FORKED']);
  });
});

describe('the state that a verification saves', () => {
  test('merging the saved state of two `verify` runs keeps the newest backups seen for each node', () => {
    const early = buildSeenRecord(acme, [trail(seals(3))], at(1));
    const late = buildSeenRecord(acme, [trail(seals(7))], at(2));
    expect(mergeSeenRecords(late, early)).toEqual(late);
    expect(mergeSeenRecords(early, late)).toEqual(late);
    expect(mergeSeenRecords(undefined, late)).toEqual(late);
    const other = buildSeenRecord(acme, [trail(seals(1), 'alpha')], at(3));
    expect(mergeSeenRecords(late, other).chains.map(({ node }) => node)).toEqual(['alpha', 'consortium']);
  });

  test('`verify --remember` saves only the most recent manifests, and rejects a saved list with gaps', () => {
    const much = seen(trail(seals(1000)));
    expect(much.chains[0]?.seals).toEqual(seals(1000, { from: 1001 - SEALS_REMEMBERED }));
    const [chain] = much.chains;
    const gap = { ...chain, seals: [...seals(3), ...seals(9, { from: 9 })] };
    for (const chains of [[gap], [chain, chain]]) expect(Seen.safeParse({ ...much, chains }).success).toBe(false);
  });
});

describe('comparing two members’ saved states', () => {
  const compare = (theirs: SeenLog[], ours: SeenLog[]) => compareManifestLogs('there', theirs, ours);

  test('comparing two consortium members’ copies of a chain says which one lacks the newer backups, if any', () => {
    expect(compare([trail(seals(5))], [trail(seals(5))])).toEqual([]);
    expect(compare([trail(seals(3))], [trail(seals(5))])).toMatchObject([{ level: 'note', code: 'HISTORY_LAGS' }]);
    expect(compare([trail(seals(5))], [trail(seals(3))])[0]?.text).toContain('this vault is behind');
    expect(compare([], [trail(seals(3))])[0]?.text).toContain('that one is behind');
    expect(compare([trail(seals(3))], [])).toMatchObject([{ level: 'note', code: 'HISTORY_LAGS' }]);
  });

  test('comparing two consortium members’ diverged backups finds the first manifest that differs', () => {
    for (const [there, here] of [
      [5, 5],
      [4, 9],
      [9, 4],
    ] as const) {
      const findings = compare([trail(seals(there, { turn: 4 }))], [trail(seals(here))]);
      expect(findings).toMatchObject([{ level: 'violation', code: 'HISTORY_FORKED' }]);
      expect(findings[0]?.text).toContain('manifest 4 of');
      expect(findings[0]?.text).toContain(digest(4, 1));
      expect(findings[0]?.text).toContain(digest(4, 2));
    }
  });

  test('comparing two consortium members’ backup histories is inconclusive if they have no backup in common', () => {
    const far = trail(seals(300, { from: 201 }));
    const doubt = [{ level: 'unknown', code: 'COMPARISON_OUT_OF_REACH' }];
    expect(compare([far], [trail(seals(200))])).toMatchObject(doubt);
    expect(compare([far], [trail(seals(201))])).toMatchObject([{ code: 'HISTORY_LAGS' }]);
  });

  test('comparing two consortium members’ backups ignores database dumps, which they do not receive', () => {
    expect(compare([trail(seals(2), 'toy-1', 'sets')], [trail(seals(2, { turn: 1 }), 'toy-1', 'sets')])).toEqual([]);
  });
});
