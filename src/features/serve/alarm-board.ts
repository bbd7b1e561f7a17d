import pLimit from 'p-limit';
import { ALARMS, type AlarmLevel, getRunbookPath, isServeAlarm, type ServeAlarm } from '../../core/alarms/alarms.ts';
import { defineError, getErrorMessage, LedgerholdError } from '../../core/errors.ts';
import type { Clock } from '../../core/ports.ts';
import { escapeInvisible } from '../../core/printable.ts';
import type { ValueStore } from '../../local/json-store.ts';

/** The event that raises or clears an alarm. */
export interface AlarmEvent {
  readonly what: string;
  readonly slot?: string;
  readonly error?: unknown;
}

/** A notification for people or their tools. Fields may be added, but never changed or removed. */
export interface Notification {
  readonly format: 'ledgerhold/notice/1';
  readonly network: string;
  readonly node: string;
  readonly alarm: ServeAlarm;
  readonly level: AlarmLevel;
  readonly state: 'raised' | 'cleared';
  readonly at: string;
  readonly means: string;
  readonly what: string;
  readonly slot?: string;
  readonly error?: { readonly name: string; readonly message: string; readonly remedy?: string };
  readonly runbook: string;
}

/** The receiver rejects this particular notification. It is dropped once the receiver accepts another one. */
export const NotificationRefused = defineError('NotificationRefused', 'external');

/** A way to send notifications, such as a webhook. */
export interface Channel {
  readonly name: string;
  /** Rejects with a `LedgerholdError` if sending failed; with `NotificationRefused` if others may still be accepted. */
  send(notification: Notification, signal: AbortSignal): Promise<void>;
  /** Stores unsent notifications for the next process. Without it they are lost when this process exits. */
  readonly unsent?: ValueStore<readonly Notification[]>;
}

/** The reason of each alarm that was notified and not yet cleared, by `node/alarm`. */
export type KnownAlarms = Readonly<Record<string, string>>;

export interface BoardPorts {
  readonly network: string;
  readonly clock: Clock;
  readonly channels: readonly Channel[];
  readonly warn: (line: string, brief?: string) => void;
  /** The alarms of earlier processes, and the file that keeps them for the next one. */
  readonly known?: { readonly before: KnownAlarms; readonly file: ValueStore<KnownAlarms> };
}

export interface RaisedAlarm {
  readonly alarm: ServeAlarm;
  readonly node: string;
  readonly reason: string;
}

export interface FoundAlarm extends RaisedAlarm {
  readonly what: string;
}

/** The alarms that failed work raises. Only a success of that work shows that they have ended. */
const WORK_ALARM =
  /\/(RUN_FAILED|ORDER_VIOLATED|CONSENSUS_STALLED|DISK_TOO_FULL|RETENTION_FAILED|SECOND_VAULT_BEHIND)$/;

/** The notifications that wait for a channel. */
export interface NotificationBacklog {
  readonly channel: string;
  readonly count: number;
  /** Why the last attempt failed. */
  readonly error: LedgerholdError | undefined;
}

/** Sends a notification when an alarm is raised, when its reason changes, and when it is cleared. */
export interface AlarmBoard {
  /** Raises an alarm. Sends no further notification while `reason` stays the same. */
  raise(alarm: ServeAlarm, node: string, reason: string, event: AlarmEvent, signal: AbortSignal): Promise<void>;
  /** Takes over an alarm that an earlier process raised: only its clearing is notified. */
  adopt(alarm: ServeAlarm, node: string, reason: string): void;
  /** Says that the work that raised an alarm has now succeeded. The next `sync` clears it, unless a check finds it too. */
  release(alarm: ServeAlarm, node: string): void;
  /** Raises the alarms that the checks have found, and clears all others that no failed work holds and `keeps` rejects. */
  sync(found: readonly FoundAlarm[], keeps: (alarm: RaisedAlarm) => boolean, signal: AbortSignal): Promise<void>;
  isRaised(alarm: string, node: string): boolean;
  listRaised(): RaisedAlarm[];
  /** One for each channel. */
  listBacklogs(): NotificationBacklog[];
  /** Sends queued notifications, except to a channel that failed less than a minute ago. */
  flush(signal: AbortSignal): Promise<void>;
}

