import { existsSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { VirtualServe } from '../../support/load/virtual-serve.ts';
import { SET_NODE } from '../../support/status-folder.ts';
import { SECOND_FOLDER, useTwoNodes } from '../../support/two-nodes.ts';

const site = useTwoNodes();

test('a running `serve` copies a manual backup to the second vault within six minutes', async () => {
  await site.backUp('toy-1', 0);
  await using serve = new VirtualServe(site.getTime(0.25).getTime());
  const ctx = await site.load([SET_NODE], { more: SECOND_FOLDER });
  await serve.start({ ...ctx, clock: serve.clock, signal: serve.signal });
  await serve.pass(15 * 60, async () => {});
  expect(existsSync(site.getDump('second', 'toy-1', 0))).toBe(true);

  await site.backUp('toy-1', 0.5);
  await serve.pass(6 * 60, async () => {});
  expect(existsSync(site.getDump('second', 'toy-1', 0.5))).toBe(true);
}, 60_000);
