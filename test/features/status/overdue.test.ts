import { expect, test } from '@jest/globals';
import { formatOverdueSuffix } from '../../../src/cli/render/sets/status-rows.ts';
import type { Lease } from '../../../src/core/sets/manifest.ts';
import { isOverdue } from '../../../src/features/status/network/overdue.ts';

const HOUR = 3_600_000;
const now = new Date('2026-11-21T12:00:00Z');
const ago = (hours: number) => new Date(now.getTime() - hours * HOUR);
const sealed = (hours: number) => ({ value: { sealedAt: ago(hours).toISOString() } });
const failure = { error: { name: 'DiskTooFull', message: 'full' } } as Lease;
const node = {
  everySeconds: 4 * 3600,
  enabled: true,
  configuredAt: ago(1000),
  last: undefined,
  lastFailure: undefined,
};

test.each([
  ['a set that came in time', { last: sealed(5) }, ''],
  ['a set that is too old', { last: sealed(7) }, ', OVERDUE'],
  ['a set that is too old since runs fail', { last: sealed(7), lastFailure: failure }, ', OVERDUE: DiskTooFull'],
  ['a failure while the last set is young', { last: sealed(1), lastFailure: failure }, ''],
  ['a node that has just been configured', { configuredAt: ago(1) }, ''],
  ['a first run that never came', { configuredAt: ago(7) }, ', OVERDUE'],
  ['a first run that failed', { configuredAt: ago(1), lastFailure: failure }, ', OVERDUE: DiskTooFull'],
  ['a node that is switched off', { enabled: false }, ''],
])('%s is told as it is', (_what, given, text) => {
  const overdue = isOverdue({ ...node, ...given }, now);
  expect(overdue).toBe(text !== '');
  expect(formatOverdueSuffix({ ...node, ...given, overdue })).toBe(text);
});