export function createAlarmBoard({ network, clock, channels, warn, known }: BoardPorts): AlarmBoard {
  const raised = new Set<string>();
  const reasons = new Map(Object.entries(known?.before ?? {}));
  // Until this process has tried that work itself, it cannot know that an earlier process's alarm has ended.
  const inherited = new Set([...reasons.keys()].filter((key) => WORK_ALARM.test(key)));
  const outboxes = channels.map((channel) => createNotificationRetryQueue(channel, clock, warn));
  const flushAllChannelQueues = async (signal: AbortSignal) =>
    void (await Promise.all(outboxes.map((box) => box.flush(signal))));
  const serially = pLimit(1);
  let hasWarned = false;
  const persistRaisedAlarms = async () => {
    try {
      await serially(() => known?.file.write(reasons.size === 0 ? undefined : Object.fromEntries(reasons)));
    } catch (error) {
      // Warn only once: if the config's folder is read-only, every write fails.
      if (!hasWarned) warn(`the next start may send the same notifications again: ${getErrorMessage(error)}`);
      hasWarned = true;
    }
  };
  const announceAlarm = async (
    alarm: ServeAlarm,
    node: string,
    state: Notification['state'],
    event: AlarmEvent,
    signal: AbortSignal,
  ) => {
    const { what, slot, error } = event;
    const runbook = getRunbookPath(alarm);
    warn(`${node}: ${alarm} ${state}: ${what} (${runbook})`, `${node}: ${alarm} ${state} (${runbook})`);
    const notification: Notification = {
      format: 'ledgerhold/notice/1',
      network,
      node,
      alarm,
      level: ALARMS[alarm].level,
      state,
      at: clock.now().toISOString(),
      means: ALARMS[alarm].means,
      what: toSafeText(what),
      runbook,
      ...(slot !== undefined && { slot }),
      ...(error !== undefined && { error: toNotificationError(error) }),
    };
    for (const box of outboxes) box.put(notification);
    await persistRaisedAlarms();
    await flushAllChannelQueues(signal);
  };
  /** There is one second vault, so the first node's alarm stands for all while it lasts. */
  const isCovered = (alarm: ServeAlarm, key: string) =>
    alarm === 'SECOND_VAULT_BEHIND' && !reasons.has(key) && [...reasons.keys()].some((each) => each.endsWith(alarm));
  return {
    raise: async (alarm, node, reason, event, signal) => {
      const key = `${node}/${alarm}`;
      raised.add(key);
      if (reasons.get(key) === reason || isCovered(alarm, key)) return;
      reasons.set(key, reason);
      await announceAlarm(alarm, node, 'raised', event, signal);
    },
    adopt: (alarm, node, reason) => {
      const key = `${node}/${alarm}`;
      if (WORK_ALARM.test(key)) inherited.add(key);
      if (!reasons.has(key)) reasons.set(key, reason);
    },
    release: (alarm, node) => {
      for (const holds of [raised, inherited]) holds.delete(`${node}/${alarm}`);
    },
    sync: async (found, keeps, signal) => {
      for (const { alarm, node, reason, what } of found) {
        const key = `${node}/${alarm}`;
        const isHeld = reasons.has(key) && (raised.has(key) || inherited.has(key));
        if (isHeld || reasons.get(key) === reason || isCovered(alarm, key)) continue;
        reasons.set(key, reason);
        await announceAlarm(alarm, node, 'raised', { what }, signal);
      }
      for (const [key, reason] of new Map(reasons)) {
        const [node = '', alarm = ''] = key.split('/');
        const isFound = found.some((each) => each.node === node && each.alarm === alarm);
        if (!isServeAlarm(alarm) || isFound || raised.has(key) || inherited.has(key) || keeps({ alarm, node, reason }))
          continue;
        reasons.delete(key);
        await announceAlarm(alarm, node, 'cleared', { what: 'the problem has ended' }, signal);
      }
    },
    isRaised: (alarm, node) => reasons.has(`${node}/${alarm}`),
    listRaised: () =>
      [...reasons].flatMap(([key, reason]) => {
        const [node = '', alarm = ''] = key.split('/');
        return isServeAlarm(alarm) ? [{ alarm, node, reason }] : [];
      }),
    listBacklogs: () => outboxes.map((box) => box.getBacklog()),
    flush: flushAllChannelQueues,
  };
}

/** The most notifications that a channel's queue holds. The oldest are dropped first. */
const OUTBOX_LIMIT = 500;

/** How long a failed channel is skipped. Without this pause a hanging channel would delay the work of each node. */
const CHANNEL_BACKOFF_MS = 60_000;

/** A notification that still fails at this age may itself be the cause, so later ones are tried too. */
const STUCK_AFTER_MS = 15 * 60_000;
/** A notification that still fails at this age is dropped. One that is refused is dropped once it is stuck. */
const GIVE_UP_AFTER_MS = 24 * 3_600_000;
/** How many stuck notifications one flush may skip over: each attempt may take a minute. */
const MAX_STUCK_SKIPS = 3;

