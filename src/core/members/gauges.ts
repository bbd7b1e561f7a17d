/** What is measured for a member, from the vault alone. Times are ISO 8601, UTC. */
export interface MeasuredMember {
  readonly member: string;
  readonly environmentBackupTarget: boolean;
  /** For each subscribed chain: since when files are missing (null if none are), and how many blocks. */
  readonly chains: readonly { readonly behindSince: string | null; readonly blocks: number }[];
  readonly totals: { readonly files: number; readonly bytes: number };
  /** Delivered fraction of all blocks, from 0 to 1. */
  readonly progress: number | null;
}

/** Values for gauges of one member: see `GAUGES`. */
export interface MemberMetrics {
  readonly member: string;
  readonly lagSeconds: number;
  readonly lagBlocks: number;
  readonly files: number;
  readonly bytes: number;
  readonly percent: number;
}

/** Deliveries run after each seal and every hour, so a smaller lag is normal and gets no per-member metrics. */
const LATE_SECONDS = 3600;
/**
 * Each member needs five metrics, and CloudWatch charges for each. This limits the cost if all of 10,000 members lag.
 */
export const MAX_MEASURED_MEMBERS = 100;

/** Computes metrics for the members that lag, furthest behind first. Only these get per-member metrics. */
export function measureLaggingMembers(members: readonly MeasuredMember[], now: Date): MemberMetrics[] {
  return members
    .filter(({ environmentBackupTarget }) => environmentBackupTarget)
    .map((member) => computeMemberMetrics(member, now))
    .filter(({ lagSeconds }) => lagSeconds > LATE_SECONDS)
    .toSorted((a, b) => b.lagSeconds - a.lagSeconds || b.lagBlocks - a.lagBlocks)
    .slice(0, MAX_MEASURED_MEMBERS);
}

function computeMemberMetrics({ member, chains, totals, progress }: MeasuredMember, now: Date): MemberMetrics {
  const since = chains.map(({ behindSince }) => behindSince).filter((each) => each !== null);
  return {
    member,
    lagSeconds: Math.max(0, ...since.map((each) => (now.getTime() - Date.parse(each)) / 1000)),
    lagBlocks: chains.reduce((sum, { blocks }) => sum + blocks, 0),
    files: totals.files,
    bytes: totals.bytes,
    percent: Math.floor((progress ?? 0) * 100),
  };
}
