import { hasOpenLoss } from '#core/decision/condition.ts';
import { ignoreError, type LedgerholdError } from '#core/errors.ts';
import type { Result } from '#core/evidence/record.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { ColdObject } from '#core/vault.ts';
import { findColdKeys, toColdError } from '#vault/access/cold.ts';
import { listCitedObjects } from '#vault/files/cited-objects.ts';
import { createFileInspector, type InspectedFiles, type Inspections } from '#vault/files/inspect-files.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { putBackFile } from '#vault/read-back/put-back.ts';
import type { LiveSet } from '#vault/retention/candidates.ts';
import type { RetentionPlan } from '#vault/retention/retain.ts';
import { tryRecordResults } from '../shared/evidence/evidence.ts';
import { logProgress, logWarning } from '../shared/log.ts';
import { assertDiskStillMounted, openJanitor, openVault } from '../shared/vaults.ts';
import type { PruneContext } from './context.ts';

/**
 * Reads every byte of the backups in a plan, because a record of damage may be outdated or missing. Puts back what the
 * second vault has whole.
 */
export async function findDamage(
  ctx: PruneContext,
  { node, sets }: RetentionPlan,
  dryRun: boolean,
): Promise<Inspections> {
  const { vault, signal } = ctx;
  const createInspector = () => createFileInspector(vault, () => openSecondVault(ctx), signal);
  let inspect = createInspector();

  const inspectAndRepair = async (manifest: Manifest): Promise<InspectedFiles> => {
    const files = await inspect(manifest);
    if (files.isWholeElsewhere !== true || dryRun) return files;

    await putBackFiles(ctx, files);
    // The last one remembers the digests of the damaged files.
    inspect = createInspector();
    return inspect(manifest);
  };

  const inspected = new Map<number, InspectedFiles | 'cold'>();
  for (const { set } of sets) {
    logProgress(ctx, `reading every byte of ${set.stored.id}`);
    const files = await inspectAndRepair(set.row.manifest).catch(ignoreError(ColdObject));
    if (files === undefined) await reportColdBackup(ctx, set);
    else warnOfKeptDamage(ctx, set, files.otherVaultError);

    inspected.set(set.seq, files ?? 'cold');
  }

  const results = [...inspected].flatMap(([seq, files]): Result[] =>
    files === 'cold' ? [] : toReadResults(seq, files),
  );
  if (!dryRun) await tryRecordResults(ctx, 'prune', new Map([[node, results]]));
  return inspected;
}

/** Only a damaged backup is worth a thaw. */
async function reportColdBackup(ctx: PruneContext, set: LiveSet): Promise<void> {
  logProgress(ctx, `${set.stored.id} is in cold storage, and was not checked`);
  if (!hasOpenLoss(set.row)) return;

  const keys = (await listCitedObjects(ctx.vault, set.row.manifest)).map(({ key }) => key);
  warnOfKeptDamage(ctx, set, toColdError(ctx.vault, await findColdKeys(ctx.vault, keys)));
}

function warnOfKeptDamage(ctx: PruneContext, { stored }: LiveSet, cause: LedgerholdError | undefined): void {
  if (cause !== undefined)
    logWarning(ctx, `${stored.id} is neither repaired nor given up: ${cause.message}. ${cause.remedy}`);
}

async function putBackFiles(ctx: PruneContext, { damaged }: InspectedFiles): Promise<void> {
  const second = await openSecondVault(ctx);
  const first = { vault: ctx.vault, janitor: await openJanitor(ctx.config.vault, ctx) };
  for (const file of damaged) {
    if (second !== undefined && (await putBackFile(file, second, first, ctx.signal)))
      logProgress(ctx, `${file.key} was put back from ${second.url}`);
  }
}

async function openSecondVault(ctx: PruneContext) {
  const { secondVault } = ctx.config;
  if (secondVault === undefined) return undefined;
  const second = await openVault(secondVault, ctx);
  if ((await second.stat(FORMAT_KEY)) === undefined) await assertDiskStillMounted(secondVault, ctx.path);
  return second;
}

/** The evidence from reading every byte of a backup. */
export const toReadResults = (seq: number, { whole, damaged }: InspectedFiles) =>
  damaged.length === 0
    ? [{ kind: 'read' as const, seq, files: whole.map(({ key }) => key) }]
    : damaged.map(({ key }) => ({
        kind: 'damaged' as const,
        seq,
        file: key,
        text: `${key} is missing or has changed`,
      }));
