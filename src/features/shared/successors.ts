import { runsOnAws } from '../../config/from-aws.ts';
import type { AnyNode } from '../../config/nodes.ts';
import { ignoreError, LedgerholdError } from '../../core/errors.ts';
import { formatSourceWithoutCredentials } from '../../io/postgres/connection.ts';
import { IgnoredDatabases } from '../../protocols/canton/other-databases.ts';
import { type QueriedDatabase, selectWaitingComponents } from '../../protocols/canton/successors.ts';
import { createDirectReader } from '../../protocols/database-reader.ts';
import { hadPositions } from '../../vault/sets/earlier-positions.ts';
import type { Context } from './context.ts';
import { type PreparedNode, prepareSetNode } from './nodes.ts';

/** The components of a successor synchronizer that has not started. Reads nothing for a node with one sequencer. */
async function findNotStarted(ctx: Context, prepared: PreparedNode): Promise<string[]> {
  const { node, protocol, components, databases } = prepared;
  const sequencers = components.filter(({ role }) => role === 'sequencer');
  // A deployed workflow captures a fixed list of components.
  if (sequencers.length < 2 || runsOnAws(ctx.config, node)) return [];

  const queried: QueriedDatabase[] = [];
  for (const { component, role, reads } of components) {
    const source = databases.get(component);
    if (source === undefined || role === 'app') continue;
    const reader = createDirectReader(source, protocol, ctx.childEnv);
    const facts = await reader.readPositions().catch(ignoreError(LedgerholdError));
    queried.push({ component, role, reads, facts: facts ?? {} });
  }

  const waiting = selectWaitingComponents(queried);
  if (waiting.length === 0) return [];

  const sources = [...databases].filter(([component]) => waiting.includes(component));
  const addresses = new Map(sources.map(([component, source]) => [component, formatSourceWithoutCredentials(source)]));
  return (await hadPositions(await ctx.openVault(), node.name, addresses)) ? [] : waiting;
}

/** Leaves out the databases of a successor that has not started, which have nothing to back up or compare. */
export async function omitNotStarted(ctx: Context, prepared: PreparedNode): Promise<PreparedNode> {
  const notStarted = await findNotStarted(ctx, prepared);
  if (notStarted.length === 0) return prepared;

  const { node, components } = prepared;
  const kept = Object.entries(node.components).filter(([component]) => !notStarted.includes(component));
  // Otherwise `doctor` would report that the config lacks these databases.
  const names = components.flatMap(({ component, source }) =>
    notStarted.includes(component) && source?.kind === 'database' ? source.database : [],
  );
  const { ignoreDatabases = [] } = IgnoredDatabases.parse(node);
  const started = { ...node, components: Object.fromEntries(kept), ignoreDatabases: [...ignoreDatabases, ...names] };
  return { ...(await prepareSetNode(ctx, started)), notStarted };
}

export const prepareStartedNode = async (ctx: Context, node: AnyNode): Promise<PreparedNode> =>
  omitNotStarted(ctx, await prepareSetNode(ctx, node));

export const describeNotStarted = ({ node, notStarted }: PreparedNode): string[] =>
  notStarted === undefined
    ? []
    : [
        `${node.name}: the successor synchronizer has not started, so backups leave out ${notStarted.join(', ')} until it does`,
      ];
