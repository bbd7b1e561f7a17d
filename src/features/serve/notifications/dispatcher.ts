import pLimit from 'p-limit';
import * as z from 'zod';
import { isServeAlarm } from '#core/alarms/alarms.ts';
import { getErrorMessage, LedgerholdError, readOrElse } from '#core/errors.ts';
import type { Clock } from '#core/ports.ts';
import type { ValueStore } from '#local/state/json-store.ts';
import { type Channel, type Notification, NotificationFailed, NotificationRefused } from './channel.ts';

/** How long a process waits before it sends a failed notification again. */
const RETRY_MS = 60_000;
/** One failure may be caused by the notification. After a second, the receiver counts as down until the next pass. */
const MAX_FAILURES_PER_PASS = 2;
/** When a notification about a cleared alarm is given up, unless it is a page. */
const GIVE_UP_MS = 7 * 86_400_000;

const StoredNotification = z.custom<Notification>((value) => isServeAlarm(String(Object(value).alarm)));

const TrackedAlarm = z.object({
  /** Absent if another process raised the alarm and left no record. */
  raised: StoredNotification.optional(),
  cleared: StoredNotification.optional(),
  /** By receiver: the last state that it accepted, when in epoch milliseconds, and at which address. */
  accepted: z.record(
    z.string(),
    z.object({ state: z.enum(['raised', 'cleared']), at: z.number(), address: z.string().optional() }),
  ),
  /** By receiver: the failed attempts since then. */
  failures: z.record(z.string(), z.number()),
  /** The recipients that a channel has deferred. For this alarm, each is a receiver of its own from then on. */
  deferred: z.array(z.string()).optional(),
});
type TrackedAlarm = z.infer<typeof TrackedAlarm>;

/** By `node/alarm`: the open alarms, and the cleared ones that a receiver has yet to learn of. */
const TrackedAlarms = z.record(z.string(), TrackedAlarm);
export type TrackedAlarms = z.infer<typeof TrackedAlarms>;

export interface DispatcherPorts {
  readonly clock: Clock;
  readonly channels: readonly Channel[];
  readonly warn: (line: string) => void;
  /** Keeps what each receiver has accepted for the next process. */
  readonly tracked?: ValueStore<TrackedAlarms>;
}

/** The notifications that wait for a channel. */
export interface NotificationBacklog {
  readonly channel: string;
  readonly count: number;
  /** Why the last attempt failed. */
  readonly error: LedgerholdError | undefined;
}

/** Sends each receiver the difference between the alarms' state and the state that it has accepted. */
export interface Dispatcher {
  /** Records that an alarm was raised, has a new reason, or was cleared. */
  recordChange(notification: Notification): Promise<void>;
  /** Records the current text of an alarm that is still open. */
  recordUnchanged(notification: Notification): Promise<void>;
  listOpen(): Promise<Notification[]>;
  listBacklogs(): NotificationBacklog[];
  /** Sends what is due, to all receivers at once. Never rejects. */
  flush(signal: AbortSignal): Promise<void>;
}

const getKey = ({ node, alarm }: Notification): string => `${node}/${alarm}`;

/** A channel, or one deferred recipient of it. */
type Route = Channel & { readonly only?: string };

const getReceiver = ({ key, name, only }: Route): string => `${key ?? name}${only === undefined ? '' : ` ${only}`}`;
const listRoutes = (channel: Channel): Route[] => [
  channel,
  ...[...new Set(channel.recipients)].map((only) => ({ ...channel, only })),
];

/** Whom a route tells about an alarm. Undefined if its channel has no recipients. */
const listRecipients = ({ recipients, only }: Route, { deferred = [] }: TrackedAlarm): string[] | undefined =>
  recipients?.filter((each) => (deferred.includes(each) ? each === only : only === undefined));

