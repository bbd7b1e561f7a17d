import { expect, test } from '@jest/globals';
import { createCheckRunner } from '#features/checks/assess.ts';
import { CHECKS } from '#features/checks/registry.ts';
import { type LedgerTable, loadHooksOfAll } from '#features/shared/ledger-table.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { CHAIN_NODE_CONFIG, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();

const LEDGER_ROWS = CHECKS.filter((row) => !('run' in row)).map(({ id }) => id);

/** The real table, which records the first protocol of each ledger whose checks are loaded. */
const createRecordingTable = (loaded: Set<string | undefined>): LedgerTable =>
  LEDGERS.map(({ protocols, load }) => ({
    protocols,
    load: {
      checks: async () => {
        loaded.add(protocols[0]);
        return (await load.checks?.()) ?? {};
      },
    },
  }));

test.each([
  ['canton', SET_NODE, ['changes']],
  ['ethereum', CHAIN_NODE_CONFIG, ['recovery-time']],
])('the checks of a config with only %s load and run no other ledger’s checks', async (ledger, node, ids) => {
  await folder.sealSet('first');
  const loaded = new Set<string | undefined>();
  const ctx = { ...(await folder.load([node])), ledgers: createRecordingTable(loaded) };

  const { results } = await createCheckRunner(ctx, { timeoutSeconds: 1 })();

  expect([...loaded]).toEqual([ledger]);
  expect(results.map(({ check }) => check.id).filter((id) => LEDGER_ROWS.includes(id))).toEqual(ids);
});

test('each check of a ledger has its row in the list, and each such row has one check', async () => {
  const hooks = await loadHooksOfAll(LEDGERS, 'checks');

  expect(hooks.flatMap(({ checks = {} }) => Object.keys(checks)).toSorted()).toEqual(LEDGER_ROWS.toSorted());
});
