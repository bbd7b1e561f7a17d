import { expect, test } from '@jest/globals';
import type { Standing } from '../../../../src/features/backup/standing.ts';
import { windowWarning } from '../../../../src/features/restore/plan/wal/window.ts';

test('a run that takes longer than the time between two is warned about', () => {
  const last = { value: { sealedAt: '2026-01-01T05:00:00Z' } } as Standing['last'];
  const capturedAt = { app: '2026-01-01T00:00:00Z', participant: '2026-01-01T01:00:00Z' };
  expect(windowWarning({ last, capturedAt }, 4 * 3600)).toMatch(/took 5 h, but one is due every 4 h/);
  expect(windowWarning({ last, capturedAt }, 6 * 3600)).toBeUndefined();
  expect(windowWarning({ last: undefined, capturedAt: {} }, 60)).toBeUndefined();
});
