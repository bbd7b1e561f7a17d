import { describe, expect, test } from '@jest/globals';
import { DEFAULT_LOCK, getRenewalIntervalMs, toLockPolicy } from '#core/storage/object-lock.ts';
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
} from '#vault/layout/layout.ts';
import { getLockDays, isRenewalDue } from '#vault/layout/lock-periods.ts';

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

test.each(['configs/a.json', 'holds/a/1.json', 'rollbacks/a/1.json', 'ledgers/splice/a/b', 'lightning/a/1.entry'])(
  '%s is locked, except by a deployment that renews no locks',
  (key) => {
    const settings = { mode: 'compliance', records: 365, artifacts: 14 } as const;
    const policies = [
      toLockPolicy(settings, 'deployed'),
      toLockPolicy({ ...settings, renew: true }, 'deployed'),
      toLockPolicy({ ...settings, mode: 'governance' }, 'deployed'),
      toLockPolicy(undefined, 'deployed'),
      toLockPolicy(settings, 'self-hosted'),
    ];
    expect(policies.map((policy) => getLockDays(key, policy))).toEqual([undefined, 365, 365, 365, 365]);
  },
);

test.each([
  ['governance', undefined, true],
  ['governance', false, undefined],
  ['compliance', undefined, undefined],
  ['compliance', true, true],
] as const)('in %s mode with `renew` %s, renewal is %s', (mode, renew, expected) => {
  for (const place of ['deployed', 'self-hosted'] as const)
    expect(toLockPolicy({ mode, records: 365, artifacts: 14, renew }, place).renew).toBe(expected);
});

test.each([1, 14, 365])('a lock of %i days is renewed once in each half period, and never ends', (days) => {
  const periodMs = days * 86_400_000;
  // `serve` looks at least every six hours.
  const stepMs = Math.max(6 * 3_600_000, getRenewalIntervalMs({ ...DEFAULT_LOCK, artifactDays: days }));
  const object = { key: manifest, modifiedAt: new Date(1000) };
  const renewals = [1000];
  for (let now = stepMs; now <= 10 * periodMs + stepMs; now += stepMs)
    if (isRenewalDue(object, days, new Date(now - stepMs), new Date(now))) renewals.push(now);
  expect(renewals).toHaveLength(21);
  for (const [index, time] of renewals.slice(1).entries())
    expect(time - (renewals[index] ?? 0)).toBeLessThanOrEqual(periodMs / 2 + stepMs);
});

test('a record that may have been written without a lock gets one at the next renewal', () => {
  const isDue = (key: string) => isRenewalDue({ key, modifiedAt: new Date(5000) }, 365, new Date(0), new Date(9000));
  expect(['holds/a/00000001.json', 'lightning/a/00000001.entry', manifest].map(isDue)).toEqual([true, true, false]);
});
