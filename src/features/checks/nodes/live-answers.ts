import type { DatabaseReader } from '#core/aws/probe.ts';
import { type LedgerholdError, readOrElse, tryRead } from '#core/errors.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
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

/** By component. */
export interface LiveAnswers<T> {
  readonly answers: Map<string, T>;
  readonly failures: Map<string, LedgerholdError>;
}

/** Asks each running database of a node that has one of the roles. */
export async function askLiveDatabases<T>(
  ctx: Context,
  node: SetNode,
  { roles, ask, prepare, seconds = TIMEOUT_SECONDS }: LiveQuestion<T>,
): Promise<LiveAnswers<T>> {
  const answers = new Map<string, T>();
  const failures = new Map<string, LedgerholdError>();
  const asked = listComponentsWithRoles(node, roles);
  if (asked.length === 0) return { answers, failures };

  const pending = new Set<string>();
  const askAll = async () => {
    const databases = openLiveDatabases(ctx, await prepare(node));
    for (const { name } of asked) if (databases.has(name)) pending.add(name);

    for (const { name, role } of asked) {
      const read = await tryRead(async () => {
        const database = databases.get(name);
        return database && ask(database, role);
      });
      pending.delete(name);
      if (read.failure !== undefined) failures.set(name, read.failure);
      else if (read.value !== undefined) answers.set(name, read.value);
    }
  };

  // If the addresses are not known, nothing is pending, and the check of the config says why.
  await readOrElse(
    () => withTimeLimit(Math.min(seconds, TIMEOUT_SECONDS), ctx.signal, askAll),
    (failure) => pending.forEach((name) => failures.set(name, failure)),
  );
  return { answers, failures };
}

export const listComponentsWithRoles = ({ components }: SetNode, roles: readonly string[]) =>
  Object.entries(components).flatMap(([name, { role = name }]) => (roles.includes(role) ? { name, role } : []));
