import { expect, test } from '@jest/globals';
import { servedNouns, servedText } from '../../../src/cli/render/serve.ts';

test('a set that is sealed is called so, also if the retention after it failed', () => {
  const run = { outcome: 'sealed', set: 'bank/3', verdict: 'proven' } as const;
  const served = {
    node: 'bank',
    slot: '2026-12-01T08:00:00Z',
    end: { state: 'failed', errors: [new Error('no right')], run },
  } as const;
  const [text] = servedText([served]);
  expect(text).toMatch(/^bank: slot \S+ is sealed as bank\/3, .* failed: .*no right/);
  expect(servedNouns([served])).toMatchObject({ nodes: [{ state: 'failed', set: 'bank/3', errors: [{}] }] });
  const failed = { ...served, end: { state: 'failed', errors: [new Error('no room')] } } as const;
  expect(servedText([failed])[0]).toMatch(/slot \S+ failed: .*no room/);
});
