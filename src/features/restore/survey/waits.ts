import type { DatabaseReader } from '#core/aws/probe.ts';
import { readOrElse } from '#core/errors.ts';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import { computeCatchUpProgress, type WaitProgress } from '#core/restore/waits.ts';
import { pause } from '#local/timers.ts';
import type { Wait } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { Context } from '../../shared/context.ts';
import type { ConfiguredPart } from './parts.ts';

/** One condition of the wait for deduplication, and each source's progress towards it. */
export interface WaitState {
  readonly id: string;
  readonly text: string;
  readonly progress: readonly WaitProgress[];
}

/** `stoppedBy` is in milliseconds since 1970. The tolerance does not apply to a wait of 0 seconds. */
export const judgeWait = (
  { id, text, seconds }: Wait,
  reached: Parameters<typeof computeCatchUpProgress>[0],
  stoppedBy: number,
  toleranceSeconds = seconds,
): WaitState => ({
  id,
  text,
  progress: computeCatchUpProgress(reached, { stoppedBy, seconds: seconds === 0 ? 0 : toleranceSeconds }),
});

export const isWaitPending = ({ progress }: WaitState): boolean =>
  progress.length === 0 || progress.some(({ isOver }) => !isOver);

export interface PlannedWaits extends Pick<NetworkPlan, 'waits'> {
  /** False: a wait that cannot be read stays pending, and is no error. */
  readonly needsWaits?: boolean;
  /** Default: the protocol's tolerance. */
  readonly toleranceSeconds?: number | undefined;
}

/** Reads a component's waits from its database. The old component had stopped before `since`. */
export async function queryWaitProgress(
  plan: PlannedWaits,
  part: ConfiguredPart,
  database: DatabaseReader,
  since: number,
): Promise<(NetworkPlan['waits'][number] & WaitState)[]> {
  const known = getProtocol(part.config.protocol).restore.waits ?? [];
  const found = [];
  for (const wait of plan.waits.filter(({ node, component }) => node === part.node && component === part.component)) {
    const rule = known.find(({ id }) => id === wait.id);
    if (rule === undefined) continue;
    const facts = await database.readWaitProgress(rule.id);
    const read = async () => rule.readProgress(facts);
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a wait without progress is shown as pending
    const reached = plan.needsWaits === false ? await readOrElse(read, () => []) : await read();
    found.push({ ...judgeWait(rule, reached, since, plan.toleranceSeconds), ...wait });
  }
  return found;
}

const POLL_SECONDS = 5;
const REPORT_INTERVAL_MS = 60_000;

/** Reads until no wait is pending. Reports those that are when they change, and otherwise once a minute. */
export async function pollWaits<Seen extends { readonly waits: readonly WaitState[] }>(
  { clock, signal }: Context,
  read: () => Promise<Seen>,
  report: (pending: Seen['waits'][number][], seen: Seen) => void,
): Promise<Seen> {
  for (let reported = { state: '', at: 0 }; ; await pause(POLL_SECONDS, signal)) {
    const seen = await read();
    const pending = seen.waits.filter(isWaitPending);
    if (pending.length === 0) return seen;
    const now = {
      state: pending.map(({ id, progress }) => `${id} ${progress.length}`).join(),
      at: clock.now().getTime(),
    };
    if (now.state === reported.state && now.at - reported.at < REPORT_INTERVAL_MS) continue;
    reported = now;
    report(pending, seen);
  }
}
