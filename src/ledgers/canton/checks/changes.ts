import { type CheckFinding, toOkFinding, toUnreadDatabaseFinding, toWarnFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import {
  describeChanges,
  describeForgottenKeyChanges,
  findChanges,
  getBackupInventory,
} from '#core/rotation/inventory.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { comparesPositions, isReadLive } from '#features/checks/conditions.ts';
import type { LedgerCheck } from '#features/checks/ledger.ts';
import { queryLiveInventories } from '#features/restore/survey/inventories.ts';
import { openLiveDatabases } from '#features/shared/databases/database-readers.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { getBackupSynchronizers } from '#protocols/canton/synchronizers.ts';
import { describeSynchronizerUpgradeSinceSet } from '#protocols/canton/upgrades.ts';
import { checkKeyDatabases } from './key-databases.ts';

/** Compares the keys and packages of a running Canton node with its newest backup. No synchronizer has a copy of them. */
export const changesCheck: LedgerCheck = {
  forEach: (node) => isReadLive(node) && comparesPositions(node),
  run: async (ctx) =>
    (
      await Promise.all(
        ctx.nodes.flatMap((node) => [
          checkNode(ctx, node),
          checkSynchronizers(ctx, node),
          checkKeyDatabases(ctx, node),
        ]),
      )
    ).flat(),
};

/** The node's own database shows an upgrade of its synchronizer, so this needs no Scan. */
async function checkSynchronizers(ctx: CheckContext, prepared: PreparedNode): Promise<CheckFinding[]> {
  const { node } = prepared;
  const { last } = await ctx.reads.readNodeStatus(node.name);
  if (last === undefined) return [];

  const unread: CheckFinding[] = [];
  for (const [component, database] of openLiveDatabases(ctx, prepared)) {
    const before = getBackupSynchronizers(last.value, component);
    if (before.length === 0) continue;

    const read = await tryRead(() => database.readSynchronizers());
    if (read.failure !== undefined) {
      const text = `the synchronizers of ${node.name}/${component} are not compared: ${read.failure.message}`;
      unread.push(toUnreadDatabaseFinding(text, read.failure));
      continue;
    }

    const upgraded = read.value && describeSynchronizerUpgradeSinceSet(before, read.value);
    const remedy = `Run \`ledgerhold backup --node ${node.name}\`.`;
    if (upgraded !== undefined)
      return [toWarnFinding('SYNCHRONIZER_UPGRADED', `${formatSetId(node.name, last.value.seq)}: ${upgraded}`, remedy)];
  }
  return unread;
}

async function checkNode(ctx: CheckContext, prepared: PreparedNode): Promise<CheckFinding[]> {
  const { node } = prepared;
  const { last, running } = await ctx.reads.readNodeStatus(node.name);
  if (last === undefined) return [];
  const backup = formatSetId(node.name, last.value.seq);
  const { inventories, unread, strangers } = await queryLiveInventories(ctx, last.value, prepared);
  return [...inventories].flatMap(([component, live]): CheckFinding[] => {
    const id = `${node.name}/${component}`;
    const error = unread.get(component);
    if (error !== undefined) return [toUnreadDatabaseFinding(`${id} is not compared: ${error.message}`, error)];
    const stranger = strangers.get(component);
    if (stranger !== undefined)
      return [
        {
          problem: 'OTHER_NODE_IN_DATABASE',
          level: 'fail',
          text: `${id} is ${stranger} now, and not the node of ${backup}`,
          remedy: `If it has lost its data, run \`ledgerhold restore run --node ${node.name}\`. Only if it was onboarded again on purpose, back it up with \`--reason config-change\`.`,
        },
      ];
    const forgotten = describeForgottenKeyChanges(id, live);
    const warnings =
      forgotten === undefined ? [] : [toWarnFinding('KEY_CHANGES_FORGOTTEN', forgotten.what, forgotten.remedy)];
    const changes = describeChanges(findChanges(getBackupInventory(last.value.facts, component), live));
    if (changes.length === 0)
      return [toOkFinding(`${backup} has the current keys and packages of ${component}`), ...warnings];
    const text = `${id} has what its newest backup, ${backup}, lacks: ${changes.join(', ')}`;
    const remedy =
      running.length > 0
        ? 'Wait for the backup that is running. Announce no new key before it has finished.'
        : `Run \`ledgerhold backup --node ${node.name}\` now. Announce no new key before it has finished.`;
    return [
      {
        problem: 'CHANGES_NOT_BACKED_UP',
        level: running.length > 0 ? 'warn' : 'fail',
        text,
        remedy,
        endsWithBackup: true,
      },
      ...warnings,
    ];
  });
}