interface Outbox {
  put(notification: Notification): void;
  getBacklog(): NotificationBacklog;
  flush(signal: AbortSignal): Promise<void>;
}

/** Creates a queue that sends a channel's notifications in order, and keeps those that were not accepted. */
function createNotificationRetryQueue(channel: Channel, clock: Clock, warn: (line: string) => void): Outbox {
  const waiting: Notification[] = [];
  let last: Promise<void> = Promise.resolve();
  let adopted: Promise<void> | undefined;
  let savedCount = 0;
  let lastError: LedgerholdError | undefined;
  let failedAt = Number.NEGATIVE_INFINITY;
  const loadUnsentNotifications = async () => {
    const earlier = (await channel.unsent?.read()) ?? [];
    savedCount = earlier.length;
    // Releases before 0.5.0 stored no level.
    waiting.unshift(...earlier.map((each) => ({ ...each, level: ALARMS[each.alarm].level })));
  };
  const saveQueue = async () => {
    if (waiting.length === 0 && savedCount === 0) return;
    await channel.unsent?.write(waiting.length === 0 ? undefined : waiting);
    savedCount = waiting.length;
  };
  const warnQueueNotSaved = (error: unknown) =>
    warn(
      `notifications that ${channel.name} did not accept are lost when this process ends: ${getErrorMessage(error)}`,
    );
  const flushQueue = async (signal: AbortSignal) => {
    adopted ??= loadUnsentNotifications().catch(warnQueueNotSaved);
    await adopted;
    try {
      if (Math.abs(clock.now().getTime() - failedAt) >= CHANNEL_BACKOFF_MS) await sendQueued(signal);
    } finally {
      await saveQueue().catch(warnQueueNotSaved);
    }
  };
  const sendQueued = async (signal: AbortSignal) => {
    const refusals: string[] = [];
    const refused = new Set<Notification>();
    let remedy = '';
    for (let notification = waiting[0]; notification !== undefined; notification = waiting[refusals.length]) {
      try {
        await channel.send(notification, signal);
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof LedgerholdError)) throw error;
        refusals.push(`${notification.node}: ${notification.alarm} ${notification.state}: ${error.message}`);
        remedy = error.remedy;
        lastError = error;
        if (error instanceof NotificationRefused) refused.add(notification);
        const isStuck = Math.abs(clock.now().getTime() - Date.parse(notification.at)) >= STUCK_AFTER_MS;
        if (error instanceof NotificationRefused || (isStuck && refusals.length <= MAX_STUCK_SKIPS)) continue;
        break;
      }
      // The channel accepted this notification, so it works: drop the earlier ones that it refused, with a warning.
      for (const refusal of refusals)
        warn(`${channel.name} refused a notification, which is not sent again: ${refusal}`);
      waiting.splice(0, refusals.length + 1);
      refusals.length = 0;
    }
    if (refusals.length === 0) return;
    failedAt = clock.now().getTime();
    const isWorthRetrying = (each: Notification) =>
      Math.abs(failedAt - Date.parse(each.at)) < (refused.has(each) ? STUCK_AFTER_MS : GIVE_UP_AFTER_MS);
    for (const { node, alarm, state } of waiting.filter((each) => !isWorthRetrying(each)))
      warn(`${channel.name} kept failing, so this is not sent again: ${node}: ${alarm} ${state}. ${remedy}`);
    waiting.splice(0, waiting.length, ...waiting.filter(isWorthRetrying));
    if (waiting.length > 0)
      warn(`${channel.name} did not accept a notification, which is sent again later: ${refusals.at(-1)}. ${remedy}`);
  };
  return {
    getBacklog: () => ({ channel: channel.name, count: waiting.length, error: lastError }),
    put: (notification) => {
      if (waiting.push(notification) > OUTBOX_LIMIT) waiting.shift();
    },
    // Flushes run one at a time: two concurrent ones would both send the first notification.
    flush: (signal) => {
      last = last.catch(() => {}).then(() => flushQueue(signal));
      return last;
    },
  };
}

/** Shortens and escapes text for a chat or a terminal, because it may contain a server's response. */
const toSafeText = (text: string): string => escapeInvisible(text.slice(0, 2000));

function toNotificationError(error: unknown): NonNullable<Notification['error']> {
  const { name, message } = error instanceof Error ? error : { name: 'Unexpected', message: String(error) };
  const remedy = error instanceof LedgerholdError ? { remedy: error.remedy } : {};
  return { name, message: toSafeText(message), ...remedy };
}
