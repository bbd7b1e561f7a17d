import * as z from 'zod';
import { NetworkPlan } from '#core/restore/network-plan.ts';
import { CheckedStep } from '#core/restore/steps.ts';
import { CounterpartyCounts } from '#core/sets/commitments.ts';
import { OutsideMembers } from '#core/sets/outside-members.ts';
import type { Json } from '../../shared/json.ts';
import { OrdererProblem } from '../shared/orderer-problems.ts';
import type { RestoreCheckResult } from '../steps/check-restore.ts';
import { isWaitPending } from '../survey/waits.ts';

/** `reached` and `needed` are microseconds since 1970, in decimal. */
const ProgressJson = z.strictObject({
  source: z.string(),
  isOver: z.boolean(),
  reached: z.string(),
  needed: z.string(),
});

export const RestoreCheckJson = z.strictObject({
  forks: z.array(z.string()),
  open: z.array(z.string()),
  compared: z.number(),
  outside: z.array(OutsideMembers),
  readers: z.array(z.string()),
  /** The sequencers that would not deliver blocks at once. */
  orderers: z.array(OrdererProblem).optional(),
  /** The servers that lack commits from before their planned times, or have later ones. */
  wrongStops: z.array(z.string()).optional(),
  steps: z.array(CheckedStep).optional(),
  waits: z.array(NetworkPlan.shape.waits.element.extend({ isOver: z.boolean(), progress: z.array(ProgressJson) })),
  /** For each restored node with a participant. Without `counts`, its ACS commitments are not checked. */
  counterparties: z.array(z.object({ node: z.string(), counts: CounterpartyCounts.optional() })).optional(),
  /** The manual follow-up steps for the operator. Present only when a failover was checked. */
  after: z.array(z.string()).optional(),
  /** With `--node`: what the check cannot see. */
  unseen: z.array(z.string()).optional(),
});

export function toRestoreCheckJson({
  comparison,
  failover,
  wrongStops,
}: RestoreCheckResult): Json<typeof RestoreCheckJson> {
  const waits = comparison.waits.map(({ progress, ...wait }) => ({
    ...wait,
    isOver: !isWaitPending({ ...wait, progress }),
    progress: progress.map(({ reached, needed, ...rest }) => ({
      ...rest,
      reached: String(reached),
      needed: String(needed),
    })),
  }));
  return { ...comparison, waits, ...(wrongStops && { wrongStops }), ...(failover && { after: failover.after }) };
}