export function createDispatcher(ports: DispatcherPorts): Dispatcher {
  const { clock, channels, warn, tracked } = ports;
  const routes = channels.flatMap(listRoutes);
  const alarms = new Map<string, TrackedAlarm>();
  const addresses = new Map<string, string | undefined>();
  const serially = pLimit(1);
  let isStateLost = false;
  let hasWarned = false;

  const warnOnce = (error: unknown) => {
    if (!hasWarned) warn(`unsent notifications may be lost when this process ends: ${getErrorMessage(error)}`);
    hasWarned = true;
  };
  const trackAsAccepted = (state: Notification['state']): TrackedAlarm => {
    const receipts = channels.map((channel) => [getReceiver(channel), { state, at: clock.now().getTime() }]);
    return { accepted: Object.fromEntries(receipts), failures: {} };
  };
  const write = () => {
    for (const [key, alarm] of alarms) {
      for (const [receiver, last] of Object.entries(alarm.accepted)) last.address ??= addresses.get(receiver);
      if (alarm.cleared && routes.every((route) => listDue(alarm, route, 0).length === 0)) alarms.delete(key);
    }
    return serially(() => tracked?.write(alarms.size === 0 ? undefined : Object.fromEntries(alarms)));
  };
  const save = () => write().catch(warnOnce);
  const forgetEarlierAddress = async (channel: Channel) => {
    const receiver = getReceiver(channel);
    const address = await readOrElse(
      async () => channel.readAddress?.(),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- sending reports a secret that cannot be read
      () => undefined,
    );
    if (address === undefined) return;
    addresses.set(receiver, address);
    for (const { raised, cleared, accepted } of alarms.values())
      if (raised && !cleared && (accepted[receiver]?.address ?? address) !== address) delete accepted[receiver];
  };
  const load = async () => {
    try {
      const stored = TrackedAlarms.parse((await tracked?.read()) ?? {});
      for (const [key, alarm] of Object.entries(stored)) alarms.set(key, alarm);
    } catch (error) {
      isStateLost = true;
      warn(`the record of sent notifications is unreadable, so open alarms are sent again: ${getErrorMessage(error)}`);
    }
    for (const channel of channels) await forgetEarlierAddress(channel);
    // Records of earlier releases have no address yet.
    if (alarms.size > 0 && addresses.size > 0) await save();
  };
  const loaded = load();
  const senders = channels.map((channel) =>
    listRoutes(channel).map((route) => createSender(route, alarms, save, ports)),
  );

  const recordChange = async (notification: Notification) => {
    await loaded;
    const key = getKey(notification);
    if (notification.state === 'raised') alarms.set(key, { raised: notification, accepted: {}, failures: {} });
    else alarms.set(key, Object.assign(alarms.get(key) ?? trackAsAccepted('raised'), { cleared: notification }));
    await save();
  };
  return {
    recordChange,
    recordUnchanged: async (notification) => {
      await loaded;
      const alarm = alarms.get(getKey(notification));
      if (alarm === undefined && !isStateLost) {
        // Another machine has sent it.
        alarms.set(getKey(notification), { ...trackAsAccepted('raised'), raised: notification });
        return save();
      }
      if (alarm?.raised === undefined || alarm.cleared) return recordChange(notification);
      alarm.raised = { ...alarm.raised, what: notification.what };
    },
    listOpen: async () => {
      await loaded;
      return [...alarms.values()].flatMap(({ raised, cleared }) => (raised && !cleared ? raised : []));
    },
    listBacklogs: () => senders.map((ofChannel) => ofChannel.map((sender) => sender.getBacklog()).reduce(addBacklogs)),
    flush: async (signal) => {
      await loaded;
      await Promise.all(senders.flat().map((sender) => sender.flush(signal)));
    },
  };
}

const addBacklogs = (sum: NotificationBacklog, next: NotificationBacklog): NotificationBacklog =>
  next.count === 0 ? sum : { ...sum, count: sum.count + next.count, error: next.error ?? sum.error };

/** What a receiver has yet to learn about an alarm, in order. */
function listDue(alarm: TrackedAlarm, channel: Route, now: number): Notification[] {
  if (listRecipients(channel, alarm)?.length === 0) return [];
  const { raised, cleared, accepted } = alarm;
  const last = accepted[getReceiver(channel)];
  if (last === undefined) return [raised, cleared].filter((each) => each !== undefined);
  if (cleared) return last.state === 'cleared' ? [] : [cleared];
  const isRepeatDue = Math.abs(now - last.at) >= (channel.repeatSeconds ?? Infinity) * 1000;
  return raised && isRepeatDue ? [{ ...raised, repeat: true }] : [];
}

