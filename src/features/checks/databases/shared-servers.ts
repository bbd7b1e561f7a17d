import { type CheckFinding, toSkippedFinding, toWarnFinding } from '#core/checks/results.ts';
import { describeNeighbors, OTHER_DATABASES } from '#core/restore/neighbors.ts';
import { listSnapshotSources } from '../../backup/snapshot-sources.ts';
import {
  getStorageKey,
  listHostedServers,
  type Neighbors,
  queryHostedNeighbors,
  queryRdsNeighbors,
} from '../../restore/survey/neighbors.ts';
import type { ReaderContext } from '../../shared/databases/database-readers.ts';
import type { PreparedNode } from '../../shared/nodes.ts';

const ADVICE = {
  rds: {
    effect: 'keeps the new name of the restored server, and you must switch the node to it',
    remedy: 'Give the node a server of its own, or prepare for the manual steps in docs/rds-recovery-cases.md.',
    ifUnknown:
      'Give each component `positions`, and deploy the probe with this version. Until then, recover a node on a shared server with --new-names.',
  },
  hosted: {
    effect: 'takes every database on it back',
    remedy: `Give the node a server of its own, or back it up only with dumps. Otherwise a recovery needs --done ${OTHER_DATABASES}.`,
    ifUnknown: 'Allow the node’s user to connect to the database `postgres`.',
  },
};

/** Warns of servers that are restored as a whole, and have databases of others. `readable`: the components that answer. */
export async function checkSharedServers(
  ctx: ReaderContext,
  prepared: PreparedNode,
  readable: readonly string[],
): Promise<CheckFinding[]> {
  const { node } = prepared;
  const findings: CheckFinding[] = [];

  for (const [id, sources] of Map.groupBy(listSnapshotSources(node), (source) => source.id)) {
    const components = sources.map(({ component }) => component);
    if (!components.some((component) => readable.includes(component))) continue;
    findings.push(...toFindings(node.name, id, await queryRdsNeighbors(ctx, { node, components }), ADVICE.rds));
  }

  const owners = [{ prepared }];
  const parts = readable
    .filter((name) => getStorageKey(node, name) !== undefined)
    .map((name) => `${node.name}/${name}`);
  for (const server of listHostedServers(owners, parts))
    findings.push(...toFindings(node.name, server, await queryHostedNeighbors(ctx, owners, server), ADVICE.hosted));

  return findings;
}

function toFindings(
  node: string,
  server: string,
  { names, unknown }: Neighbors,
  { effect, remedy, ifUnknown }: typeof ADVICE.rds,
): CheckFinding[] {
  if (unknown !== undefined)
    return [
      toSkippedFinding(
        'SERVER_SHARING_UNKNOWN',
        `a recovery of ${node} could not check ${server} for other databases: ${unknown}`,
        ifUnknown,
      ),
    ];
  if (names.length === 0) return [];

  const text = `the server ${describeNeighbors(server, names)}, so a recovery of ${node} ${effect}`;
  return [toWarnFinding('SERVER_SHARED', text, remedy)];
}
