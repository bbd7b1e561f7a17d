import { expect, test } from '@jest/globals';
import { formatServedSlots } from '../../../src/cli/render/serve.ts';
import { toServeJson } from '../../../src/features/serve/json.ts';

test('`serve` logs a backup as successful even if deleting old backups fails afterwards', () => {
  const run = { outcome: 'sealed', set: 'bank/3', verdict: 'proven' } as const;
  const served = {
    node: 'bank',
    slot: '2026-12-01T08:00:00Z',
    end: { state: 'failed', errors: [new Error('no right')], run },
  } as const;
  const [text] = formatServedSlots([served]);
  expect(text).toMatch(/^bank: the backup for \S+ finished as bank\/3, .* failed: .*no right/);
  expect(toServeJson({ slots: [served], failures: [] })).toMatchObject({
    nodes: [{ state: 'failed', set: 'bank/3', errors: [{}] }],
  });
  const failed = { ...served, end: { state: 'failed', errors: [new Error('no room')] } } as const;
  expect(formatServedSlots([failed])[0]).toMatch(/backup for \S+ failed: .*no room/);
});
