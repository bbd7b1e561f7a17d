import { expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { buildStartupSteps } from '#features/restore/steps/start.ts';
import { loadHooks } from '#features/shared/ledger-table.ts';
import { template as entry } from '#ledgers/_template/ledger.ts';
import { template } from '#protocols/_template/template.ts';

async function listStartSteps(roles: readonly string[]): Promise<string[]> {
  const ledger = await loadHooks([entry], 'restore', template.name);
  const parts = roles.map((role) => ({ component: role, role }));
  const node = { name: 'one', protocol: template, ledger, parts, sets: [] } as unknown as RecoveredNode;

  return buildStartupSteps([node], { createdAt: toInstant(new Date(0)) }).start.map(({ id }) => id);
}

test('a new ledger adds its own step to the start of a recovery', async () => {
  expect(await listStartSteps(['indexer', 'node'])).toEqual(['start-one', 'start-indexer-one']);
  expect(await listStartSteps(['node'])).toEqual(['start-one']);
});
