import type { Result } from '../../core/evidence/record.ts';
import { FORMAT_KEY } from '../../vault/layout.ts';
import { createFileInspector, type InspectedFiles } from '../../vault/sets/inspect-files.ts';
import type { RetentionPlan } from '../../vault/sets/retain.ts';
import { tryRecordResults } from '../shared/evidence.ts';
import { assertDiskStillMounted, openVault } from '../shared/vaults.ts';
import { logProgress, type ServeContext } from './context.ts';

/** Reads every byte of the backups in a plan: a record of damage may be outdated, and a missing one shows nothing. */
export async function findDamage(
  ctx: ServeContext,
  { node, sets }: RetentionPlan,
  dryRun: boolean,
): Promise<ReadonlyMap<number, InspectedFiles>> {
  const inspect = createFileInspector(ctx.vault, () => openSecondVault(ctx), ctx.signal);
  const inspected = new Map<number, InspectedFiles>();
  for (const { set } of sets) {
    logProgress(ctx, `reading every byte of ${set.stored.id}`);
    inspected.set(set.seq, await inspect(set.stored.manifest.value));
  }
  const results = [...inspected].flatMap(([seq, { whole, damaged }]): Result[] =>
    damaged.length === 0
      ? [{ kind: 'read', seq, files: whole.map(({ key }) => key) }]
      : damaged.map(({ key }) => ({ kind: 'damaged', seq, file: key, text: `${key} is missing or has changed` })),
  );
  if (!dryRun) await tryRecordResults(ctx, 'prune', new Map([[node, results]]));
  return inspected;
}

async function openSecondVault({ config: { secondVault }, path }: ServeContext) {
  if (secondVault === undefined) return undefined;
  const second = await openVault(secondVault, path);
  if ((await second.stat(FORMAT_KEY)) === undefined) await assertDiskStillMounted(secondVault, path);
  return second;
}
