import type { DatabaseReader } from '../../../core/aws/probe.ts';
import { withTimeLimit } from '../../../io/async/time-limit.ts';
import type { SetNode } from '../../../protocols/schema/node-schema.ts';
import { ignoreNodeError } from '../../../protocols/shared/answers.ts';
import type { Context } from '../../shared/context.ts';
import { openLiveDatabases } from '../../shared/databases/database-readers.ts';
import type { PreparedNode } from '../../shared/nodes.ts';

/** The vault's checks wait for this, and `restore plan` gives them ten seconds. */
const TIMEOUT_SECONDS = 8;

export interface LiveQuestion<T> {
  readonly roles: readonly string[];
  readonly ask: (database: DatabaseReader, role: string) => Promise<T>;
  readonly prepare: (node: SetNode) => Promise<PreparedNode>;
  readonly seconds?: number | undefined;
}

/** Asks each running database of a node that has one of the roles. Returns the answers that came, by component. */
export async function askLiveDatabases<T>(
  ctx: Context,
  node: SetNode,
  { roles, ask, prepare, seconds = TIMEOUT_SECONDS }: LiveQuestion<T>,
): Promise<Map<string, T>> {
  const found = new Map<string, T>();
  const asked = listComponentsWithRoles(node, roles);
  if (asked.length === 0) return found;
  const read = async () => {
    const databases = openLiveDatabases(ctx, await prepare(node));
    for (const { name, role } of asked) {
      const database = databases.get(name);
      const answer = database && (await ignoreNodeError(ask(database, role)));
      if (answer !== undefined) found.set(name, answer);
    }
  };
  await ignoreNodeError(withTimeLimit(Math.min(seconds, TIMEOUT_SECONDS), ctx.signal, read));
  return found;
}

export const listComponentsWithRoles = ({ components }: SetNode, roles: readonly string[]) =>
  Object.entries(components).flatMap(([name, { role = name }]) => (roles.includes(role) ? { name, role } : []));
