/** What is measured for a member, from the vault alone. Times are ISO 8601, UTC. */
export interface MeasuredMember {
  readonly member: string;
  readonly environmentBackupTarget: boolean;
  /** For each chain that it takes: since when it lacks something (null if it lacks nothing), and how many blocks. */
  readonly chains: readonly { readonly behindSince: string | null; readonly blocks: number }[];
  readonly totals: { readonly files: number; readonly bytes: number };
  /** 0 to 1. */
  readonly progress: number | null;
}

/** Values for gauges of one member: see `GAUGES`. */
export interface MemberFigures {
  readonly member: string;
  readonly lagSeconds: number;
  readonly lagBlocks: number;
  readonly files: number;
  readonly bytes: number;
  readonly percent: number;
}

/** Deliveries run after each seal and every hour. A member that lacks only newer files needs no metrics. */
const LATE_SECONDS = 3600;
/**
 * Each member needs five metrics, and CloudWatch charges for each. This limits the cost if all of 10,000 members lag.
 */
export const MOST_MEASURED = 100;

/** The backup targets that get metrics of their own: those that lag, furthest behind first. */
export function furthestBehind(members: readonly MeasuredMember[], now: Date): MemberFigures[] {
  return members
    .filter(({ environmentBackupTarget }) => environmentBackupTarget)
    .map((member) => figuresOf(member, now))
    .filter(({ lagSeconds }) => lagSeconds > LATE_SECONDS)
    .toSorted((a, b) => b.lagSeconds - a.lagSeconds || b.lagBlocks - a.lagBlocks)
    .slice(0, MOST_MEASURED);
}

function figuresOf({ member, chains, totals, progress }: MeasuredMember, now: Date): MemberFigures {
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
