import { expect, test } from '@jest/globals';
import { Instant } from '#core/names.ts';
import { ABSENT_CONTENT } from '#core/sets/absent-identities.ts';
import type { EndReceipt } from '#core/sets/receipts.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';

const at = (time: string): Instant => Instant.parse(`2026-11-01T${time}:00.000Z`);
const manifest = { sealedAt: at('15:00') };

const buildReceipt = (component: string, startedAt: string, content = 'toy'): EndReceipt =>
  ({ component, startedAt: at(startedAt), endedAt: at('14:59'), artifacts: [{ content }], notes: {} }) as EndReceipt;

const receipts = [buildReceipt('ledger', '13:00'), buildReceipt('app', '12:00'), buildReceipt('index', '14:00')];

test('a backup holds the moment at which its first capture began, not the one at which it finished', () => {
  expect(getRecoveryPoint(manifest, receipts)).toBe(at('12:00'));
});

test('a restore of some components counts from the first of those', () => {
  expect(getRecoveryPoint(manifest, receipts, { components: ['index', 'ledger'] })).toBe(at('13:00'));
});

test('identities that could not be captured do not make a backup older', () => {
  const absent = buildReceipt('identities', '11:00', ABSENT_CONTENT);

  expect(getRecoveryPoint(manifest, [absent, ...receipts])).toBe(at('12:00'));
});

test('a backup is never newer than its seal', () => {
  expect(getRecoveryPoint(manifest, [])).toBe(at('15:00'));
  expect(getRecoveryPoint(manifest, [buildReceipt('app', '16:00')])).toBe(at('15:00'));
});
