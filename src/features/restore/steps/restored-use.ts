import { queryWithFallback } from '../../../core/errors.ts';
import { noteUnchecked } from '../../../core/restore/outcome.ts';
import { DONE, notDone, type StepCheck } from '../../../core/restore/steps.ts';
import { openRdsDatabase } from '../../shared/database-readers.ts';
import { findRdsTarget, toRdsComponent } from '../../shared/rds-database.ts';
import type { RunState } from '../contracts/recovery.ts';
import { mayBeNode } from '../deployment/clients.ts';
import { findSetOf, openRestoredDatabases, type RecoveredNode } from '../deployment/node.ts';

/**
 * In RDS, the old database keeps running beside the restored one. So every component, also an app of others, must be
 * connected to its restored database, and none to the old one. A component without a login is listed as unchecked.
 */
export async function checkRestoredInUse(run: RunState, node: RecoveredNode): Promise<StepCheck> {
  const databases = openRestoredDatabases(run.ctx, node);
  const problems: string[] = [];
  for (const { component } of node.parts.filter((each) => node.prepared?.databases.has(each.component) !== true)) {
    const id = `${node.name}/${component}`;
    const restored = databases.find((each) => each.component === component);
    if (restored === undefined) {
      noteUnchecked(run.notes, `uses-${id}`, `Make sure that ${id} uses its restored database`);
      continue;
    }
    const clients = (await restored.listClients()).filter(mayBeNode).map(({ text }) => text);
    if (clients.length === 0) problems.push(`nothing is connected to the database of ${component}`);
    const { name, writers = [] } = (await findOldWriters(run, node, component)) ?? {};
    // Just after the renames, both names may still lead to the same server.
    const others = writers.filter((text) => !clients.includes(text));
    if (others.length > 0)
      problems.push(`the old database of ${component}, ${name}, is in use by ${others.join(', ')}`);
  }
  return problems.length === 0 ? DONE : notDone(problems.join('; '));
}

/** An old database that does not answer has no writers. */
async function findOldWriters({ ctx }: RunState, node: RecoveredNode, component: string) {
  const target = findRdsTarget(findSetOf(node, component)?.plan, component);
  if (target?.replaces?.resourceId === undefined || node.config === undefined) return undefined;
  const name = target.replaces.keptAs;
  // Outside the recovery's access, its silence does not count as a failure of the probe.
  const { databaseAccess: _, ...outside } = ctx;
  const old = openRdsDatabase(outside, toRdsComponent(node.config, component), { identifier: name });
  const { answer } = await queryWithFallback(old.listClients, []);
  return { name, writers: answer.filter(mayBeNode).map(({ text }) => text) };
}
