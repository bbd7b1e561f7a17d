import { describe, expect, test } from '@jest/globals';
import { DEFAULT_LOCK, getLockDays } from '../../src/core/object-lock.ts';
import {
  FORMAT_KEY,
  getAttemptPrefix,
  getDrillKey,
  getLeaseKey,
  getManifestKey,
  getPublicKeyObjectKey,
  getReceiptKey,
  getSignatureKey,
  getTombstoneKey,
} from '../../src/vault/layout.ts';

const digest = 'a'.repeat(64);
const run = { node: 'validator-1', slot: '2026-11-01T00:00:00Z', fence: 1 };
const manifest = getManifestKey('validator-1', 7);

describe('the Object Lock period for each kind of file', () => {
  test.each([
    FORMAT_KEY,
    getPublicKeyObjectKey(digest),
    manifest,
    getSignatureKey(manifest, digest),
    getTombstoneKey('validator-1', 7),
    getReceiptKey(run, 'participant', 'end'),
    getDrillKey('validator-1', 1),
  ])('the vault file %s is locked in S3 for the retention period configured for metadata', (key) =>
    expect(getLockDays(key, DEFAULT_LOCK)).toBe(DEFAULT_LOCK.recordDays),
  );

  test.each(['participant.dump.zst.sealed', 'participant.snapshot.json'])(
    'the vault file %s is locked in S3 for the retention period configured for backup data',
    (name) => {
      const key = `${getAttemptPrefix(run.node, run.slot, run.fence)}${name}`;
      expect(getLockDays(key, DEFAULT_LOCK)).toBe(DEFAULT_LOCK.artifactDays);
    },
  );

  test('coordination files, such as a running backup’s lock, get no S3 Object Lock', () => {
    expect(getLockDays(getLeaseKey(run.node, run.slot, 1), DEFAULT_LOCK)).toBeUndefined();
    const heartbeat = `${getAttemptPrefix(run.node, run.slot, run.fence)}tasks/participant/00000001.json`;
    expect(getLockDays(heartbeat, DEFAULT_LOCK)).toBeUndefined();
  });
});
