import type { Result } from '../../core/evidence/record.ts';
import { createFileInspector, type InspectedFiles } from '../../vault/inspect-files.ts';
import { FORMAT_KEY } from '../../vault/layout.ts';
import { putBackFile } from '../../vault/read-back/put-back.ts';
import type { RetentionPlan } from '../../vault/retention/retain.ts';
import { tryRecordResults } from '../shared/evidence.ts';
import { logProgress } from '../shared/log.ts';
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
): Promise<ReadonlyMap<number, InspectedFiles>> {
  const { vault, signal } = ctx;
  const createInspector = () => createFileInspector(vault, () => openSecondVault(ctx), signal);
  let inspect = createInspector();
  const inspected = new Map<number, InspectedFiles>();
  for (const { set } of sets) {
    logProgress(ctx, `reading every byte of ${set.stored.id}`);
    let files = await inspect(set.stored.manifest.value);
    if (files.isWholeElsewhere === true && !dryRun) {
      await putBackFiles(ctx, files);
      // The last one remembers the digests of the damaged files.
      inspect = createInspector();
      files = await inspect(set.stored.manifest.value);
    }
    inspected.set(set.seq, files);
  }
  const results = [...inspected].flatMap(([seq, files]): Result[] => toReadResults(seq, files));
  if (!dryRun) await tryRecordResults(ctx, 'prune', new Map([[node, results]]));
  return inspected;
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
