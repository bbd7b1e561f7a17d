import type { AlarmLevel, ServeAlarm } from '#core/alarms/alarms.ts';
import { defineError } from '#core/errors.ts';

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
  /** The receiver has accepted this alarm before, and it is still open. */
  readonly repeat?: true;
}

/** A notification was not accepted. It is sent again later. */
export const NotificationFailed = defineError('NotificationFailed', 'external');

/** The receiver has answered, but rejects this notification. It may accept others. */
export const NotificationRefused = defineError('NotificationRefused', 'external');

/** For a receiver with several recipients: whom to send to, and how to report those who must be tried again. */
export interface Delivery {
  readonly to: readonly string[];
  readonly onDeferred: (recipient: string) => void;
}

/** A way to send notifications, such as a webhook. */
export interface Channel {
  readonly name: string;
  /** Its key under `notify`, which identifies it from one process to the next. Default: the name. */
  readonly key?: string;
  /** Identifies where it sends to. A new address gets the open alarms again. */
  readAddress?(): Promise<string>;
  /** How often an open alarm is sent again. Default: never. */
  readonly repeatSeconds?: number;
  /** Rejects with a `LedgerholdError` if sending failed; with `NotificationRefused` if others may still be accepted. */
  send(notification: Notification, signal: AbortSignal, delivery?: Delivery): Promise<void>;
  /** Present if it can accept a notification for some recipients, and defer others. */
  readonly recipients?: readonly string[];
}
