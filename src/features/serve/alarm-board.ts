import pLimit from 'p-limit';
import { ALARMS, getRunbookPath, type ServeAlarm } from '../../core/alarms/alarms.ts';
import { defineError, getErrorMessage, LedgerholdError } from '../../core/errors.ts';
import type { Clock } from '../../core/ports.ts';
import { escapeInvisible } from '../../core/printable.ts';
import type { ValueStore } from '../../local/json-store.ts';

/** What happened. */
export interface Happening {
  readonly what: string;
  readonly slot?: string;
  readonly error?: unknown;
}

/** A notice for people or their tools. Fields may be added, but never changed or removed. */
export interface Notice {
  readonly format: 'ledgerhold/notice/1';
  readonly network: string;
  readonly node: string;
  readonly alarm: ServeAlarm;
  readonly state: 'raised' | 'cleared';
  readonly at: string;
  readonly means: string;
  readonly what: string;
  readonly slot?: string;
  readonly error?: { readonly name: string; readonly message: string; readonly remedy?: string };
  readonly runbook: string;
}

/** The receiver refuses this notice. It is dropped once the receiver accepts another one. */
export const NotificationRefused = defineError('NotificationRefused', 'external');

/** A way to send notices. */
export interface Channel {
  readonly name: string;
  /** Rejects with a `LedgerholdError` if the notice was not accepted; `NotificationRefused` if it may accept others. */
  tell(notice: Notice, signal: AbortSignal): Promise<void>;
  /** Notices that wait for the next process. Absent: they are lost with this one. */
  readonly untold?: ValueStore<readonly Notice[]>;
}

/** The reason of each alarm that was told and not cleared, by `node/alarm`. */
export type KnownAlarms = Readonly<Record<string, string>>;

export interface BoardPorts {
  readonly network: string;
  readonly clock: Clock;
  readonly channels: readonly Channel[];
  readonly warn: (line: string) => void;
  /** The alarms of earlier processes, and the file that keeps them for the next one. */
  readonly known?: { readonly before: KnownAlarms; readonly file: ValueStore<KnownAlarms> };
}

/** Sends a notice when an alarm is raised, when its reason changes, and when it is cleared. */
export interface AlarmBoard {
  /** Sends no notice while `reason` stays the same. */
  raise(alarm: ServeAlarm, node: string, reason: string, happening: Happening, signal: AbortSignal): Promise<void>;
  /** Does nothing if it was not raised. */
  clear(alarm: ServeAlarm, node: string, what: string, signal: AbortSignal): Promise<void>;
  /** Takes over an alarm of an earlier process: no notice that it is raised, but one when it is cleared. */
  adopt(alarm: ServeAlarm, node: string, reason: string): void;
  /** No alarm of this process is raised. */
  isQuiet(): boolean;
  /** Sends waiting notices, but not to a channel that failed less than a minute ago. */
  flush(signal: AbortSignal): Promise<void>;
}

export function alarmBoard({ network, clock, channels, warn, known }: BoardPorts): AlarmBoard {
  const raised = new Set<string>();
  const reasons = new Map(Object.entries(known?.before ?? {}));
  const outboxes = channels.map((channel) => outbox(channel, clock, warn));
  const flush = async (signal: AbortSignal) => void (await Promise.all(outboxes.map((box) => box.flush(signal))));
  const oneByOne = pLimit(1);
  let hasWarned = false;
  const remember = async () => {
    try {
      await oneByOne(() => known?.file.write(reasons.size === 0 ? undefined : Object.fromEntries(reasons)));
    } catch (error) {
      // Once: the config's folder may be read-only.
      if (!hasWarned) warn(`the next start may send the same notices again: ${getErrorMessage(error)}`);
      hasWarned = true;
    }
  };
  const tell = async (
    alarm: ServeAlarm,
    node: string,
    state: Notice['state'],
    happened: Happening,
    signal: AbortSignal,
  ) => {
    const { what, slot, error } = happened;
    const runbook = getRunbookPath(alarm);
    warn(`${node}: ${alarm} ${state}: ${what} (${runbook})`);
    const notice: Notice = {
      format: 'ledgerhold/notice/1',
      network,
      node,
      alarm,
      state,
      at: clock.now().toISOString(),
      means: ALARMS[alarm].means,
      what: readable(what),
      runbook,
      ...(slot !== undefined && { slot }),
      ...(error !== undefined && { error: errorOf(error) }),
    };
    for (const box of outboxes) box.put(notice);
    await remember();
    await flush(signal);
  };
  return {
    raise: async (alarm, node, reason, happening, signal) => {
      const key = `${node}/${alarm}`;
      raised.add(key);
      if (reasons.get(key) === reason) return;
      reasons.set(key, reason);
      await tell(alarm, node, 'raised', happening, signal);
    },
    clear: async (alarm, node, what, signal) => {
      const key = `${node}/${alarm}`;
      raised.delete(key);
      if (reasons.delete(key)) await tell(alarm, node, 'cleared', { what }, signal);
    },
    adopt: (alarm, node, reason) => {
      const key = `${node}/${alarm}`;
      raised.add(key);
      if (!reasons.has(key)) reasons.set(key, reason);
    },
    isQuiet: () => raised.size === 0,
    flush,
  };
}

