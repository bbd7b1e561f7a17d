import { isDeepStrictEqual } from 'node:util';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import { DONE, notDone } from '#core/restore/steps.ts';
import { openRdsDatabase } from '#features/shared/databases/database-readers.ts';
import { findInRds, toRdsComponent } from '#features/shared/databases/rds-database.ts';
import type { RunCondition, RunState } from '../../contracts/recovery.ts';
import { mayBeNode } from '../../deployment/clients.ts';
import type { RecoveredNode } from '../../deployment/node.ts';
import { ignoreOutOfReach } from '../../shared/unread.ts';
import { getReplacedIdentifier } from './old-clients.ts';
import { omitPooledClients } from './proxies.ts';

export interface Copy {
  readonly plan: RestorePlan;
  readonly component: string;
  readonly target: RdsTarget;
}

/** A database that keeps its name still serves a copy with the old settings. One that is out of reach shows no sign. */
export const requireNoOldCopy = (node: RecoveredNode, copies: readonly Copy[]): RunCondition => ({
  id: `no-old-copy-${node.name}`,
  title: `no copy of ${node.name} runs on its old databases`,
  read: async (run) => {
    for (const copy of copies)
      if (await isOldInUse(run, node, copy).catch(ignoreOutOfReach))
        return notDone(`the old database of ${copy.component} is in use`);
    return DONE;
  },
  remedy: `Stop every copy of ${node.name} that has the old endpoints, and run this again.`,
});

/** Asks RDS for the address, because that in the config may lead to the restored database by now. */
async function isOldInUse(
  { ctx }: RunState,
  { config }: RecoveredNode,
  { plan, component, target }: Copy,
): Promise<boolean> {
  if (config === undefined) return false;
  const part = toRdsComponent(config, component);
  const selector = { identifier: getReplacedIdentifier(part, target) };
  const [old, restored] = await Promise.all([findInRds(ctx, part, selector), findInRds(ctx, part, { plan })]);
  if (isDeepStrictEqual(old.found?.endpoint, restored.found?.endpoint)) return false;
  const all = await openRdsDatabase(ctx, part, selector).listClients();
  const { clients } = await omitPooledClients(ctx, { kind: target.snapshot.kind, id: selector.identifier }, all);
  return clients.some(mayBeNode);
}
