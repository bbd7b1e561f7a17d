import type { Lease } from './manifest.ts';

/** A folder `<slot>/<fence>` of one node's runs. */
export interface RunFolder {
  readonly slot: string;
  readonly fence: number;
  /** Whether any manifest, even an expired one, references this folder. */
  readonly cited: boolean;
  /** The newest version of the slot's lease. */
  readonly lease: Pick<Lease, 'state' | 'fence' | 'at' | 'expiresAt'> | undefined;
}

export interface Leftover<F extends RunFolder = RunFolder> {
  readonly run: F;
  readonly sweep: boolean;
  readonly reason: string;
}

/** How long an abandoned run folder is kept. By then, a writer that lost its connection has given up. */
export const SWEEP_GRACE_HOURS = 24;

/** Decides which folders of runs that never became a set can be removed. When in doubt, a folder is kept. */
export const classifyLeftoverRuns = <F extends RunFolder>(runs: readonly F[], now: Date): Leftover<F>[] =>
  runs.map((run) => {
    const keepReason = findKeepReason(run, now);
    const reason = keepReason ?? `no backup uses it, and its run has been silent for ${SWEEP_GRACE_HOURS} h`;
    return { run, sweep: keepReason === undefined, reason };
  });

function findKeepReason({ cited, lease, fence }: RunFolder, now: Date): string | undefined {
  if (cited) return 'a backup uses it';
  if (lease === undefined) return 'it is not known whether its run has ended';
  if (fence > lease.fence) return 'its run may be starting';
  if (lease.state === 'sealed' && fence === lease.fence) return 'its run finished, but no backup refers to it';
  const endedAt = Date.parse(lease.state === 'held' ? lease.expiresAt : lease.at);
  const hours = (now.getTime() - endedAt) / 3_600_000;
  if (hours > SWEEP_GRACE_HOURS) return undefined;
  return hours < 0 && lease.state === 'held' ? 'its run is in progress' : 'its run ended less than a day ago';
}
