import type { CliContext } from '../../../../cli/command.ts';
import { omitSecretVariables } from '../../../../config/secrets.ts';
import { LedgerholdError } from '../../../../core/errors.ts';
import { assessFailover, type Successor } from '../../../../core/replication/failover.ts';
import type { FailoverPlan } from '../../../../core/replication/failover-plan.ts';
import { includeReaders, listAffectedParts, listReaderSourcePairs } from '../../../../core/restore/network-plan.ts';
import { describeSource, type PostgresSource, parseDescribedDatabase } from '../../../../io/postgres/connection.ts';
import { queryPromotionTime } from '../../../../io/postgres/replication/promotion.ts';
import { getProtocol } from '../../../../protocols/registry.ts';
import type { LoadedConfig } from '../../../shared/config.ts';
import { resolvePostgresSource } from '../../../shared/nodes.ts';
import { type Checked, readWaits, withPlannedTime } from '../check-network.ts';
import { type ConfiguredPart, configuredParts, lawsOf, readingNow, withSnapshot } from '../parts.ts';
import { configOf, readSurvivor } from '../successors.ts';
import { findMembers, listWaits } from './duties.ts';

type Move = FailoverPlan['moves'][number];

/** A standby that has taken over. */
export interface Promoted extends Pick<ConfiguredPart, 'node' | 'component'>, Pick<Move, 'has'> {
  /** Milliseconds since 1970. */
  readonly at: number;
}

export interface CheckedFailover extends Checked {
  readonly promoted: readonly Promoted[];
}

interface Waiting {
  /** Default: that of the ledger. */
  readonly toleranceSeconds?: number | undefined;
  /** Milliseconds since 1970. A server that hides the time of its promotion gives a later one at each check. */
  readonly promotedBy?: number;
}

/** Reads the databases again after a failover, and compares their positions. */
export async function checkFailover(
  shell: CliContext,
  loaded: LoadedConfig,
  plan: FailoverPlan,
  waiting: Waiting = {},
): Promise<CheckedFailover> {
  const parts = configuredParts(loaded);
  const laws = lawsOf(parts);
  const moves = new Map(plan.moves.map((move) => [move.id, move]));
  // They come back from a set, which has a plan of its own.
  const restored = includeReaders(parts, laws, new Set(plan.ahead));
  const promoted: Promoted[] = [];
  const successors: Successor[] = [];
  const waits: Checked['waits'][number][] = [];
  const open = plan.moves.filter(({ id }) => !parts.some((part) => part.id === id)).map(({ id }) => lacking(id));
  // Readers first, because what survives may go on.
  for (const id of listAffectedParts(parts, laws, new Set(moves.keys()))) {
    const part = parts.find((each) => each.id === id);
    const move = moves.get(id);
    if (part === undefined || restored.has(id)) continue;
    if (move === undefined) {
      successors.push(await readSurvivor(shell, loaded, part));
      continue;
    }
    const found = await lookAt(shell, loaded, part, move, waiting);
    if (typeof found === 'string') {
      open.push(found);
      continue;
    }
    promoted.push({ node: part.node, component: part.component, at: found.since, ...(move.has && { has: move.has }) });
    successors.push(found.successor);
    waits.push(...found.waits);
  }
  const judged = assessFailover(successors, laws);
  return {
    forks: judged.forks.map(({ text }) => text),
    open: [...open, ...judged.open.map((each) => `${each.id}: ${each.text}`)],
    compared: judged.compared,
    outside: findMembers(successors, [...moves.keys()], laws).map((now) =>
      withPlannedTime(
        now,
        plan.outside?.find(({ source }) => source === now.source),
      ),
    ),
    readers: listReaderSourcePairs(successors, laws).flatMap(([reader, source]) => (moves.has(source) ? [reader] : [])),
    waits,
    promoted,
  };
}

const lacking = (id: string): string => `${id} is in the plan, but not in the config`;

/** What a promoted database says, or why it does not count yet. */
async function lookAt(
  shell: CliContext,
  loaded: LoadedConfig,
  part: ConfiguredPart,
  { to }: Move,
  { toleranceSeconds, promotedBy = Number.POSITIVE_INFINITY }: Waiting,
): Promise<{ readonly since: number; readonly successor: Successor; readonly waits: Checked['waits'] } | string> {
  const { id, node, role, reads, config } = part;
  const environment = omitSecretVariables(shell.env, loaded.config);
  try {
    const source = await sourceAt(loaded, part, to);
    if (source === undefined) return `${id}: the config does not have its new address, ${to}`;
    const since = await queryPromotionTime(source, { environment });
    if (since === undefined) return `${id}: ${to} is not promoted yet`;
    const ledger = { node: config, protocol: getProtocol(config.protocol) };
    const reading = await withSnapshot(source, environment, (ask) => readingNow(part, ledger, ask));
    const waits = await readWaits({ waits: listWaits([part]), toleranceSeconds }, part, {
      source,
      environment,
      since: Math.min(since, promotedBy),
    });
    return { since, waits, successor: { id, node, role, reads, at: shell.clock.now().getTime(), reading } };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return `${id}: ${error.message}`;
  }
}

/** The person may have written the standby’s address into the config already, as that of the database. */
async function sourceAt(loaded: LoadedConfig, part: ConfiguredPart, to: string): Promise<PostgresSource | undefined> {
  const { postgres, replication } = configOf(part) ?? {};
  for (const each of [replication?.standby, postgres]) {
    const source = each && (await resolvePostgresSource(loaded, each, parseDescribedDatabase(to)));
    if (source !== undefined && describeSource(source) === to) return source;
  }
  return undefined;
}
