import { dirname, join } from 'node:path';
import * as z from 'zod';
import { defineError } from '#core/errors.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import { assertStorable, type SizeLimit } from '#core/parsing/stored-limits.ts';
import { FailoverPlan } from '#core/replication/failover-plan.ts';
import { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { type DatabasePlan, toPlanOfNetwork, toPlanOfNode } from '#core/restore/database-plan.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { StoredRestorePlan, toCurrentPlan, toStoredPlan } from '#core/restore/stored-plan.ts';
import { readTextFile } from '#io/system/text-file.ts';
import type { BaseContext } from '../../shared/context.ts';
import { writeNewFile } from '../../shared/system/new-file.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { PlanOutdated } from './errors.ts';
import { findMissingPlanField } from './old-plans.ts';

/** The file is not a plan that this version supports. */
export const PlanUnreadable = defineError('PlanUnreadable', 'usage');

export type AnyPlan = RestorePlan | ChainRestorePlan;

/** A plan whose databases `restore check` compares. */
export type CheckablePlan = NetworkPlan | FailoverPlan | RestorePlan;

export const StoredCheckablePlan = z.discriminatedUnion('format', [NetworkPlan, FailoverPlan, StoredRestorePlan]);

const StoredPlan = z.discriminatedUnion('format', [StoredCheckablePlan, ChainRestorePlan]);
export type StoredPlan = z.infer<typeof StoredPlan>;

const PLAN_LIMIT: SizeLimit = {
  name: 'a restore plan',
  maxBytes: MAX_JSON_FILE_BYTES,
  remedy: 'Run `ledgerhold restore run`, which needs no plan file.',
};

export async function writePlan(path: string, plan: StoredPlan): Promise<void> {
  const text = JSON.stringify(toStoredPlan(plan), undefined, 2);
  // Appending to the text would copy it, and that of an old chain has many megabytes.
  const bytes = Buffer.alloc(Buffer.byteLength(text) + 1, '\n');
  bytes.write(text);

  assertStorable(path, bytes.length, PLAN_LIMIT);
  await writeNewFile(path, bytes);
}

/** Reads the plan of a node or a chain. Rejects like `readPlanFile`, and for a plan that another command takes. */
export async function readPlan(ctx: BaseContext, file: string): Promise<AnyPlan> {
  const plan = await readPlanFile(ctx, file);

  if (plan.format === 'ledgerhold/network-restore-plan/1')
    throw new PlanUnreadable(
      `${file} is the plan for a whole network`,
      'Give it to `ledgerhold restore run`, with --undo to take it back. `restore apply` takes the plans of its nodes, which are in the same folder.',
    );
  if (plan.format === 'ledgerhold/failover-plan/1')
    throw new PlanUnreadable(`${file} is the plan for a failover`, 'Give it to `ledgerhold restore run`.');
  return plan;
}

/** Reads the plans of a network's nodes, which lie next to its `file`. Rejects like `readPlan`, and with `PlanOutdated`. */
export async function readNodePlans(
  ctx: BaseContext,
  plan: CheckablePlan | ChainRestorePlan,
  file: string,
): Promise<RestorePlan[]> {
  if (plan.format === 'ledgerhold/restore-plan/1') return [plan];
  if (plan.format !== 'ledgerhold/network-restore-plan/1') return [];

  const nodePlans: RestorePlan[] = [];
  for (const { file: name, set } of plan.restores) {
    const each = await readPlan(ctx, join(dirname(file), name));
    if (each.format !== 'ledgerhold/restore-plan/1' || each.set !== set)
      throw new PlanOutdated(`${name} is not the plan for ${set}`);
    nodePlans.push(each);
  }
  return nodePlans;
}

/** `nodePlans`: what `readNodePlans` has returned. */
export function toDatabasePlan(
  plan: RestorePlan | NetworkPlan,
  file: string,
  nodePlans: readonly RestorePlan[],
): DatabasePlan {
  if (plan.format === 'ledgerhold/restore-plan/1') return toPlanOfNode({ plan, file });

  const getFile = (index: number) => join(dirname(file), plan.restores[index]?.file ?? '');
  const restores = nodePlans.map((each, index) => ({ plan: each, file: getFile(index) }));
  return toPlanOfNetwork(plan, file, restores);
}

/** Reads any kind of plan into today's type. Rejects with `UsageError` or `PlanUnreadable`. */
export async function readPlanFile(ctx: BaseContext, file: string): Promise<CheckablePlan | ChainRestorePlan> {
  const text = await readTextFile(ctx.resolvePath(file), MAX_JSON_FILE_BYTES).catch((cause: unknown) => {
    throw new UsageError(`${file} cannot be read`, 'Give the file that `ledgerhold restore plan` wrote.', { cause });
  });
  const value = tryParseJson(text);
  if (value === undefined)
    throw new PlanUnreadable(
      `${file} is not JSON: ${describeJsonError(text)}`,
      'Make a plan with `ledgerhold restore plan`.',
    );

  const missing = findMissingPlanField(value);
  if (missing !== undefined)
    throw new PlanUnreadable(
      `${file} has no \`${missing}\`, so a release before 0.12.0 has made it, or it was edited`,
      'Make a new plan with `ledgerhold restore plan`. If its recovery has begun, finish or undo that with Ledgerhold 0.12.0, or give it up with `ledgerhold restore run --abandon`.',
    );

  const parsed = StoredPlan.safeParse(value);
  if (parsed.success)
    return parsed.data.format === 'ledgerhold/restore-plan/1' ? toCurrentPlan(parsed.data) : parsed.data;

  const [issue] = parsed.error.issues;
  const where = issue === undefined ? '' : `: ${issue.path.join('.')}: ${issue.message}`;
  throw new PlanUnreadable(
    `${file} is not a restore plan of this version${where}`,
    'Make one with `ledgerhold restore plan`.',
  );
}
