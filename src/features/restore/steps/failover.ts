import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import { byHand, cannotTell, DONE, guardSteps, notDone } from '#core/restore/steps.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { formatSourceWithoutCredentials, parseConnection } from '#io/postgres/connection.ts';
import { ignoreGoneDatabase } from '#io/postgres/failures.ts';
import { type LoadedConfig, loadConfig } from '../../shared/config.ts';
import { findConfiguredContext } from '../../shared/context.ts';
import { resolvePostgresSource } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { Recovery, RunCondition, Step, StepSource } from '../contracts/recovery.ts';
import { mayBeNode } from '../deployment/clients.ts';
import { listClients, type RecoveredNode, resolveRecoveredNode } from '../deployment/node.ts';
import { findSourceByAddress } from '../failover/check.ts';
import { getComponentConfig } from '../failover/successors.ts';
import { PlanOutdated } from '../shared/errors.ts';
import { resolveSourcesWithSuperuserLogin } from '../shared/sources.ts';
import { listConfiguredDatabasesWithInvariants } from '../survey/parts.ts';
import { buildBackupSteps } from './backups.ts';
import { addWaitAdvice, selectClosingItems } from './closing.ts';
import { addLedgerNotes, addReadinessSteps, buildLedgerNeeds, combineFindings } from './ledger-needs.ts';
import { describeUnseenMediators } from './moving.ts';
import { buildCompareSteps, listPositionConditions } from './positions.ts';
import { buildPromotionSteps, type Standby } from './promotion.ts';
import { buildStopStep, requireAlive, requireDown } from './running.ts';
import { buildStartupSteps } from './start.ts';

/** The recovery of nodes whose standbys take over. */
export async function buildFailoverRecovery(source: StepSource, plan: FailoverPlan, file: string): Promise<Recovery> {
  const ctx = findConfiguredContext(source.ctx);
  if (ctx === undefined) throw new TypeError('a failover without a config');
  if (plan.ahead !== undefined)
    throw new UsageError(
      `${file} is only a part of a recovery: ${plan.ahead.join(', ')} would fork the network`,
      'Follow the steps that `ledgerhold restore failover` prints.',
    );
  const standbys = await mapConcurrent(plan.moves, (move) => resolveStandby(ctx, move));
  const nodes = await mapConcurrent([...Map.groupBy(standbys, ({ node }) => node)], async ([name, parts]) =>
    withStandbys(await resolveRecoveredNode(source, plan.network, { name, parts, sets: [] }), parts),
  );
  const names = nodes.map(({ name }) => name);
  const backups = await buildBackupSteps(source, plan, names);
  const { verify, promote } = buildPromotionSteps(ctx, plan, standbys);
  const { start, moving, listFindings } = buildStartupSteps(nodes, plan);
  const needs = await buildLedgerNeeds(source, plan, nodes);
  const notices = needs.flatMap((each) => each.notices);
  const down = nodes.toReversed().map(requireDown);
  const heldDown = down.map((each) => ({ ...each, isPartial: true }));
  const ready = listPositionConditions(plan, nodes);
  const unused = requireOldUnused(standbys);
  const moves = standbys.map(({ id, move }) => `${id} moves to ${move.to}`);
  const endpoints: Step = {
    id: 'endpoints',
    title: `Switch ${names.join(', ')} to the promoted databases`,
    action: 'person',
    directions: moves.map((why) => byHand('write the new address into the node’s own settings', why)),
  };
  const closing = selectClosingItems(addWaitAdvice(ctx, { file, waits: plan.waits }), nodes, [...start, ...moving]);
  return {
    nodes: names,
    summary: [
      `Fail ${plan.network} over. A promotion cannot be undone, and commits then wait for no standby.`,
      ...moves.map((line) => `  ${line}`),
    ],
    facts: notices.map(({ message }) => message),
    notices,
    loses: ['the commits that a standby has not received'],
    steps: [
      verify,
      backups.pause,
      ...nodes.toReversed().map(buildStopStep),
      ...guardSteps(heldDown, [promote]),
      ...guardSteps(down, [...addLedgerNotes(buildCompareSteps(source, plan, file, nodes), needs), endpoints]),
      ...guardSteps([unused, ...ready], start),
      ...guardSteps(ready, moving),
      ...guardSteps(
        [unused, ...ready, ...nodes.map(requireAlive)],
        [buildSourcesStep(plan, moves), ...addReadinessSteps(backups.resume, needs)],
      ),
    ],
    after: [
      ...closing.after,
      ...(plan.after ?? []),
      ...describeUnseenMediators(nodes),
      'Give each new primary a standby. An old server may come back only as one, after pg_rewind or pg_basebackup.',
    ],
    listSettled: closing.listSettled,
    listFindings: combineFindings([{ listFindings }, ...needs]),
  };
}

async function resolveStandby(ctx: LoadedConfig, move: Standby['move']): Promise<Standby> {
  const part = listConfiguredDatabasesWithInvariants(ctx).find(({ id }) => id === move.id);
  const source = part && (await findSourceByAddress(ctx, part, move.to));
  const postgres = part && getComponentConfig(part)?.postgres;
  if (part === undefined || source === undefined || postgres === undefined)
    throw new PlanOutdated(
      `the config does not have ${move.to} for ${move.id}`,
      'Write it into `replication.standby`.',
    );
  const primary = await resolvePostgresSource(ctx, postgres, parseConnection(source).database);
  const isMoved = formatSourceWithoutCredentials(primary) === formatSourceWithoutCredentials(source);
  const admins = await resolveSourcesWithSuperuserLogin(ctx, {
    node: part.config,
    databases: new Map([[part.component, source]]),
  });
  return { ...part, move, source, admin: admins.get(part.component) ?? source, old: isMoved ? undefined : primary };
}

function withStandbys({ prepared, ...node }: RecoveredNode, standbys: readonly Standby[]): RecoveredNode {
  const moved = standbys.map(({ component, source }) => [component, source] as const);
  return { ...node, prepared: prepared && { ...prepared, databases: new Map([...prepared.databases, ...moved]) } };
}

/** Looks only for signs: that a silent server is off was confirmed before the promotion. */
const requireOldUnused = (standbys: readonly Standby[]): RunCondition => ({
  id: 'old-unused',
  title: 'no node uses an old server',
  read: async (run) => {
    const used = await mapConcurrent(standbys, async ({ old, move }) => {
      const clients = old && (await listClients(run.ctx, old).catch(ignoreGoneDatabase));
      return clients?.some(mayBeNode) === true ? move.from : [];
    });
    return used.flat().length === 0 ? DONE : notDone(`${used.flat().join(', ')} is in use`);
  },
  remedy: 'Stop that server and the node that uses it, and run this again.',
});

const buildSourcesStep = (plan: FailoverPlan, moves: readonly string[]): Step => ({
  id: 'sources',
  title: 'Point the backups at the promoted databases',
  action: 'person',
  directions: moves.map((why) =>
    byHand('in the config, move the address from `replication.standby` to `postgres`', why),
  ),
  check: async ({ ctx }) => {
    const now = await loadConfig(ctx.configFile, { cwd: ctx.resolvePath('.'), env: ctx.secrets.env }, undefined, ctx);
    for (const move of plan.moves)
      if ((await resolveStandby(now, move)).old !== undefined)
        return notDone(`\`postgres\` of ${move.id} is not ${move.to}`);
    return now.config.aws === undefined ? DONE : cannotTell('the config has them, but may not be deployed');
  },
});
