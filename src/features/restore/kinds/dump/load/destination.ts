import { toInstant } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import type { LeftOut } from '#core/restore/left-out.ts';
import { getRestoreMarkIdentity, type RestorePlan, type Target } from '#core/restore/plan.ts';
import {
  decideNextDatabaseRestoreStep,
  isMarkFromPlan,
  MARK_FORMAT,
  parseRestoreMark,
  type RestoreMark,
  type TargetNames,
  type TargetState,
} from '#core/restore/state.ts';
import { DatabaseNameTaken, NotTheOwner } from '#features/restore/shared/errors.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import {
  isDatabaseEmpty,
  type OpenedDump,
  openDumpForRestore,
  type RestoreOptions,
  restoreOpenedDump,
} from '#io/postgres/restore.ts';
import { replaceDatabaseName } from '#io/postgres/servers/database-options.ts';
import { createTargetInUseError, type DatabaseServer, type Renaming } from '#io/postgres/servers/database-server.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';

export type DatabaseTarget = Extract<Target, { kind: 'database' }>;
type Component = RestorePlan['components'][number];

/** A database that a plan restores, and its server. */
export interface TargetDatabase {
  readonly plan: RestorePlan;
  readonly component: Component;
  readonly target: DatabaseTarget;
  readonly source: PostgresSource;
  readonly server: DatabaseServer;
  readonly tools: ToolOptions;
}

/** What is left to do for a database. */
export async function queryNextRestoreStep({
  plan,
  component,
  target,
  server,
  source,
  tools,
}: TargetDatabase): Promise<TargetState> {
  const databases = await server.listDatabases();
  const used = new Set<string>();
  for (;;) {
    const state = decideNextDatabaseRestoreStep(target, getRestoreMarkIdentity(plan, component), databases, used);
    if (state.next !== 'restore' || state.beside !== 'unmarked') return state;
    // An interrupted restore may have left an empty staging database without the comment that marks it as ours.
    if (await isDatabaseEmpty(source, state.names.beside, tools)) return state;
    used.add(state.names.beside);
  }
}

export type UsableState = Exclude<TargetState, { next: 'stop' }>;

/** Like `queryNextRestoreStep`, but rejects with `DatabaseNameTaken` if no name is free. */
export async function queryNextStepOrThrow(destination: TargetDatabase): Promise<UsableState> {
  const state = await queryNextRestoreStep(destination);
  if (state.next === 'stop') throw new DatabaseNameTaken(state.taken, state.why);
  return state;
}

/**
 * Rejects with `TargetInUse` if the database to replace or its staging database has clients. Ledgerhold's own
 * connections can be ignored, because a rename waits until they have closed.
 */
export async function assertNoClients(
  { server }: TargetDatabase,
  { database, beside }: TargetNames,
  ignoreOwn = false,
): Promise<void> {
  for (const name of [database, beside]) {
    const clients = (await server.listClients(name, { blocksRename: true })).filter(({ ours }) => !(ignoreOwn && ours));
    if (clients.length > 0) throw createTargetInUseError(name, clients);
  }
}

/** Rejects with `NotTheOwner` if this user may not rename the database to replace. */
export async function assertOwnership({ target, server }: TargetDatabase): Promise<void> {
  const ownership = await server.queryOwnership(target.database);
  if (ownership === undefined || ownership.asOwner) return;
  throw new NotTheOwner(target.database, ownership);
}

export interface MarkOptions {
  readonly clock: Clock;
  readonly fencedBy: string;
}

export interface StagingOptions extends RestoreOptions, MarkOptions {
  /** Parts of the database that are not in the dump. */
  readonly absent: readonly LeftOut[];
}

/** Restores into the staging database, with the old database's owner. Replaces the result of an interrupted attempt. */
export async function restoreStagingDatabase(
  destination: TargetDatabase,
  { beside: found, names: { database, beside } }: Extract<TargetState, { next: 'restore' }>,
  dump: AsyncIterable<Uint8Array>,
  options: StagingOptions,
): Promise<void> {
  const { component, source, server } = destination;
  if (found !== 'free') await server.drop(beside);
  const opened = await openDumpForRestore(component.artifact.content, dump);
  try {
    const changed = await server.create(beside, database, opened.database);
    await server.comment(beside, formatMark(destination, 'restoring', options));
    const known = [...options.absent, ...(await listCommentOmissionIfOverwritten(destination, opened))];
    const onLoaded: RestoreOptions['onLoaded'] = async (leftOut, runner) => {
      const mark = formatMark(destination, 'loaded', options, { leftOut: [...changed, ...leftOut, ...known] });
      const refusal = await runner.run(`COMMENT ON DATABASE ${quoteIdentifier(beside)} IS ${quoteAsciiJson(mark)}`);
      if (refusal !== undefined) await server.comment(beside, mark);
    };
    await restoreOpenedDump(source, beside, opened, { ...options, as: database, onLoaded });
  } finally {
    await opened.close();
  }
}

