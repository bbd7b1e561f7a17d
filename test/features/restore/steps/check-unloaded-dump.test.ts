import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { WORLDS } from '#test/support/restore/recovery-kinds.ts';

const { checkRestoredNetwork } = await import('#features/restore/steps/check-restore.ts');

function leaveDumpsToPerson(file: string): void {
  const plan: RestorePlan = JSON.parse(readFileSync(file, 'utf8'));
  for (const component of plan.components) component.target = { kind: 'file', how: 'ledgerhold restore --only' };
  writeFileSync(file, JSON.stringify(plan));
}

test('a network does not fit while a dump that a person must load may not be loaded', async () => {
  await using world = await WORLDS.network();
  const file = await world.writePlan();
  const plan: NetworkPlan = JSON.parse(readFileSync(file, 'utf8'));
  for (const each of plan.restores) leaveDumpsToPerson(join(dirname(file), each.file));

  const { status, comparison } = await checkRestoredNetwork(world.ctx, { plan, file });

  expect(status).toBe('not-compared');
  expect(comparison.open).toContainEqual(expect.stringContaining('sync/sequencer is not restored from'));
});
