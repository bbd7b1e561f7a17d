import { LedgerholdError } from '#core/errors.ts';
import { addTransitiveReaders } from '#core/restore/network-plan.ts';
import type { Candidate, Verdict } from '#core/restore/objections.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { expandLostComponents } from '#core/restore/points.ts';
import { getTargetForm, listPlacedComponents } from '#core/restore/targets.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Context } from '../../shared/context.ts';
import { openDatabase } from '../../shared/databases/database-readers.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import type { Planning } from '../contracts/kind.ts';
import { isUnread, readOrWarn } from '../shared/unread.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  readCurrentPosition,
} from '../survey/parts.ts';

/** `passedOver`: newest first. */
export function describeNewerBackups(passedOver: readonly Verdict<Candidate>[]): string[] {
  const [newest] = passedOver;
  if (newest === undefined) return [];
  const ids = passedOver
    .map(({ id, backup: { unreadFrom } }) => (unreadFrom ? `${id} back to ${unreadFrom}` : id))
    .join(', ');
  return [`what only newer backups have: it passes over ${ids} (${newest.id}: ${newest.why.join('; ')})`];
}

/** If only some of a node's databases are lost, offers the plan that keeps the others. */
export async function describeSurvivors(planning: Planning, plan: RestorePlan): Promise<string[]> {
  const { ctx, configured, node, usesLogs } = planning;
  if (configured === undefined || node === undefined || usesLogs) return [];
  const all = listConfiguredDatabasesWithInvariants(configured, [plan.node]);
  const targets = new Map(listPlacedComponents(plan).map((each) => [`${plan.node}/${each.component}`, each.target]));
  const parts = all.filter(({ id }) => targets.has(id));
  // What a restore cannot undo, such as a volume, takes its whole server back.
  const onServers = [...targets].flatMap(([id, target]) => ('server' in target ? { id, target } : []));
  const whole = onServers.flatMap(({ target }) => (getTargetForm(target).isUndoable ? [] : target.server));
  const servers = new Map(
    onServers.flatMap(({ id, target: { server } }) => (whole.includes(server) ? [[id, server]] : [])),
  );
  if (new Set(parts.map(({ id }) => servers.get(id) ?? id)).size < 2) return [];
  const answers = await mapConcurrent(parts, (part) => askDatabase(configured, node, part));
  const lost = parts.flatMap(({ id }, at) => (answers[at] === 'lost' ? id : []));
  // What has read from a lost database may have to go back with it.
  const affected = expandLostComponents(new Set(lost), servers, (ids) =>
    addTransitiveReaders(all, listInvariants(all), ids),
  );
  const kept = parts.flatMap(({ id, component }, at) =>
    answers[at] === 'alive' && !affected.has(id) ? component : [],
  );
  if (lost.length === 0 || kept.length === 0) return [];
  const named = [...targets.keys()].filter((id) => lost.includes(id) || (servers.has(id) && affected.has(id)));
  const options = { ...ctx.access, ...(planning.identity !== undefined && { identity: planning.identity }) };
  const command = ctx.formatCommand(['restore', 'run', '--lost', ...named], options);
  return [
    `what ${kept.join(' and ')} stored since the backup, though that is not lost. To keep it, run instead \`${command}\``,
  ];
}

/** A database in RDS can be asked only with the login of `positions`. */
async function askDatabase(
  ctx: Context,
  node: PreparedNode,
  part: ConfiguredPart,
): Promise<'alive' | 'lost' | 'unasked'> {
  const source = node.databases.get(part.component);
  if (source === undefined && part.config.components[part.component]?.positions === undefined) return 'unasked';
  const read = () => readCurrentPosition(part, node, openDatabase(ctx, node, part.component).readPositions);
  const reading = await readOrWarn(ctx, `the position of ${part.id}`, () => read().catch(throwIfUnread));
  if (reading === undefined) return 'unasked';
  return reading.status === 'known' ? 'alive' : 'lost';
}

/** Any other failure is an answer: the database is gone, empty or another node's. */
function throwIfUnread(error: unknown): { readonly status: 'lost' } {
  if (!(error instanceof LedgerholdError) || isUnread(error)) throw error;
  return { status: 'lost' };
}
