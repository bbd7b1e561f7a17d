import { describe, expect, test } from '@jest/globals';
import { normalizeRunRequest, RunRequest } from '#core/sets/run.ts';

const asked = (slot: string, reason = 'schedule') =>
  RunRequest.parse({
    network: 'acme',
    node: 'validator-1',
    protocol: 'canton',
    slot,
    reason,
    components: [{ component: 'participant', role: 'participant' }],
    pollSeconds: 30,
    maxSpreadSeconds: 3600,
  });
const slotOf = (slot: string, reason?: string) => normalizeRunRequest(asked(slot, reason)).slot;

describe('the scheduled time of a run', () => {
  test.each(['2026-11-21T08:00:00Z', '2026-11-21T08:00:00.000Z', '2026-11-21T09:00:00+01:00', '2026-11-21T08:00Z'])(
    'a backup’s scheduled time written as %s is normalized to one UTC format',
    (time) => expect(slotOf(time)).toBe('2026-11-21T08:00:00Z'),
  );

  test.each([
    '<aws.scheduler.scheduled-time>',
    'manual-1',
    '2026-13-41T08:00:00Z',
    '2026-11-21',
    '2026-11-21T08:00:00',
  ])('the scheduled time %s is rejected as invalid', (slot) =>
    expect(() => slotOf(slot)).toThrow(
      expect.objectContaining({ name: 'NotASlot', message: expect.stringContaining(slot) }),
    ),
  );

  test('a manual backup can be given a custom name, but not one with a slash', () => {
    expect(slotOf('before-the-upgrade', 'pre-upgrade')).toBe('before-the-upgrade');
    expect(() => slotOf('a/b', 'manual')).toThrow(expect.objectContaining({ name: 'NotASlot' }));
  });
});
