import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { NodeName } from '#core/names.ts';
import { DEFAULT_LOCK } from '#core/storage/object-lock.ts';
import { isPermanentKey } from '#vault/audit/logs.ts';
import { isRecordKey } from '#vault/catch-up/recover-records.ts';
import { mayArriveEarly } from '#vault/copies/copy-order.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import * as layout from '#vault/layout/layout.ts';
import { getLockDays, isLockWatched, mayStayUnlocked } from '#vault/layout/lock-periods.ts';
import { type KeyKind, parseKey } from '#vault/layout/parse-key.ts';

const DIGEST = 'a'.repeat(64);

function buildKeys(node: string, slot: string, component: string): [key: string, kind: KeyKind][] {
  const attempt = { node, slot, fence: 2 };
  const chainFile = `${slot}-block-1-9.rlp.zst`;

  return [
    [`${layout.getAttemptPrefix(node, slot, 2)}${component}.dump.zst`, 'artifact'],
    [layout.getReceiptKey(attempt, component, 'end'), 'receipt'],
    [layout.getHeartbeatKey(attempt, component, 1), 'task'],
    [layout.getSnapshotCopyKey(attempt, component), 'snapshot copy'],
    [layout.getChunkKey(attempt, `${component}-000001`), 'chunk'],
    [layout.getManifestKey(node, 7), 'manifest'],
    [layout.getSignatureKey(layout.getManifestKey(node, 7), DIGEST), 'manifest'],
    [layout.getTombstoneKey(node, 7), 'tombstone'],
    [`${layout.getTombstonesPrefix(node)}summaries/00000001-00000007-aaaaaaaa.json`, 'summary'],
    [`${layout.getTombstonesPrefix(node)}gap-${DIGEST.slice(0, 16)}.json`, 'accepted gap'],
    [`${layout.getTombstonesPrefix(node)}history/00000007.json`, 'retention record'],
    [layout.getChainFileKey(node, chainFile), 'chain file'],
    [layout.getRecordKey(node, chainFile), 'chain record'],
    [layout.getChainManifestKey(node, 7), 'manifest'],
    [layout.getAgreementKey(attempt), 'chain run'],
    [layout.getGenesisKey(node, 1, DIGEST), 'genesis'],
    [layout.getValidatorStateKey(node, `0x${DIGEST}`, DIGEST), 'validators'],
    [`${layout.getLeasesPrefix(node, slot)}seen/2-${component}/00000001.json`, 'progress'],
    [layout.getLeaseKey(node, slot, 1), 'other'],
    [layout.getDrillKey(node, 1), 'other'],
    [layout.getHoldKey(node, 1), 'other'],
    [layout.getRestoreKey(node, 1), 'other'],
    [layout.getEvidenceKey(node, 1), 'other'],
    [layout.getMemberKey(node, 1), 'other'],
    [layout.getLightningKey(node, 1), 'other'],
  ];
}

const ORDINARY_KEYS = buildKeys('bank', '2026-12-30T12:00:00Z', 'participant').map(([key]) => key);

/** Each valid name that is also a word of the layout. */
const WORDS = [...new Set(ORDINARY_KEYS.flatMap((key) => key.split('/')))].filter(
  (word) => NodeName.safeParse(word).success,
);
const name = fc.oneof(fc.constantFrom(...WORDS), fc.stringMatching(/^[a-z0-9]{1,11}(-[a-z0-9]{1,11})?$/));
const withEveryWord = { examples: WORDS.map((word): [string, string, string] => [word, word, word]) };

const decideAbout = (key: string): unknown[] => [
  getLockDays(key, { ...DEFAULT_LOCK, coversRecovery: undefined }),
  getLockDays(key, DEFAULT_LOCK),
  isLockWatched(key),
  isPermanentKey(key),
  isRecordKey(key),
  isVaultKey(key),
  mayArriveEarly(key),
];

test('every key is parsed as what it was built for, whatever the names in it', async () => {
  const property = fc.property(name, name, name, (node, slot, component) => {
    for (const [key, kind] of buildKeys(node, slot, component)) {
      const parsed = parseKey(key);

      expect(parsed).toMatchObject({ kind, owner: node });
      if ('attempt' in parsed) expect(parsed.attempt).toEqual({ node, slot, fence: 2 });
      if ('seq' in parsed) expect(parsed.seq).toBe(7);
    }
  });
  await fc.assert(property, withEveryWord);
});

test('no valid name changes whether a key is locked, copied, put back or missed', async () => {
  const expected = ORDINARY_KEYS.map(decideAbout);
  const property = fc.property(name, name, name, (node, slot, component) => {
    expect(buildKeys(node, slot, component).map(([key]) => decideAbout(key))).toEqual(expected);
  });
  await fc.assert(property, withEveryWord);
});

test('what `catch-up` has set aside names its original key, and is not taken for it', () => {
  for (const original of ORDINARY_KEYS)
    expect(parseKey(`forks/1/${original}`)).toMatchObject({ kind: 'fork', original });
});

test('a renewal locks nothing that an earlier release has stored without a lock for a node named `tasks`', () => {
  const stays = (key: string, modifiedAt: number) =>
    mayStayUnlocked({ key, modifiedAt: new Date(modifiedAt) }, new Date(5000));

  expect(stays(layout.getManifestKey('tasks', 1), 0)).toBe(true);
  expect(stays(layout.getLightningKey('tasks', 1), 0)).toBe(true);
  expect(stays(layout.getLightningKey('tasks', 2), 6000)).toBe(false);
  expect(stays(layout.getManifestKey('bank', 1), 0)).toBe(false);
});
