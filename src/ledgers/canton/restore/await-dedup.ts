import * as z from 'zod';
import { defineError } from '#core/errors.ts';
import { parseUserTime } from '#core/time/parse-time.ts';
import { judgeWait, pollWaits, type WaitState } from '#features/restore/survey/waits.ts';
import type { Context } from '#features/shared/context.ts';
import type { Json } from '#features/shared/json.ts';
import { createNodePorts } from '#features/shared/ledgers/ledger-ports.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { HostUnreachable, RequestTimedOut } from '#io/http/http-errors.ts';
import { RpcUnavailable } from '#io/http/json-rpc-errors.ts';
import { createLedgerApi } from '#protocols/canton/canton-users/ledger-api.ts';
import { fetchSynchronizerTimes, type SynchronizerTime } from '#protocols/canton/canton-users/times.ts';
import { deduplicationWaits } from '#protocols/canton/waits.ts';
import { requireCantonUsersNode } from './users.ts';

export interface DeduplicationRequest {
  readonly node?: string;
  /** When the old participant was stopped, in the config's time zone unless it has an offset. Default: now. */
  readonly stopped?: string;
  /** The synchronizer's ledger-time tolerance. */
  readonly toleranceSeconds?: number | undefined;
  /** Called with the conditions that do not hold yet: when they change, and otherwise once a minute. */
  readonly onPending?: (waits: readonly WaitState[]) => void;
}

export interface Deduplication {
  readonly ledgerApi: string;
  readonly stoppedBy: string;
  /** Disconnected synchronizers for which deduplication does not work yet. */
  readonly notConnected: readonly string[];
  readonly waits: readonly WaitState[];
}

export const TimesNotShown = defineError('TimesNotShown', 'unknown', (where: string) => [
  `${where} does not say how far it has processed its synchronizers: Canton does so from 3.6 on`,
  'Use `ledgerhold restore check PLAN --wait`, which reads the participant’s database.',
]);

/** Polls a restored participant until it again rejects duplicates of the commands that it received before its stop. */
export async function waitUntilDeduplicationWorks(ctx: Context, request: DeduplicationRequest): Promise<Deduplication> {
  const node = requireCantonUsersNode(ctx.config, request.node);
  const { ledgerApi } = node;
  const getCurrentTime = () => ctx.clock.now();
  const stoppedBy = parseStopTime(request.stopped, ctx.config.timeZone, getCurrentTime());
  const tolerance = request.toleranceSeconds;
  const api = createLedgerApi(node, createNodePorts(ctx, getCurrentTime, ctx.signal));
  const read = async () => {
    // An unreachable participant is not an error, because it may still be starting.
    const times = await fetchSynchronizerTimes(api).catch((error: unknown) => {
      if (![HostUnreachable, RequestTimedOut, RpcUnavailable].some((each) => error instanceof each)) throw error;
      return 'unreachable' as const;
    });
    if (times === undefined) throw new TimesNotShown(ledgerApi);
    const synchronizers = times === 'unreachable' ? [] : times;
    const connected = synchronizers.filter(({ isConnected }) => isConnected);
    const waits = deduplicationWaits.map((wait) => judgeWait(wait, connected, stoppedBy.getTime(), tolerance));
    return { times, synchronizers, waits };
  };
  const { synchronizers, waits } = await pollWaits(ctx, read, (pending, { times }) => {
    if (times === 'unreachable') ctx.report({ type: 'progress', message: `${ledgerApi} does not answer yet` });
    else request.onPending?.(pending);
  });
  const notConnected = listLaggingDisconnectedSynchronizers(synchronizers, waits);
  for (const source of notConnected) ctx.report({ type: 'warning', message: `${source}: ${NOT_CONNECTED}` });
  return { ledgerApi, stoppedBy: stoppedBy.toISOString(), notConnected, waits };
}

const NOT_CONNECTED =
  'the participant is not connected to it, so submit no commands there. Connect it, and then run this again.';

/** The disconnected synchronizers whose time has not passed what the waits require. */
function listLaggingDisconnectedSynchronizers(
  times: readonly SynchronizerTime[],
  waits: readonly WaitState[],
): string[] {
  const needed = waits.flatMap(({ progress }) => progress.map((each) => each.needed));
  return times
    .filter(({ isConnected, value }) => !isConnected && needed.some((each) => BigInt(value) <= each))
    .map(({ source }) => source);
}

function parseStopTime(stoppedOptionValue: string | undefined, timeZone: string, now: Date): Date {
  if (stoppedOptionValue === undefined) return now;
  const time = parseUserTime(stoppedOptionValue, timeZone);
  const remedy = `Write it as 2026-11-21T08:00 (${timeZone}) or 2026-11-21T08:00:00Z.`;
  if ('wrong' in time) throw new UsageError(time.wrong, time.write ?? remedy);
  if (time.instant > now) throw new UsageError(`--stopped ${stoppedOptionValue} is later than now`, remedy);
  return time.instant;
}

export const DeduplicationJson = z.object({
  ledgerApi: z.string(),
  stoppedBy: z.string(),
  notConnected: z.array(z.string()),
  waits: z.array(
    z.object({
      id: z.string(),
      text: z.string(),
      /** The times are microseconds since 1970, as decimal text. */
      progress: z.array(z.object({ source: z.string(), reached: z.string(), needed: z.string(), isOver: z.boolean() })),
    }),
  ),
});

export const toDeduplicationJson = ({ waits, ...fields }: Deduplication): Json<typeof DeduplicationJson> => ({
  ...fields,
  waits: waits.map(({ progress, ...wait }) => ({
    ...wait,
    progress: progress.map((each) => ({ ...each, reached: String(each.reached), needed: String(each.needed) })),
  })),
});