/** Comments are shared by databases of all encodings, and a dump may set how backslashes are read. */
const quoteAsciiJson = (json: string): string =>
  `$mark$${json.replaceAll(/[^ -~]|\$/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)}$mark$`;

/** Reports the dump's database comment as lost if no old database exists: the restore's status then overwrites it. */
async function listCommentOmissionIfOverwritten(
  { server, target }: TargetDatabase,
  { database }: OpenedDump,
): Promise<LeftOut[]> {
  if (database?.comment === undefined || (await server.queryOwnership(target.database)) !== undefined) return [];
  // The captured database was itself restored earlier. Its old mark would hide the mark of the current restore.
  if (database.comment.includes(MARK_FORMAT)) return [];
  const make = replaceDatabaseName(database.comment, database, target.database);
  return [{ what: "the database's comment", why: 'the restore needs the comment for its own notes', make }];
}

/** Copies the old database's permissions and settings to the restored one, and marks it as checked. */
export async function finishStagingDatabase(
  destination: TargetDatabase,
  { database, beside }: TargetNames,
  options: MarkOptions,
) {
  await destination.server.copyProperties(database, beside);
  const { leftOut = [] } = (await readMark(destination, beside)) ?? {};
  await destination.server.comment(beside, formatMark(destination, 'checked', options, { leftOut }));
}

/**
 * The renames that put the restored database in place. It gets the old database's comment; the old one gets the mark.
 * Rejects with `TargetInUse`.
 */
export async function planSwapRenames(
  destination: TargetDatabase,
  { names }: Extract<TargetState, { next: 'switch' }>,
  options: MarkOptions,
): Promise<Renaming[]> {
  await assertNoClients(destination, names, true);
  const { database, beside, keptAs } = names;
  const databases = await destination.server.listDatabases();
  const [old, restored] = [database, beside].map((name) => databases.find((each) => each.name === name));
  const leftOut = parseRestoreMark(restored?.comment)?.leftOut ?? [];
  if (old === undefined || restored === undefined) {
    return [{ from: beside, to: database, comment: formatMark(destination, 'in-place', options, { leftOut }) }];
  }
  const { comment: was } = old;
  return [
    {
      from: database,
      to: keptAs,
      comment: formatMark(destination, 'replaced', options, { by: restored.oid, was, leftOut }),
    },
    { from: beside, to: database, comment: parseRestoreMark(was) === undefined ? was : null },
  ];
}

/** The renamings that undo a restore. The restored database is kept, because the node may have written to it. */
export async function planUndoRenames(
  destination: TargetDatabase,
  { old, names: { database, beside, keptAs } }: Extract<TargetState, { next: 'nothing' }>,
  options: MarkOptions,
): Promise<Renaming[]> {
  const moved = { from: database, to: beside, comment: formatMark(destination, 'taken-back', options) };
  if (!old) return [moved];
  const was = (await readMark(destination, keptAs))?.was;
  return [moved, { from: keptAs, to: database, ...(was === undefined ? {} : { comment: was }) }];
}

/** The mark in a database's comment. */
export const readMark = async ({ server }: TargetDatabase, database: string): Promise<RestoreMark | undefined> =>
  parseRestoreMark((await server.listDatabases()).find(({ name }) => name === database)?.comment);

/** When this plan last recorded one of these states in a database comment of the target. ISO 8601, UTC. */
export async function findLastMarkTime(
  { plan, component, server }: TargetDatabase,
  states: readonly RestoreMark['state'][],
): Promise<string | undefined> {
  const marks = (await server.listDatabases()).flatMap(({ comment }) => parseRestoreMark(comment) ?? []);
  const ours = marks.filter(
    (mark) => states.includes(mark.state) && isMarkFromPlan(mark, getRestoreMarkIdentity(plan, component)),
  );
  return ours
    .map(({ at }) => at)
    .toSorted()
    .at(-1);
}

/** The comment that records on a database how far its restore has come. */
export function formatMark(
  { plan, component }: Pick<TargetDatabase, 'plan' | 'component'>,
  state: RestoreMark['state'],
  { clock, fencedBy }: MarkOptions,
  { leftOut = [], ...of }: Partial<Pick<RestoreMark, 'by' | 'was'>> & { readonly leftOut?: readonly LeftOut[] } = {},
): string {
  const { plan: id } = getRestoreMarkIdentity(plan, component);
  const mark: RestoreMark = {
    format: MARK_FORMAT,
    set: plan.set,
    manifest: plan.manifest,
    artifact: component.artifact.sha256,
    plan: id,
    state,
    ...of,
    at: toInstant(clock.now()),
    fencedBy,
    ...(leftOut.length === 0 ? {} : { leftOut: [...leftOut] }),
  };
  return JSON.stringify(mark);
}
