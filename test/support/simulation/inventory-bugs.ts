import type { BackupAnswers } from '#core/decision/condition.ts';
import { keepIfWantedWhole } from '#core/decision/rules/damage.ts';
import { keepNewestTested } from '#core/decision/rules/last-good.ts';
import { keepWhileFirstVaultDoes } from '#core/decision/rules/needed.ts';
import { isReliable } from '#core/decision/view.ts';
import { listEarlierSettings } from '#core/retention/settings-record.ts';
import { takeNodeInventory } from '#features/shared/inventory/inventory.ts';
import { toReadableSet } from '#features/status/sets/list.ts';
import { recordAudit } from '#vault/audit/schedule.ts';
import { toHistoryBackup } from '#vault/history/backups.ts';
import { listKeptRows } from '#vault/reports/backups.ts';
import { toLiveSet } from '#vault/retention/candidates.ts';
import { omitRepaired } from '#vault/sets/accepted-losses.ts';
import { replaceFunction } from './replace-function.ts';

const WHOLE = { condition: 'whole', exists: true, isWhole: true } as const;

const asWhole = <Row extends BackupAnswers>(row: Row): Row => ({
  ...row,
  ...WHOLE,
  components: row.components.map((each) => ({ ...each, ...WHOLE })),
  defects: [],
  outside: [],
});

/** Each breaks one reader or one rule. A function injects it, and returns a function that removes it. */
export const INVENTORY_BUGS = {
  'list ignores what is missing': () =>
    replaceFunction(toReadableSet, (real) => (set, signature, row) => real(set, signature, row && asWhole(row))),
  'history ignores what is missing': () =>
    replaceFunction(toHistoryBackup, (real) => (row, record) => real(asWhole(row), record)),
  'the report ignores what is missing': () =>
    replaceFunction(listKeptRows, (real) => (node) => real(node).map(asWhole)),
  'hold ignores what is missing': () =>
    replaceFunction(takeNodeInventory, (real) => async (ctx, node, options) => {
      const inventory = await real(ctx, node, options);
      return Array.isArray(options?.scope) ? { ...inventory, rows: inventory.rows.map(asWhole) } : inventory;
    }),
  'retention ignores what is missing': () =>
    replaceFunction(toLiveSet, (real) => (row, snapshots) => real(asWhole(row), snapshots)),
  'retention ignores holds': () =>
    replaceFunction(
      toLiveSet,
      (real) => (row, snapshots) => real({ ...row, holds: { users: [], isReleased: false } }, snapshots),
    ),
  'retention ignores the earlier policy': () => replaceFunction(listEarlierSettings, () => () => []),
  'a backup that no key opens stands for a period': () =>
    replaceFunction(isReliable, (real) => (backup) => real({ ...backup, hasNoKey: false })),
  'the second vault drops what the first keeps': () => replaceFunction(keepWhileFirstVaultDoes, () => () => []),
  'the oldest tested backup is kept instead of the newest': () =>
    replaceFunction(keepNewestTested, (real) => (view) => real({ ...view, usable: view.usable.toReversed() })),
  'the second vault deletes a damaged copy': () => replaceFunction(keepIfWantedWhole, () => () => []),
  'an accepted loss outlasts a repair': () => replaceFunction(omitRepaired, () => (accepted) => [...accepted]),
  'no audit runs': () => replaceFunction(recordAudit, () => async () => undefined),
};

export type InventoryBugName = keyof typeof INVENTORY_BUGS;
