import pLimit from 'p-limit';
import { ALARMS, getRunbookPath, isServeAlarm, type ServeAlarm } from '#core/alarms/alarms.ts';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { escapeInvisible } from '#core/text/printable.ts';
import type { ValueStore } from '#local/state/json-store.ts';
import type { Notification } from '../notifications/channel.ts';
import { createDispatcher, type DispatcherPorts, type NotificationBacklog } from '../notifications/dispatcher.ts';

export { type Channel, type Notification, NotificationRefused } from '../notifications/channel.ts';

/** The event that raises or clears an alarm. */
export interface AlarmEvent {
  readonly what: string;
  readonly slot?: string;
  readonly error?: unknown;
}

/** The reason of each alarm that was notified and not yet cleared, by `node/alarm`. */
export type KnownAlarms = Readonly<Record<string, string>>;

export interface BoardPorts extends DispatcherPorts {
  readonly network: string;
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

/** Holds the open alarms. Their notifications are sent in the background, so a slow receiver delays no caller. */
export interface AlarmBoard {
  /** False if nothing but a dead man's switch can report an alarm. */
  readonly hasChannels: boolean;
  /** Raises an alarm. While `reason` stays the same, it is only repeated. */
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
  /** Sends the notifications that are due, and waits until each receiver has accepted them or failed. */
  flush(signal: AbortSignal): Promise<void>;
}

export function createAlarmBoard(ports: BoardPorts): AlarmBoard {
  const { network, clock, channels, warn, known } = ports;
  const raised = new Set<string>();
  const reasons = new Map(Object.entries(known?.before ?? {}));
  // Until this process has tried that work itself, it cannot know that an earlier process's alarm has ended.
  const inherited = new Set([...reasons.keys()].filter((key) => WORK_ALARM.test(key)));
  const dispatcher = createDispatcher(ports);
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
  const toNotification = (
    { alarm, node }: Omit<RaisedAlarm, 'reason'>,
    state: Notification['state'],
    { what, slot, error }: AlarmEvent,
  ): Notification => ({
    format: 'ledgerhold/notice/1',
    network,
    node,
    alarm,
    level: ALARMS[alarm].level,
    state,
    at: clock.now().toISOString(),
    means: ALARMS[alarm].means,
    what: toSafeText(what),
    runbook: getRunbookPath(alarm),
    ...(slot !== undefined && { slot }),
    ...(error !== undefined && { error: toNotificationError(error) }),
  });
  const announceAlarm = async (
    subject: Omit<RaisedAlarm, 'reason'>,
    state: Notification['state'],
    event: AlarmEvent,
  ) => {
    const title = `${subject.node}: ${subject.alarm} ${state}`;
    const runbook = getRunbookPath(subject.alarm);
    warn(`${title}: ${event.what} (${runbook})`, `${title} (${runbook})`);
    // In this order, a crash in between repeats a notification instead of losing it.
    await dispatcher.recordChange(toNotification(subject, state, event));
    await persistRaisedAlarms();
  };
  /** There is one second vault, so the first node's alarm stands for all while it lasts. */
  const isCovered = (alarm: ServeAlarm, key: string) =>
    alarm === 'SECOND_VAULT_BEHIND' && !reasons.has(key) && [...reasons.keys()].some((each) => each.endsWith(alarm));
  const openAlarm = async (subject: RaisedAlarm, event: AlarmEvent) => {
    const key = `${subject.node}/${subject.alarm}`;
    if (isCovered(subject.alarm, key)) return;
    if (reasons.get(key) === subject.reason)
      return dispatcher.recordUnchanged(toNotification(subject, 'raised', event));
    reasons.set(key, subject.reason);
    await announceAlarm(subject, 'raised', event);
  };
  return {
    hasChannels: channels.length > 0,
    raise: async (alarm, node, reason, event, signal) => {
      raised.add(`${node}/${alarm}`);
      await openAlarm({ alarm, node, reason }, event);
      void dispatcher.flush(signal);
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
        const heldReason = raised.has(key) || inherited.has(key) ? reasons.get(key) : undefined;
        await openAlarm({ alarm, node, reason: heldReason ?? reason }, { what });
      }
      // After a crash, the receivers may know an alarm that the board does not.
      for (const { node, alarm } of await dispatcher.listOpen()) {
        if (!reasons.has(`${node}/${alarm}`)) reasons.set(`${node}/${alarm}`, '');
      }
      for (const [key, reason] of new Map(reasons)) {
        const [node = '', alarm = ''] = key.split('/');
        const isFound = found.some((each) => each.node === node && each.alarm === alarm);
        if (!isServeAlarm(alarm) || isFound || raised.has(key) || inherited.has(key) || keeps({ alarm, node, reason }))
          continue;
        reasons.delete(key);
        // The nodes that this alarm has covered must not be left without one until the next pass.
        const covered = alarm === 'SECOND_VAULT_BEHIND' ? found.find((each) => each.alarm === alarm) : undefined;
        if (covered !== undefined && !reasons.has(`${covered.node}/${alarm}`))
          await openAlarm(covered, { what: covered.what });
        await announceAlarm({ alarm, node }, 'cleared', { what: 'the problem has ended' });
      }
      void dispatcher.flush(signal);
    },
    isRaised: (alarm, node) => reasons.has(`${node}/${alarm}`),
    listRaised: () =>
      [...reasons].flatMap(([key, reason]) => {
        const [node = '', alarm = ''] = key.split('/');
        return isServeAlarm(alarm) ? [{ alarm, node, reason }] : [];
      }),
    listBacklogs: dispatcher.listBacklogs,
    flush: dispatcher.flush,
  };
}

/** Shortens and escapes text for a chat or a terminal, because it may contain a server's response. */
const toSafeText = (text: string): string => escapeInvisible(text.slice(0, 2000));

function toNotificationError(error: unknown): NonNullable<Notification['error']> {
  const { name, message } = error instanceof Error ? error : { name: 'Unexpected', message: String(error) };
  const remedy = error instanceof LedgerholdError ? { remedy: error.remedy } : {};
  return { name, message: toSafeText(message), ...remedy };
}