/** Sends to one receiver, one notification at a time. */
function createSender(
  channel: Route,
  alarms: ReadonlyMap<string, TrackedAlarm>,
  save: () => Promise<void>,
  { clock, warn }: DispatcherPorts,
) {
  const receiver = getReceiver(channel);
  const now = () => clock.now().getTime();
  const failedAt = new WeakMap<TrackedAlarm, number>();
  const serially = pLimit(1);
  let lastPass = Promise.resolve();
  let lastError: LedgerholdError | undefined;

  /** A notification that keeps failing goes last, so that it blocks no other. Among equals, pages go first. */
  const findNext = (skipped: ReadonlySet<TrackedAlarm>) => {
    const rank = ({ failures, raised }: TrackedAlarm) =>
      2 * (failures[receiver] ?? 0) - Number(raised?.level === 'page');
    return [...alarms.values()]
      .filter((alarm) => !skipped.has(alarm) && Math.abs(now() - (failedAt.get(alarm) ?? -Infinity)) >= RETRY_MS)
      .sort((a, b) => rank(a) - rank(b))
      .flatMap((alarm) => listDue(alarm, channel, now()).map((notification) => ({ alarm, notification })))[0];
  };
  const recordFailure = (alarm: TrackedAlarm, notification: Notification, error: unknown) => {
    const { node, state, level } = notification;
    const isKnown = error instanceof LedgerholdError;
    lastError = isKnown ? error : new NotificationFailed(getErrorMessage(error), 'Run `ledgerhold notify test`.');
    alarm.failures[receiver] = (alarm.failures[receiver] ?? 0) + 1;
    failedAt.set(alarm, now());
    const isPage = state === 'raised' && level === 'page';
    const givesUp = alarm.cleared !== undefined && !isPage && now() - Date.parse(alarm.cleared.at) >= GIVE_UP_MS;
    if (givesUp) alarm.accepted[receiver] = { state, at: now() };
    const outcome = givesUp ? 'not sent again' : 'sent again later';
    const cause = `${node}: ${notification.alarm} ${state}: ${lastError.message}. ${lastError.remedy}`;
    warn(`${channel.name} did not accept a notification, which is ${outcome}: ${cause}`);
  };
  /** The recipient keeps the state that it had before this notification. */
  const recordDeferral = (alarm: TrackedAlarm, recipient: string) => {
    alarm.deferred = [...(alarm.deferred ?? []), recipient];
    const last = alarm.accepted[receiver];
    if (last !== undefined) alarm.accepted[getReceiver({ ...channel, only: recipient })] = { ...last };
  };
  const sendDue = async (signal: AbortSignal) => {
    const skipped = new Set<TrackedAlarm>();
    for (let failures = 0; failures < MAX_FAILURES_PER_PASS && !signal.aborted;) {
      const next = findNext(skipped);
      if (next === undefined) return;
      const { alarm, notification } = next;
      try {
        const to = listRecipients(channel, alarm);
        await channel.send(notification, signal, to && { to, onDeferred: (each) => recordDeferral(alarm, each) });
        alarm.accepted[receiver] = { state: notification.state, at: now() };
        delete alarm.failures[receiver];
      } catch (error) {
        if (signal.aborted) return;
        recordFailure(alarm, notification, error);
        skipped.add(alarm);
        if (!(error instanceof NotificationRefused)) failures += 1;
      }
      await save();
    }
  };
  return {
    getBacklog: (): NotificationBacklog => {
      const due = [...alarms.values()].flatMap((alarm) => listDue(alarm, channel, now()));
      return { channel: channel.name, count: due.length, error: lastError };
    },
    flush: (signal: AbortSignal): Promise<void> => {
      // A pass that has not started yet will send this caller's notifications too.
      if (serially.pendingCount === 0) lastPass = serially(() => sendDue(signal));
      return lastPass;
    },
  };
}
