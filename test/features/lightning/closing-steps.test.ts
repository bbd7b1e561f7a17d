import { expect, test } from '@jest/globals';
import { listChannelClosingInstructions } from '../../../src/features/lightning/use-cases/restore-steps.ts';
import { lightning } from '../../../src/protocols/lightning/lightning.ts';

test.each([
  ['lightning restore', listChannelClosingInstructions('shop', 'the replica is lost', '/node', [])],
  ['restore plan', lightning.restore.after],
])('the closing steps of `%s` scan the chain from an absolute height, once the channels are known', (_, steps) => {
  expect(steps.join()).toMatch(/emergencyrecover.*--rescan=-HEIGHT/);
});
