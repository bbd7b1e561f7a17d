import { addTransitiveReaders } from '../../../core/restore/network-plan.ts';
import type { PassedOver } from '../../../core/restore/objections.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import { getTargetForm } from '../../../core/restore/targets.ts';
import { mapConcurrent } from '../../../io/async/map-concurrent.ts';
import { queryWithFallback } from '../../backup/in-progress.ts';
import type { Planning } from '../contracts/kind.ts';
import {
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  readCurrentPosition,
  withDatabaseSnapshot,
} from '../survey/parts.ts';

/** `passedOver`: newest first. */
export function describeNewerBackups(passedOver: readonly PassedOver[]): string[] {
  const [newest] = passedOver;
  if (newest === undefined) return [];
  const ids = passedOver.map(({ id }) => id).join(', ');
  return [`what only newer backups have: it passes over ${ids} (${newest.id}: ${newest.why.join('; ')})`];
}

/** If only some of a node's databases are lost, offers the plan that keeps the others. */
export async function describeSurvivors(planning: Planning, plan: RestorePlan): Promise<string[]> {
  const { ctx, configured, node } = planning;
  const all = configured === undefined ? [] : listConfiguredDatabasesWithInvariants(configured);
  // A volume or a server goes back as a whole.
  const separate = plan.components.filter(({ target }) => getTargetForm(target).isUndoable);
  const parts = all.filter((part) => separate.some(({ component }) => part.id === `${plan.node}/${component}`));
  if (node === undefined || parts.length < 2) return [];
  const answers = await mapConcurrent(parts, async (part) => {
    const source = node.databases.get(part.component);
    if (source === undefined) return 'unasked';
    const read = () => withDatabaseSnapshot(source, ctx.childEnv, (query) => readCurrentPosition(part, node, query));
    return (await queryWithFallback(read, undefined)).answer?.status === 'known' ? 'alive' : 'lost';
  });
  const lost = parts.flatMap(({ id }, at) => (answers[at] === 'lost' ? id : []));
  // What has read from a lost database may have to go back with it.
  const affected = addTransitiveReaders(all, listInvariants(all), new Set(lost));
  const kept = parts.flatMap(({ id, component }, at) =>
    answers[at] === 'alive' && !affected.has(id) ? component : [],
  );
  if (lost.length === 0 || kept.length === 0) return [];
  const options = { ...ctx.access, ...(planning.identity !== undefined && { identity: planning.identity }) };
  const command = ctx.formatCommand(['restore', 'run', '--lost', ...lost], options);
  return [
    `what ${kept.join(' and ')} stored since the backup, though that is not lost. To keep it, run instead \`${command}\``,
  ];
}
