import * as z from 'zod';
import { isAwsBucketDestination } from './destination.ts';
import { MemberFault } from './members.ts';
import { adviseMember, adviseOperator, NextStep } from './next-step.ts';
import { Copy, findPhase, findSeenCompleteAt, judgeCopy, listOpenFaults, type MemberFacts, Phase } from './phase.ts';

/** A member's state, its next step and its next delivery. Every command and page shows this. */
export const Standing = z.object({
  phase: Phase,
  /** Follows the member's name, as in "bank-a receives the backups". */
  summary: z.string(),
  copy: Copy,
  /** When a check has seen the name and size of every file. Null if none has since the last delivery or fault. */
  seenCompleteAt: z.string().nullable(),
  /** The faults that no later check has disproved. */
  faults: z.array(MemberFault),
  needsAttention: z.boolean(),
  next: NextStep.nullable(),
  /** When the next delivery starts at the latest. Null if nothing is due, or no scheduler is known to deliver it. */
  nextDeliveryAt: z.string().nullable(),
});
export type Standing = z.infer<typeof Standing>;

/** Who reads the standing, and what they know about the schedulers. */
export interface Viewpoint {
  readonly reader: 'operator' | 'member';
  readonly now: Date;
  /** Whether a workflow on AWS delivers to the buckets there. */
  readonly isDeployed: boolean;
  /** How often a running `serve` looks for due deliveries. Null if none is seen, and absent if that is not known. */
  readonly serveSeconds?: number | null;
}

/** The workflow on AWS starts every hour. */
const WORKFLOW_SECONDS = 3600;

export function judgeMember(facts: MemberFacts, viewpoint: Viewpoint): Standing {
  const { reader, now, isDeployed, serveSeconds } = viewpoint;
  const phase = findPhase(facts);
  const copy = judgeCopy(facts);

  const dueAt = findDueTime(facts, phase);
  const isOnAws = isDeployed && isAwsBucketDestination(facts.destination);
  const isStranded = dueAt !== undefined && !isOnAws && serveSeconds === null;
  const advice = reader === 'member' ? adviseMember(facts, now) : adviseOperator(facts, now, isStranded);

  let nextDeliveryAt: string | null = null;
  if (dueAt !== undefined && isOnAws) nextDeliveryAt = addSeconds(dueAt, WORKFLOW_SECONDS);
  else if (dueAt !== undefined && typeof serveSeconds === 'number') {
    // `serve` keeps a retry's time, once it has seen the failure.
    const seenAt = Date.parse(facts.at) + serveSeconds * 1000;
    nextDeliveryAt = phase === 'failing' ? addSeconds(Math.max(dueAt, seenAt), 0) : addSeconds(dueAt, serveSeconds);
  }

  return {
    phase,
    summary: summarize(facts, phase, reader === 'member' && copy === 'complete'),
    copy,
    seenCompleteAt: findSeenCompleteAt(facts),
    faults: listOpenFaults(facts),
    ...advice,
    nextDeliveryAt,
  };
}

const addSeconds = (time: number, seconds: number): string => new Date(time + seconds * 1000).toISOString();

/** When a delivery became due, or will be. Undefined if none is. */
function findDueTime({ environmentBackupTarget, retry, behind, at }: MemberFacts, phase: Phase): number | undefined {
  if (phase === 'failing' && environmentBackupTarget && retry !== null) return Date.parse(retry.at);

  const [oldest] = (behind ?? []).flatMap(({ behindSince }) => behindSince ?? []).toSorted();
  if (phase !== 'active' || oldest === undefined) return undefined;
  return Math.max(Date.parse(oldest), Date.parse(at));
}

const SUMMARIES: Readonly<Record<Exclude<Phase, 'active' | 'paused'>, string>> = {
  unregistered: 'has no destination yet',
  invited: 'is invited: deliveries begin when its bucket exists',
  checking: 'gets no files until its destination passes a check (a test upload)',
  'check-failed': 'gets no files: its destination failed the check',
  failing: 'gets no files at the moment: the last delivery or check failed',
  stopped: 'is suspended, and gets no files',
  repaired: 'is still suspended, although its destination has passed a new check',
  suspended: 'is suspended by the operator, and gets no files',
  disabled: 'gets no files: it is disabled in the config',
  left: 'has left the network: it gets no more files, and keeps those it has',
};

function summarize({ chains, chainFiles }: MemberFacts, phase: Phase, saysDelivered: boolean): string {
  if (phase !== 'active' && phase !== 'paused') return SUMMARIES[phase];

  const which = chains === null ? 'all chains' : chains.join(', ') || 'no chain';
  const limit = chainFiles ? '' : ' (manifests only: no blocks to restore from)';
  if (phase === 'paused') return `is ready to receive the backups of ${which}${limit}, but deliveries are off`;

  const receives = `receives the backups${chains === null ? '' : ` of ${which}`}${limit}`;
  return saysDelivered ? `${receives}, and all were delivered` : receives;
}
