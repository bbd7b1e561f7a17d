import type { CliContext, CommandResult } from '../../cli/command.ts';
import { awaitedText, type DedupWait, progressOf } from '../../cli/render/restore/await-dedup.ts';
import { defineError } from '../../core/errors.ts';
import { parseUserTime } from '../../core/parse-time.ts';
import { computeWaitProgress } from '../../core/restore/waits.ts';
import { HostUnreachable, RequestTimedOut } from '../../io/http-errors.ts';
import { RpcUnavailable } from '../../io/json-rpc-errors.ts';
import { pause } from '../../local/timers.ts';
import { deduplicationWaits } from '../../protocols/canton/waits.ts';
import { createLedgerApi, type LedgerApi } from '../../protocols/canton-users/ledger-api.ts';
import { fetchSynchronizerTimes, type SynchronizerTime } from '../../protocols/canton-users/times.ts';
import { loadConfig } from '../shared/config.ts';
import { createNodePorts } from '../shared/ledger-ports.ts';
import { UsageError } from '../shared/usage-error.ts';
import { secondsOf, toleranceOf } from './plan/tolerance.ts';
import { usersNode } from './plan/users/read.ts';

export interface AwaitDedupFlags {
  readonly node?: string;
  readonly stopped?: string;
  readonly tolerance?: string;
}

export const TimesNotShown = defineError('TimesNotShown', 'unknown', (where: string) => [
  `${where} does not say how far it has processed its synchronizers: Canton does so from 3.6 on`,
  'Use `ledgerhold restore check PLAN --wait`, which reads the participant’s database.',
]);

const PAUSE_SECONDS = 5;
/** While nothing else changes. */
const NOTE_MS = 60_000;

/** Watches a restored participant until it refuses again a command that it has had before its stop. */
export async function restoreAwaitDedup(shell: CliContext, flags: AwaitDedupFlags): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const node = usersNode(loaded, flags.node);
  const now = () => shell.clock.now();
  const stoppedBy = stopOf(flags.stopped, loaded.config.timeZone, now());
  const tolerance = toleranceOf(flags.tolerance);
  const api = createLedgerApi(node, createNodePorts(loaded, now, shell.signal));
  const noted = { open: '', at: Number.NEGATIVE_INFINITY };
  for (;;) {
    const times = await timesOrSilence(api);
    if (times !== 'silent' && times === undefined) throw new TimesNotShown(node.ledgerApi);
    const [connected, others] = times === 'silent' ? [[], []] : byConnection(times);
    const waits = deduplicationWaits.map((wait): DedupWait => {
      const needed = { stoppedBy: stoppedBy.getTime(), seconds: secondsOf(wait, tolerance) };
      return { id: wait.id, text: wait.text, progress: computeWaitProgress(connected, needed) };
    });
    const open = waits.filter(isOpen);
    if (open.length === 0) {
      const notConnected = behindIn(others, waits);
      for (const source of notConnected) shell.warn(`${source}: ${NOT_CONNECTED}`);
      const told = { ledgerApi: node.ledgerApi, stoppedBy: stoppedBy.toISOString(), notConnected };
      const nouns = { ...told, waits: waits.map(waitNouns) };
      return { exit: 0, code: 'DEDUPLICATES', data: nouns, text: awaitedText(waits) };
    }
    const names = [times === 'silent', ...open.map(({ id }) => id)].join(' ');
    if (names !== noted.open || now().getTime() - noted.at >= NOTE_MS) {
      Object.assign(noted, { open: names, at: now().getTime() });
      const lines = times === 'silent' ? [`${node.ledgerApi} does not answer yet`] : progressOf(open);
      for (const line of lines) shell.note(line);
    }
    await pause(PAUSE_SECONDS, shell.signal);
  }
}

/** A restored participant may still start. */
async function timesOrSilence(api: LedgerApi): Promise<Awaited<ReturnType<typeof fetchSynchronizerTimes>> | 'silent'> {
  try {
    return await fetchSynchronizerTimes(api);
  } catch (error) {
    const mayStart = [HostUnreachable, RequestTimedOut, RpcUnavailable].some((each) => error instanceof each);
    if (mayStart) return 'silent';
    throw error;
  }
}

const isOpen = ({ progress }: DedupWait): boolean => progress.length === 0 || progress.some(({ isOver }) => !isOver);

const NOT_CONNECTED =
  'the participant is not connected to it, so submit no commands there. Connect it, and then run this again.';

const byConnection = (times: readonly SynchronizerTime[]) =>
  [times.filter(({ isConnected }) => isConnected), times.filter(({ isConnected }) => !isConnected)] as const;

/** Those that have not passed what the connected ones have. */
function behindIn(others: readonly SynchronizerTime[], waits: readonly DedupWait[]): string[] {
  const needed = waits.flatMap(({ progress }) => progress.map((each) => each.needed));
  return others.filter(({ value }) => needed.some((each) => BigInt(value) <= each)).map(({ source }) => source);
}

/** JSON has no `bigint`. */
const waitNouns = ({ progress, ...wait }: DedupWait) => ({
  ...wait,
  progress: progress.map((each) => ({ ...each, reached: String(each.reached), needed: String(each.needed) })),
});

function stopOf(text: string | undefined, timeZone: string, now: Date): Date {
  if (text === undefined) return now;
  const time = parseUserTime(text, timeZone);
  const remedy = `Write it as 2026-11-21T08:00 (${timeZone}) or 2026-11-21T08:00:00Z.`;
  if ('wrong' in time) throw new UsageError(time.wrong, time.write ?? remedy);
  if (time.instant > now) throw new UsageError(`--stopped ${text} is later than now`, remedy);
  return time.instant;
}
