import type { CliContext, CommandResult } from '../../cli/command.ts';
import { renderUndoneCopies } from '../../cli/render/restore/rds.ts';
import { Instant } from '../../core/names.ts';
import { getDatabaseNames, type RestorePlan } from '../../core/restore/plan.ts';
import type { SnapshotCopies } from '../../core/restore/rds.ts';
import { computePlanDigest, recordRestore } from '../../vault/restores.ts';
import { readRestoreLog } from '../../vault/sets/backup-guard.ts';
import { type LoadedConfig, openSigner } from '../shared/config.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { ApplyOptions } from './apply/apply.ts';
import { FenceMissing, PlanOutdated } from './apply/errors.ts';
import { rdsTargets } from './apply/snapshots.ts';
import { undoPlan } from './apply/undo.ts';
import { endUndoneRestore } from './plan/guard/markers.ts';
import { userHere } from './plan/statement.ts';

interface UndoContext {
  /** The plan's file, as given. */
  readonly file: string;
  readonly loaded: LoadedConfig;
  readonly options: ApplyOptions;
  readonly copies: SnapshotCopies;
}

/**
 * Records that the node goes back to its old instances, so that runs take these again and refuse the restored ones. Undoes the
 * plan's dumps, and changes nothing in RDS.
 */
export async function undoSnapshots(
  shell: CliContext,
  plan: RestorePlan,
  context: UndoContext,
): Promise<CommandResult> {
  const { file, loaded, options } = context;
  const { vault, fencedBy } = options;
  const digest = computePlanDigest(plan);
  const log = await readRestoreLog(vault, plan.node);
  const applied = log.findLast(
    (entry) => entry.plan === digest && (entry.act === 'restored' || entry.act === 'undone'),
  );
  if (applied === undefined) {
    await endUndoneRestore({ shell, loaded, vault }, plan, file);
    throw nothingToUndo(plan);
  }
  if (fencedBy === undefined) throw new FenceMissing(plan.node);
  const moves = log.findLast((entry) => entry.plan === digest && entry.act === 'moved')?.sources ?? [];
  const copies = rdsTargets(plan).map(([component, { snapshot, log: point, beside }]) => {
    const inUse = moves.find((move) => move.component === component)?.replaces[0];
    const old = /^rds:\w+:(.+)$/.exec(inUse ?? '')?.[1] ?? point?.source ?? snapshot.source;
    return { component, kind: snapshot.kind, identifier: beside, old };
  });
  const isMeant = (component: string) => copies.some((copy) => copy.component === component);
  const restores = log.filter(({ databases }) => databases?.some(({ component }) => isMeant(component)) === true);
  const later = restores.findLast(({ act, n, plan: other }) => {
    const isUndone = restores.some((each) => each.act === 'undone' && each.plan === other && each.n > n);
    return act === 'restored' && n > applied.n && !isUndone;
  });
  if (later !== undefined) {
    throw new PlanOutdated(`another plan restored ${plan.node} after it, at ${later.at}`, 'Undo that plan first.');
  }
  for (const { kind, old } of copies) {
    if ((await context.copies.find({ beside: old, snapshot: { kind } })) !== undefined) continue;
    throw new PlanOutdated(`RDS has no ${old} to go back to`, 'Keep the restored databases, or restore another set.');
  }
  const hasDumps = plan.components.some(({ target }) => target.kind === 'database');
  const databases = hasDumps ? await undoPlan(plan, options) : [];
  if (applied.act === 'restored') {
    await recordRestore(vault, await openSigner(loaded), plan, {
      act: 'undone',
      at: Instant.parse(shell.clock.now().toISOString()),
      user: userHere(),
      by: fencedBy,
      databases: [
        ...copies.map(({ component, identifier, old }) => ({ component, database: old, keptAs: identifier })),
        ...databases.map(({ component, keptAs }) => {
          return { component, database: getDatabaseNames(plan).get(component) ?? component, keptAs };
        }),
      ],
    });
  }
  await endUndoneRestore({ shell, loaded, vault }, plan, file);
  const text = renderUndoneCopies(plan, { copies, databases }, loaded.config.aws !== undefined);
  return { exit: 0, code: 'UNDONE', data: { set: plan.set, copies, databases }, text };
}

function nothingToUndo(plan: RestorePlan): UsageError {
  const made = new Set(rdsTargets(plan).map(([, { beside }]) => beside));
  return new UsageError(
    'the vault has no record that this plan was applied, and the old instances have not changed: there is nothing to undo',
    `Go on using the old endpoints, and delete what was made: ${[...made].join(', ')}.`,
  );
}
