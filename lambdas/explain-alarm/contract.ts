import * as z from 'zod';
import { defineStep } from '#core/step.ts';

/** The log groups that have the cause of an alarm, by the alarm's name in `ALARMS`. */
export const AlarmLogs = z.record(z.string(), z.array(z.string()));
export type AlarmLogs = z.infer<typeof AlarmLogs>;

/** The deployment whose alarms the function explains. */
export const AlarmSite = z.strictObject({
  network: z.string(),
  /** The segments after the network in the names of a second vault's alarms. Empty in the first account. */
  part: z.array(z.string()),
  /** The stack with the config. A second vault's account has none. */
  stack: z.string().optional(),
  logs: AlarmLogs,
  /** The function's own log, which says what it has reported. */
  ownLog: z.string(),
});
export type AlarmSite = z.infer<typeof AlarmSite>;

const Metric = z.object({ dimensions: z.record(z.string(), z.string()).optional() });

/** Sends the node, the cause and the remedy of a raised alarm, unless the function that measures it does so. */
export const explainAlarm = defineStep({
  name: 'explain-alarm',
  env: ['MESSAGE_TOPIC', 'ALARM_SITE'],
  /** https://docs.aws.amazon.com/AmazonCloudWatch/latest/monitoring/cloudwatch-and-eventbridge.html */
  input: z.object({
    time: z.iso.datetime(),
    detail: z.object({
      alarmName: z.string(),
      state: z.object({ reason: z.string().optional(), reasonData: z.string().optional() }),
      configuration: z.object({
        metrics: z.array(z.object({ metricStat: z.object({ metric: Metric }).optional() })).optional(),
      }),
    }),
  }),
  output: z.strictObject({ sent: z.int() }),
  errors: [],
});