/** The oldest notices are dropped first. */
const OUTBOX_LIMIT = 500;

/** Without this pause a hanging channel would delay the work of each node. */
const LEFT_ALONE_MS = 60_000;

/** A notice that is still not accepted after this time may itself be the reason, so later ones are offered too. */
const STUBBORN_MS = 15 * 60_000;
/** At most so many such notices at a time: each may take a minute. */
const MOST_STUBBORN = 3;

interface Outbox {
  put(notice: Notice): void;
  flush(signal: AbortSignal): Promise<void>;
}

/** Sends a channel's notices in order. Keeps those that it did not accept. */
function outbox(channel: Channel, clock: Clock, warn: (line: string) => void): Outbox {
  const waiting: Notice[] = [];
  let last: Promise<void> = Promise.resolve();
  let adopted: Promise<void> | undefined;
  let kept = 0;
  let failedAt = Number.NEGATIVE_INFINITY;
  const adopt = async () => {
    const earlier = (await channel.untold?.read()) ?? [];
    kept = earlier.length;
    waiting.unshift(...earlier);
  };
  const keep = async () => {
    if (waiting.length === 0 && kept === 0) return;
    await channel.untold?.write(waiting.length === 0 ? undefined : waiting);
    kept = waiting.length;
  };
  const cannotKeep = (error: unknown) =>
    warn(`notices that ${channel.name} did not accept are lost when this process ends: ${getErrorMessage(error)}`);
  const send = async (signal: AbortSignal) => {
    adopted ??= adopt().catch(cannotKeep);
    await adopted;
    try {
      if (clock.now().getTime() >= failedAt + LEFT_ALONE_MS) await offer(signal);
    } finally {
      await keep().catch(cannotKeep);
    }
  };
  const offer = async (signal: AbortSignal) => {
    const refusals: string[] = [];
    for (let notice = waiting[0]; notice !== undefined; notice = waiting[refusals.length]) {
      try {
        await channel.tell(notice, signal);
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof LedgerholdError)) throw error;
        refusals.push(`${notice.node}: ${notice.alarm} ${notice.state}: ${error.message}`);
        const isStubborn = clock.now().getTime() - Date.parse(notice.at) >= STUBBORN_MS;
        if (error instanceof NotificationRefused || (isStubborn && refusals.length <= MOST_STUBBORN)) continue;
        break;
      }
      // The channel works, so it would refuse the earlier ones again.
      for (const refusal of refusals) warn(`${channel.name} refused a notice, which is not sent again: ${refusal}`);
      waiting.splice(0, refusals.length + 1);
      refusals.length = 0;
    }
    if (refusals.length === 0) return;
    failedAt = clock.now().getTime();
    warn(`${channel.name} did not accept a notice, which is sent again later: ${refusals.at(-1)}`);
  };
  return {
    put: (notice) => {
      if (waiting.push(notice) > OUTBOX_LIMIT) waiting.shift();
    },
    // One at a time: two would send the first notice twice.
    flush: (signal) => {
      last = last.catch(() => {}).then(() => send(signal));
      return last;
    },
  };
}

/** Text for a chat or a terminal. It may contain the answer of a server. */
const readable = (text: string): string => escapeInvisible(text.slice(0, 2000));

function errorOf(error: unknown): NonNullable<Notice['error']> {
  const { name, message } = error instanceof Error ? error : { name: 'Unexpected', message: String(error) };
  const remedy = error instanceof LedgerholdError ? { remedy: error.remedy } : {};
  return { name, message: readable(message), ...remedy };
}
