import { getMaxLossSeconds } from '#core/alarms/alarms.ts';
import { FILE_COPY_LAG_SECONDS, MAX_CONCURRENT_COPIES, MAX_COPY_LAG_SECONDS } from '#core/copies/copies.ts';
import { SnapshotKind } from '#core/snapshots/snapshots.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { isSecondVaultCopiedOnAws, usesIntermediateCopies } from '../from-aws.ts';
import type { SetNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { getIntervalSeconds } from '../sets/every.ts';
import type { AwsProblem } from './problems.ts';

/** One copy, with the pause before the next. */
const ASSUMED_COPY_SECONDS = 1800;
/** A longer interval does not help, because no copy may wait longer than `MAX_COPY_LAG_SECONDS`. */
const ADVISED_HOURS = [6, 8, 12, 24];

const DIVIDE = 'the nodes between networks whose second vaults are in different accounts or Regions';

/** Finds the kinds of snapshots whose copies would wait for RDS until SECOND_VAULT_BEHIND is raised. */
export function findLongCopyQueues(config: Config): AwsProblem[] {
  if (!isSecondVaultCopiedOnAws(config)) return [];
  const enabled = config.nodes.filter(isSetNode).filter((node) => node.enabled);
  // A snapshot keeps its place in the queue during both of its copies.
  const isCopiedTwice = usesIntermediateCopies(config);
  const copySeconds = (isCopiedTwice ? 2 : 1) * ASSUMED_COPY_SECONDS;
  const pace = `${formatSeconds(copySeconds)} each${isCopiedTwice ? ', including the intermediate copy' : ''}`;

  return SnapshotKind.options.flatMap((kind): AwsProblem[] => {
    const nodes = enabled.filter((node) => listServers(node, kind).length > 0);
    const startingTogether = [...Map.groupBy(nodes, ({ at }) => at).values()];
    if (!startingTogether.some((group) => isLate(group, kind, copySeconds)) && !isOverloaded(nodes, kind, copySeconds))
      return [];

    const seconds = estimateRoundSeconds(nodes, kind, copySeconds);
    const hours = ADVISED_HOURS.find((each) => seconds <= getAllowedWaitSeconds(each * 3600));
    const message = `RDS copies ${MAX_CONCURRENT_COPIES[kind]} snapshots of ${kind}s at a time, and one for each server. At ${pace}, one backup of all ${nodes.length} nodes takes ${formatSeconds(seconds)} to reach the second vault, which would raise SECOND_VAULT_BEHIND`;
    const remedy =
      hours === undefined ? `Divide ${DIVIDE}.` : `Raise \`every\` to ${hours} hours, or divide ${DIVIDE}.`;

    return [{ id: `${kind}-copy-queue`, subject: config.network, severity: 'warn', message, remedy }];
  });
}

const listServers = ({ components }: SetNode, kind: SnapshotKind): string[] => [
  ...new Set(
    Object.values(components).flatMap(({ rds, rdsCluster }) => (kind === 'instance' ? rds : rdsCluster) ?? []),
  ),
];

function estimateRoundSeconds(nodes: readonly SetNode[], kind: SnapshotKind, copySeconds: number): number {
  const snapshots = nodes.flatMap((node) => listServers(node, kind));
  const perServer = [...Map.groupBy(snapshots, (server) => server).values()].map(({ length }) => length);
  return Math.max(Math.ceil(snapshots.length / MAX_CONCURRENT_COPIES[kind]), ...perServer) * copySeconds;
}

/** What `findCopyDeadline` allows for a copy that has not begun. */
const getAllowedWaitSeconds = (everySeconds: number): number =>
  Math.min(Math.max(FILE_COPY_LAG_SECONDS, getMaxLossSeconds(everySeconds) - everySeconds), MAX_COPY_LAG_SECONDS);

const isLate = (nodes: readonly SetNode[], kind: SnapshotKind, copySeconds: number): boolean =>
  estimateRoundSeconds(nodes, kind, copySeconds) >
  getAllowedWaitSeconds(Math.min(...nodes.map((node) => getIntervalSeconds(node))));

/** Different times of day do not help then. Frequent backups need not all be copied. */
function isOverloaded(nodes: readonly SetNode[], kind: SnapshotKind, copySeconds: number): boolean {
  const getRate = (node: SetNode): number =>
    listServers(node, kind).length / Math.max(FILE_COPY_LAG_SECONDS, getIntervalSeconds(node));
  return nodes.reduce((sum, node) => sum + getRate(node), 0) * copySeconds > MAX_CONCURRENT_COPIES[kind];
}
