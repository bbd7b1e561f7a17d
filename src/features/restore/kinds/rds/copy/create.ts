import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { catchLedgerholdError, defineError, LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import {
  COPY_TAG,
  type DatabaseCopy,
  getCopyDatabaseName,
  getCopyPrefix,
  hasCopyExpired,
} from '#core/restore/database-copy.ts';
import { isLazilyLoaded } from '#core/restore/lazy-loading.ts';
import type { RdsTarget, SnapshotCopies } from '#core/restore/rds.ts';
import { addOwnerTags, SnapshotKind } from '#core/snapshots/snapshots.ts';
import { getSetRecoveryPoint } from '#features/restore/shared/planned-set.ts';
import { openSigner } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import type { Json } from '#features/shared/json.ts';
import { readCallerName } from '#features/shared/requests/caller.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { pause } from '#local/timers.ts';
import { isCopyRemoved, readOpenCopies, recordDatabaseCopy } from '#vault/records/database-copies.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import { readRdsWindow } from '../plan.ts';
import { provisionTargets } from '../snapshots.ts';
import { removeWhenRdsAllows } from './remove.ts';
import { assertRoomForRecovery, buildCopyTarget, type CopySource, listCopySources, usePointInTime } from './sources.ts';
import { type CopyStack, openCopyStack } from './stack.ts';

export interface NewCopyRequest {
  /** A point in time, or `latest`. Without it, the backup's snapshots are restored. */
  readonly at?: string | undefined;
  readonly securityGroups: readonly string[];
  readonly seconds: number;
  readonly use: readonly string[];
}

export const CreatedCopyJson = z.strictObject({
  name: z.string(),
  /** The moment that the copy holds. */
  recoveryPoint: z.string(),
  until: z.string(),
  /** The name of the secret whose value is the master password. */
  secret: z.string(),
  region: z.string(),
  databases: z.array(
    z.strictObject({
      id: z.string(),
      kind: SnapshotKind,
      components: z.array(z.string()),
      host: z.string(),
      port: z.int(),
      user: z.string().optional(),
      /** The database that RDS has created with the server. */
      database: z.string().optional(),
      /** Set if it is slow until RDS has loaded its storage. `loadedPercent` is absent if RDS reports no progress. */
      coldStorage: z.strictObject({ loadedPercent: z.number().optional() }).optional(),
    }),
  ),
  /** The command that removes the copy. */
  remove: z.string(),
});
export type CreatedCopy = Json<typeof CreatedCopyJson>;

export const CopyEnded = defineError('CopyEnded', 'refused', (name: string, why: string) => [
  `the copy ${name} ${why} before it was ready`,
  'Run this again, with enough time in --for.',
]);

type UnsignedCopy = Omit<DatabaseCopy, 'format' | 'signer'>;

/** Restores a backup's databases in RDS under new names. The same request continues its copy until that has expired. */
export async function createDatabaseCopy(
  ctx: Context,
  set: VerifiedSet,
  request: NewCopyRequest,
): Promise<CreatedCopy> {
  const stack = await openCopyStack(ctx);
  const { region } = stack;
  const snapshots = await listCopySources(ctx, set.manifest, stack);
  const sources = request.at === undefined ? snapshots : await usePointInTime(ctx, snapshots, request.at);

  const wanted = await describeNewCopy(ctx, set, sources, request);
  const earlier = (await readOpenCopies(await ctx.openVault(), wanted.node)).findLast((each) =>
    isSameRequest(each, wanted),
  );
  const copy = earlier ?? wanted;
  if (earlier === undefined) await assertRoomForRecovery(sources, region);
  else
    ctx.report({ type: 'progress', message: `continuing with ${copy.name}, which ${copy.by} requested at ${copy.at}` });

  const { network, aws } = ctx.config;
  const tags = addOwnerTags({}, { ...aws?.tags, network, 'managed-by': 'ledgerhold' });
  const targets: [string, RdsTarget][] = [];
  for (const [index, source] of sources.entries()) {
    const target = await buildCopyTarget(ctx, source, { ...request, region, tags });
    const beside = getCopyDatabaseName(copy.name, index, source.snapshot.component);
    targets.push([source.components.join(' and '), { ...target, beside, secret: copy.name }]);
  }

  const rds = (await import('#aws/snapshots/open.ts')).openSnapshotRestorer(region);
  await restoreDatabases(ctx, { copy, isRecorded: earlier !== undefined, targets, tags, stack, rds });
  const coldIds = targets.flatMap(([, { beside, snapshot }]) => (isLazilyLoaded(snapshot) ? beside : []));
  return {
    name: copy.name,
    recoveryPoint: copy.pointInTime ?? getSetRecoveryPoint(set),
    until: copy.until,
    secret: copy.name,
    region,
    databases: await Promise.all(copy.databases.map((database) => describeDatabase(copy, database, rds, coldIds))),
    remove: formatRemoveCommand(ctx, copy),
  };
}

const formatRemoveCommand = (ctx: Context, { name }: UnsignedCopy): string =>
  ctx.formatCommand(['restore', 'remove', name]);

async function describeNewCopy(
  ctx: Context,
  set: VerifiedSet,
  sources: readonly CopySource[],
  { securityGroups, seconds }: NewCopyRequest,
): Promise<UnsignedCopy> {
  const { network } = ctx.config;
  const name = getCopyPrefix(network, sha256) + randomBytes(3).toString('hex');
  const now = ctx.clock.now();
  const databases = sources.map(({ components, snapshot }, index) => ({
    id: getCopyDatabaseName(name, index, snapshot.component),
    kind: snapshot.kind,
    components: [...components],
  }));

  const copy: UnsignedCopy = {
    network,
    node: set.manifest.value.node,
    name,
    by: await readCallerName(ctx),
    at: toInstant(now),
    until: toInstant(new Date(now.getTime() + seconds * 1000)),
    set: set.report.set,
    securityGroups: [...new Set(securityGroups)].sort(),
    databases,
  };
  const pointInTime = sources[0]?.log?.to;
  return pointInTime === undefined ? copy : { ...copy, pointInTime };
}

function isSameRequest(open: DatabaseCopy, wanted: UnsignedCopy): boolean {
  // A newer backup may supply the settings for the same point in time.
  const toRequest = ({ set, pointInTime, securityGroups, databases, at, until }: UnsignedCopy) => ({
    state: pointInTime ?? set,
    securityGroups,
    components: databases.map(({ components }) => components),
    milliseconds: Date.parse(until) - Date.parse(at),
  });
  return !hasCopyExpired(open, new Date(wanted.at)) && isDeepStrictEqual(toRequest(open), toRequest(wanted));
}

interface CopyWork {
  readonly copy: UnsignedCopy;
  readonly isRecorded: boolean;
  readonly targets: readonly [components: string, RdsTarget][];
  readonly tags: Readonly<Record<string, string>>;
  readonly stack: CopyStack;
  readonly rds: SnapshotCopies;
}

async function restoreDatabases(ctx: Context, work: CopyWork): Promise<void> {
  const { copy, targets, rds } = work;
  let { isRecorded } = work;
  let password: string | undefined;
  const shown = new Map<string, string>();

  try {
    await provisionTargets(targets, {
      clock: ctx.clock,
      signal: ctx.signal,
      copies: rds,
      readLogWindow: readRdsWindow,
      getTags: () => ({ [COPY_TAG]: copy.name }),
      // After all checks, and before anything is created.
      onBegin: async () => {
        if (!isRecorded) await recordCopy(ctx, copy);
        isRecorded = true;
        password = await createOrReadPassword(work);
      },
      readPassword: async () => password,
      pause: async (seconds) => {
        await pause(seconds, ctx.signal);
        // The next poll would restore a removed database again, which `status` would not list.
        await assertCopyOpen(ctx, copy);
      },
      onStep: (components, text) => {
        if (shown.get(components) !== text) ctx.report({ type: 'progress', message: `${components}: ${text}` });
        shown.set(components, text);
      },
    });
  } catch (error) {
    if (isRecorded && error instanceof CopyEnded) await removeAgain(ctx, work);
    else if (isRecorded) await removeOrReportUnfinished(ctx, work, error);
    throw error;
  }
}

async function recordCopy(ctx: Context, copy: UnsignedCopy): Promise<void> {
  const recorded = await recordDatabaseCopy({ vault: await ctx.openVault(), signer: await openSigner(ctx) }, copy);
  if (recorded === undefined) throw new CopyEnded(copy.name, 'lost its name to another copy');
}

async function createOrReadPassword({ copy: { name }, tags, stack: { region } }: CopyWork): Promise<string> {
  const { createOrReadSecret } = await import('#aws/secrets/key-secrets.ts');
  // Hexadecimal digits need no quoting in an address or a shell.
  return createOrReadSecret(name, randomBytes(20).toString('hex'), region, { ...tags, [COPY_TAG]: name });
}

async function assertCopyOpen(ctx: Context, copy: UnsignedCopy): Promise<void> {
  if (hasCopyExpired(copy, ctx.clock.now())) throw new CopyEnded(copy.name, 'expired');
  if (await isCopyRemoved(await ctx.openVault(), copy)) throw new CopyEnded(copy.name, 'was removed');
}

/** Until the stack's next look at the removed copy, nothing lists what this command has created since. */
async function removeAgain(ctx: Context, { copy, stack }: CopyWork): Promise<void> {
  const failure = await catchLedgerholdError(removeWhenRdsAllows(ctx, stack, copy));
  if (failure === undefined) return;
  ctx.report({ type: 'warning', message: `${failure.message}. Run ${formatRemoveCommand(ctx, copy)}` });
}

/** A request that was refused before it had a database leaves nothing behind. Any other can be continued. */
async function removeOrReportUnfinished(ctx: Context, work: CopyWork, error: unknown): Promise<void> {
  const { copy, targets, stack, rds } = work;
  let isRemoved = false;
  const removeIfEmpty = async () => {
    const found = await Promise.all(targets.map(([, target]) => rds.find(target)));
    if (found.every((each) => each === undefined)) isRemoved = (await stack.remove(copy)).length === 0;
  };

  const isRefusal = error instanceof LedgerholdError && error.kind === 'usage';
  const failure = isRefusal ? await catchLedgerholdError(removeIfEmpty()) : undefined;
  if (isRemoved) return;
  if (failure !== undefined) ctx.report({ type: 'warning', message: failure.message });

  // `latest` and the newest backup would soon name another state, and so another copy.
  const state = copy.pointInTime === undefined ? `--set ${copy.set}` : `--at ${copy.pointInTime}`;
  const choices = `Run this again with ${state} to continue, or remove it now: ${formatRemoveCommand(ctx, copy)}`;
  const message = `the copy ${copy.name} is unfinished, and may still have the backup’s master password. It expires at ${copy.until}. ${choices}`;
  ctx.report({ type: 'warning', message });
}

async function describeDatabase(
  { name }: UnsignedCopy,
  database: DatabaseCopy['databases'][number],
  rds: SnapshotCopies,
  coldIds: readonly string[],
): Promise<CreatedCopy['databases'][number]> {
  const found = await rds.find({ beside: database.id, snapshot: database });
  if (found?.endpoint === undefined) throw new CopyEnded(name, 'was removed');
  const coldStorage = coldIds.includes(database.id) ? { loadedPercent: found.loadedPercent } : undefined;
  return { ...database, ...found.endpoint, user: found.masterUser, database: found.initialDatabase, coldStorage };
}
