import * as z from 'zod';
import { Instant, Sha256 } from '#core/names.ts';
import { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { Notice } from '#core/restore/notices.ts';
import { RestorePlan } from '#core/restore/plan.ts';
import { ListedStep } from '#core/restore/steps.ts';
import { OutsideMembers } from '#core/sets/outside-members.ts';
import type { Json } from '../../shared/json.ts';
import type { ChainPlanResult } from '../contracts/chain.ts';
import type { NodePlanResult } from './node/plan.ts';
import type { RestorePlanResult } from './plan.ts';

const NodePlanJson = z.strictObject({
  file: z.string(),
  set: z.string(),
  manifest: Sha256,
  bytes: z.enum(['proved', 'not read; apply proves them while it restores']),
  misfits: z.array(z.string()),
  otherNodes: z
    .array(z.strictObject({ node: z.string(), set: z.string().nullable(), conflicts: z.array(z.string()) }))
    .optional(),
  outside: z.array(OutsideMembers).optional(),
  passedOver: z.array(z.strictObject({ id: z.string(), why: z.array(z.string()) })),
  plan: RestorePlan,
  steps: z.array(ListedStep),
  notices: z.array(Notice),
  approve: z.string().optional(),
  apply: z.string(),
  usableUntil: z.string(),
  drilled: z.strictObject({ set: z.string(), at: Instant, rtoMilliseconds: z.number() }).optional(),
  runbook: z.string().optional(),
});

const ChainPlanJson = z.strictObject({
  file: z.string(),
  set: z.string(),
  manifest: Sha256,
  head: ChainRestorePlan.shape.head,
  genesis: z.string().nullable(),
  plan: ChainRestorePlan,
  steps: z.array(ListedStep),
});

/** The result of `restore plan`: for a node, a chain, a network, or several nodes without a config. */
export const RestorePlanJson = z.union([
  NodePlanJson,
  ChainPlanJson,
  z.strictObject({
    folder: z.string().nullable(),
    plan: NetworkPlan,
    steps: z.array(ListedStep),
    notices: z.array(Notice),
  }),
  z.strictObject({ plans: z.array(z.union([NodePlanJson, ChainPlanJson])), misfits: z.array(z.string()) }),
]);

export function toRestorePlanJson(result: RestorePlanResult): Json<typeof RestorePlanJson> {
  switch (result.kind) {
    case 'node':
      return toNodePlanJson(result);
    case 'chain':
      return toChainPlanJson(result);
    case 'network':
    case 'servers':
      return { folder: result.folder, plan: result.plan, steps: result.steps, notices: [...(result.notices ?? [])] };
    case 'nodes':
      return {
        plans: result.plans.map((each) => (each.kind === 'node' ? toNodePlanJson(each) : toChainPlanJson(each))),
        misfits: result.conflicts,
      };
  }
}

function toNodePlanJson(result: NodePlanResult): Json<typeof NodePlanJson> {
  const { plan, file, conflicts, otherNodes, passedOver, drill, full, approve, apply, until, runbook: page } = result;
  return {
    file,
    set: plan.set,
    manifest: plan.manifest,
    bytes: full ? 'proved' : 'not read; apply proves them while it restores',
    misfits: conflicts,
    otherNodes: otherNodes.map(({ advice: _, ...other }) => other),
    outside: plan.outside ?? [],
    passedOver,
    plan,
    steps: result.steps,
    notices: [...(result.notices ?? [])],
    ...(approve !== undefined && { approve }),
    apply,
    usableUntil: until,
    ...(drill && { drilled: { set: drill.set, at: drill.endedAt, rtoMilliseconds: drill.rtoMilliseconds } }),
    ...(page !== undefined && { runbook: page }),
  };
}

const toChainPlanJson = ({ plan, file, genesis, steps }: ChainPlanResult): Json<typeof ChainPlanJson> => ({
  file,
  set: plan.set,
  manifest: plan.manifest,
  head: plan.head,
  genesis: genesis ?? plan.genesis ?? null,
  plan,
  steps,
});
