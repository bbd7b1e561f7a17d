import { expect, test } from '@jest/globals';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { buildVersionStep } from '#ledgers/canton/restore/splice-version.ts';
import { serve } from '#test/support/loopback.ts';

const BACKUP = { version: '0.8.2', facts: { 'identities.serial': '6' } };

test.each([
  ['0.8.2', 6, 'done'],
  ['v0.8.2', 7, 'done'],
  ['0.9.4', 7, 'done'],
  ['0.10.0', 7, 'done'],
  ['0.9.4', 6, 'unknown'],
  ['0.9.4', 'unreadable', 'unknown'],
  ['0.8.1', 6, 'not-done'],
  ['0.7.10', 7, 'not-done'],
  ['0.8.2-snapshot.1', 7, 'unknown'],
  ['latest', 7, 'unknown'],
])('for a backup of 0.8.2 on serial 6, Splice %s on serial %s is %s', async (IMAGE_TAG, serial, state) => {
  await using scan = await serve((_, response) => void response.end(JSON.stringify({ serial })));
  const config = { protocol: 'splice', scan: scan.origin };
  const node = { name: 'validator-1', deployment: { compose: { dir: '.' } }, config } as unknown as RecoveredNode;
  const run = { ctx: { childEnv: { IMAGE_TAG }, signal: new AbortController().signal } } as unknown as RunState;

  expect(await buildVersionStep(node, BACKUP).check?.(run)).toMatchObject({ state });
});
