import { isDeepStrictEqual } from 'node:util';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import { DONE, notDone } from '#core/restore/steps.ts';
import { getReadingIfKnown, type Reading } from '#core/sets/positions.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { isSuperuser, promoteStandby, queryPromotionTime } from '#io/postgres/replication/promotion.ts';
import type { Context } from '../../shared/context.ts';
import type { RunCondition, RunState, Step } from '../contracts/recovery.ts';
import { assessStandbys } from '../failover/failover.ts';
import { isOverruled } from '../shared/confirmations.ts';
import { createFenceStatement } from '../shared/fence-statement.ts';
import { getOrderingConditionId, type OrdererProblem, selectHangs } from '../shared/orderer-problems.ts';
import { ConditionFailed } from '../shared/run-errors.ts';
import type { ConfiguredPart } from '../survey/parts.ts';

/** A database that moves. All logins are from the config. */
export interface Standby extends ConfiguredPart {
  readonly move: FailoverPlan['moves'][number];
  readonly source: PostgresSource;
  /** `source`, with the config's superuser if it has one. */
  readonly admin: PostgresSource;
  /** Undefined once the config has the standby in its place. */
  readonly old: PostgresSource | undefined;
}

const listValues = (reading: Reading | undefined) =>
  getReadingIfKnown(reading)
    ?.counters.map(({ value }) => value)
    .toSorted();

function assertSequencersCanStart(orderers: readonly OrdererProblem[], run: RunState): void {
  for (const { sequencer, text } of selectHangs(orderers)) {
    const id = getOrderingConditionId(sequencer.replace(/\/.*/, ''));
    if (isOverruled(run, id)) continue;

    const remedy = `Run \`ledgerhold restore failover\`, which lists the alternatives. If this recovery has begun, first run \`ledgerhold restore run --abandon\`. To promote the standbys anyway, add --done ${id}.`;
    throw new ConditionFailed({ title: 'each sequencer can deliver blocks after the promotion', remedy }, text);
  }
}

/** A promotion cannot be taken back, so the checks of `restore failover` are made again just before it. */
export function buildPromotionSteps(
  ctx: Context,
  plan: FailoverPlan,
  standbys: readonly Standby[],
): Record<'verify' | 'promote', Step> {
  const tools = { environment: ctx.childEnv };
  let [statement] = plan.moves.flatMap(({ gone }) => (gone.kind === 'said' ? gone.by : []));
  const check = async () => {
    for (const { source, move } of standbys)
      if ((await queryPromotionTime(source, tools)) === undefined) return notDone(`${move.to} is a standby`);
    return DONE;
  };
  const findFault = async (run: RunState, { warns = false } = {}): Promise<string | undefined> => {
    const { moved, assessment, orderers } = await assessStandbys(ctx, standbys, statement);
    assertSequencersCanStart(orderers, run);
    if (warns) for (const { text } of orderers) run.ctx.report({ type: 'warning', message: text });

    // The vault gets the plan's positions as the end of the history that was kept.
    const changed = moved.find(
      ({ id, standby, reading }) =>
        !standby.isPrimary &&
        !isDeepStrictEqual(listValues(reading), listValues(plan.moves.find((each) => each.id === id)?.reading)),
    );
    const [open] = assessment.open.map(({ id, text }) => `${id}: ${text}`);
    return assessment.forks[0]?.text ?? open ?? (changed && `${changed.to} has changed since the plan`);
  };
  const fit: RunCondition = {
    id: 'standbys',
    title: 'the standbys can take over as planned',
    read: (run) => findFault(run).then((fault) => (fault === undefined ? DONE : notDone(fault))),
    remedy:
      'Plan again with `ledgerhold restore failover`. If this recovery has begun, first run `ledgerhold restore run --abandon`.',
  };
  const allowed: RunCondition = {
    id: 'may-promote',
    title: 'this run may promote the standbys',
    read: async () => {
      if ((ctx.config.restore?.people ?? 1) > 1) return notDone('`restore.people` asks for more than one person');
      for (const { admin, id } of standbys)
        if (!(await isSuperuser(admin, tools))) return notDone(`the config has no \`superuser\` for ${id}`);
      return DONE;
    },
    remedy: 'promote them yourself',
    leavesToPerson: true,
  };
  return {
    verify: {
      id: 'verify',
      title: 'Check the old servers and the standbys',
      phase: 'check',
      action: async (run) => {
        const { fenced } = run;
        if (fenced.because !== undefined) statement = createFenceStatement(ctx, fenced);
        const fault = (await check()).state === 'done' ? undefined : await findFault(run, { warns: true });
        if (fault !== undefined) throw new ConditionFailed(fit, fault);
      },
    },
    promote: {
      id: 'promote',
      title: 'Promote the standbys',
      directions: plan.promote,
      requires: [allowed, fit],
      action: async () => {
        for (const { admin } of standbys) await promoteStandby(admin, tools);
      },
      check,
    },
  };
}
