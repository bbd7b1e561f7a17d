import * as z from 'zod';
import { hasKind } from '#core/kinds/kinds.ts';
import { RDS } from '#core/kinds/rds.ts';
import { DEFAULT_COPY_SECONDS } from '#core/restore/database-copy.ts';
import { assertValidSet } from '#features/restore/shared/planned-set.ts';
import { type ComponentSource, loadSetToRead, warnIfUnverified } from '#features/restore/survey/open-component.ts';
import { findConfiguredContext, type VaultContext } from '#features/shared/context.ts';
import type { Json } from '#features/shared/json.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { listDumpCommands } from '../../dump/read-commands.ts';
import { CreatedCopyJson, createDatabaseCopy } from './create.ts';

export interface CopyRequest extends ComponentSource {
  readonly at?: string | undefined;
  readonly securityGroups: readonly string[];
  /** How long the copy exists. */
  readonly seconds?: number | undefined;
  readonly use?: readonly string[] | undefined;
}

export const RestoreCopyJson = z.strictObject({
  /** The backup. For a point in time, it supplies only the databases' settings. */
  set: z.string(),
  /** Null if the backup has no database in RDS. */
  copy: CreatedCopyJson.nullable(),
  /** A dump needs no copy. `command` extracts the table `TABLE`, or all of a dump that `pg_restore` cannot read. */
  dumps: z.array(z.strictObject({ component: z.string(), command: z.string() })),
});
export type CopyResult = Json<typeof RestoreCopyJson>;

/** Makes a backup readable beside the running node: restores its databases in RDS, and says how to read its dumps. */
export async function copyBackup(base: VaultContext, request: CopyRequest): Promise<CopyResult> {
  const { at, securityGroups, seconds = DEFAULT_COPY_SECONDS, use = [] } = request;
  if (at !== undefined && request.set !== undefined)
    throw new UsageError('--set and --at name two different states', 'Give only one of them.');

  // RDS is asked for each snapshot before the first is restored.
  const { set, options } = await loadSetToRead(base, request, { verifySnapshots: async () => [] });
  assertValidSet(set);
  warnIfUnverified(base, set);
  const { set: id } = set.report;

  const dumps = at === undefined ? listDumpCommands(base, options.vault, set, request.identity) : [];
  if (!hasKind(set.manifest.value, RDS)) {
    if (dumps.length > 0) return { set: id, copy: null, dumps };
    throw new UsageError(
      `${id} has no database in RDS${at === undefined ? ', and no dump' : ', so it has no copy at a point in time'}`,
      'For a dump, name a backup with --set. For other kinds of backup, see docs/read-old-backup.md.',
    );
  }

  const ctx = base.access.vault === undefined ? findConfiguredContext(base) : undefined;
  if (ctx === undefined)
    throw new UsageError('a copy is recorded in the vault of a stack', 'Give --stack NAME instead of --vault.');
  if (securityGroups.length === 0)
    throw new UsageError(
      'a copy needs --security-group, because RDS would otherwise attach the default group of the VPC',
      'Name a security group that admits only the machine from which you will read the copy.',
    );
  return { set: id, copy: await createDatabaseCopy(ctx, set, { at, securityGroups, seconds, use }), dumps };
}
