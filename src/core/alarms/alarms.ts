import type { Dimension, GaugeName } from './gauges.ts';

/** The rule of a CloudWatch alarm. Each value of its metric belongs to one network, node, component or workflow. */
export interface AwsRule {
  readonly metric: AlarmMetric;
  /** The scope of the alarm: one alarm is created per resource of this kind. */
  readonly each:
    | Exclude<Dimension, 'member'>
    | 'chain'
    | 'workflow'
    | 'retention'
    | 'history'
    | 'config'
    | 'locks'
    | 'reports'
    | 'second vault'
    | 'members'
    | 'replicated node'
    | 'machine'
    | 'replica'
    | DrillScope;
  readonly breaches: 'above' | 'below';
  /** A fixed number, `rpo` (`RPO_FACTOR` times the node's backup interval), or `drills` (the interval of drills). */
  readonly threshold: number | 'rpo' | 'drills';
  readonly periodSeconds: number;
  /** Number of periods in a row that must breach. */
  readonly periods: number;
  readonly missing: 'breaching' | 'notBreaching' | 'ignore';
  /** The alarm that reports missing values, if this one does not. Missing watchdog metrics must never go unnoticed. */
  readonly absenceReportedBy?: 'WATCHDOG_SILENT' | 'MEMBER_LAGS' | 'DRILL_OVERDUE' | 'MACHINE_SILENT' | undefined;
}

/** `drilled node`: a node with drills on AWS. `drills`: the drill state machine. */
type DrillScope = 'drilled node' | 'drills';

export type AlarmMetric =
  | { readonly namespace: 'Ledgerhold'; readonly name: GaugeName; readonly statistic: 'Maximum' | 'Minimum' }
  /** The sum of these metrics. `of`: the resource that they belong to. */
  | { readonly namespace: 'AWS/States'; readonly names: readonly string[]; readonly of: 'StateMachineArn' }
  | { readonly namespace: 'AWS/Lambda'; readonly names: readonly ['Errors']; readonly of: 'FunctionName' }
  | {
      readonly namespace: 'AWS/SQS';
      readonly names: readonly ['ApproximateNumberOfMessagesVisible'];
      readonly of: 'QueueName';
    };

/** `page`: data is in danger, or the loss limit is exceeded. `notify`: somebody should act within a working day. */
export type AlarmLevel = 'page' | 'notify';

export interface Alarm {
  readonly level: AlarmLevel;
  /** One-line description, used in the notification. */
  readonly means: string;
  /** Whether the alarm also applies to self-hosted `serve`. */
  readonly serve: boolean;
  readonly aws?: AwsRule;
}

/** A set older than this multiple of `every` exceeds the RPO. This gives the next run half a period to finish. */
export const RPO_FACTOR = 1.5;

/** The loss above which a person is needed. At least a minute, because a run and its checks take seconds themselves. */
export const getMaxLossSeconds = (everySeconds: number): number => Math.max(60, everySeconds * RPO_FACTOR);

/** The watchdog runs every 5 minutes. */
const WATCH_SECONDS = 300;

/**
 * Alarm settings that treat missing data as a breach, but only after three periods in a row: the watchdog's start times
 * drift, so one period may have two data points and the next none.
 */
const absenceBreaches = { periodSeconds: WATCH_SECONDS, periods: 3, missing: 'breaching' } as const;

/** A workflow that starts every hour has not succeeded for two hours. */
const hourlySuccessMissing = {
  metric: { namespace: 'AWS/States', names: ['ExecutionsSucceeded'], of: 'StateMachineArn' },
  breaches: 'below',
  threshold: 1,
  periodSeconds: 3600,
  periods: 2,
  missing: 'breaching',
} as const;

const aboveZero = { breaches: 'above', threshold: 0 } as const;

/** For what the watchdog measures. An outage then raises one alarm, and not several for each node. */
const measured = { ...absenceBreaches, ...aboveZero, missing: 'ignore', absenceReportedBy: 'WATCHDOG_SILENT' } as const;

/** Rule for metrics of the newest set. */
const newestSetRule = { ...measured, each: 'node', periods: 1 } as const;

/** Rule for what the machine that backs up a node reports. */
const machineRule = { ...newestSetRule, each: 'machine', absenceReportedBy: 'MACHINE_SILENT' } as const;

/** Rule for metrics that deliveries emit hourly and after each seal. Only MEMBER_LAGS reports missing values. */
const memberRule = {
  ...aboveZero,
  each: 'members',
  periodSeconds: 3600,
  periods: 1,
  missing: 'ignore',
  absenceReportedBy: 'MEMBER_LAGS',
} as const;

/** Rule for AWS event counters, where a missing value means that no event occurred. */
const eventCountRule = { ...aboveZero, periodSeconds: WATCH_SECONDS, periods: 1, missing: 'notBreaching' } as const;

const createGaugeMetric = (name: GaugeName, statistic: 'Maximum' | 'Minimum' = 'Maximum') =>
  ({ namespace: 'Ledgerhold', name, statistic }) as const;

const lambdaErrors = { namespace: 'AWS/Lambda', names: ['Errors'], of: 'FunctionName' } as const;

const failedExecutions = {
  namespace: 'AWS/States',
  // `ExecutionThrottled` is left out: it counts throttled state transitions and retries, after which the execution
  // continues (AWS guide "Monitoring Step Functions Using CloudWatch").
  names: ['ExecutionsFailed', 'ExecutionsAborted', 'ExecutionsTimedOut'],
  of: 'StateMachineArn',
} as const;

/** All alarms, self-hosted and on AWS. Each has a runbook. */
export const ALARMS = {
  RUN_FAILED: {
    level: 'notify',
    means: 'a run failed; the older the newest backup, the more urgent this is',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('FailedRuns') },
  },
  ORDER_VIOLATED: {
    level: 'page',
    means: 'the components were not backed up in the order that the ledger needs; such a backup must not be restored',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('OrderViolations') },
  },
  SET_UNPROVEN: {
    level: 'notify',
    means:
      'a backup was stored, but its positions could not be read: its order is unknown, or the database probe keeps failing',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('Unproven') },
  },
  IDENTITIES_MISSING: {
    level: 'notify',
    means: 'no backup has the node’s current identities, or the key and current files of a chain’s own node',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('IdentitiesMissing') },
  },
  SET_DAMAGED: {
    level: 'page',
    means: 'a part of a backup is missing, incomplete or changed',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('Damages') },
  },
  RPO_EXCEEDED: {
    level: 'page',
    means: 'the newest restorable backup is older than the loss limit of its node, or its age is unknown',
    serve: true,
    aws: { ...measured, metric: createGaugeMetric('RpoAge'), each: 'component', threshold: 'rpo' },
  },
  REPLICATION_UNSAFE: {
    level: 'notify',
    means: 'a database does not replicate as it must; if its standby takes over, the network can fork',
    serve: true,
    aws: { ...measured, metric: createGaugeMetric('ReplicationFaults'), each: 'replicated node' },
  },
  REPLICA_FAILING: {
    level: 'page',
    means:
      'the replica of a Lightning node does not answer, lacks its newest changes, or could not be restored: the loss of the ' +
      'node’s machine could close its channels',
    serve: true,
    aws: { ...machineRule, metric: createGaugeMetric('ReplicaFaults'), each: 'replica' },
  },
  MACHINE_ALARM: {
    level: 'page',
    means: 'the machine that backs up a node has raised an alarm that pages, such as for a fork; its log names it',
    serve: false,
    aws: { ...machineRule, metric: createGaugeMetric('MachinePages') },
  },
  MACHINE_WARNING: {
    level: 'notify',
    means: 'the machine that backs up a node has raised an alarm that notifies; its log names it',
    serve: false,
    aws: { ...machineRule, metric: createGaugeMetric('MachineNotices') },
  },
  MACHINE_SILENT: {
    level: 'page',
    means: 'the machine that backs up a node has not reported for 15 minutes: it takes no backup, and checks nothing',
    serve: false,
    aws: {
      ...absenceBreaches,
      metric: createGaugeMetric('MachineChecks'),
      each: 'machine',
      breaches: 'below',
      threshold: 1,
    },
  },
  DISK_TOO_FULL: {
    level: 'notify',
    means: 'the vault’s disk has no room for the next three backups; if one does not fit, it is not started',
    serve: true,
  },
  RETENTION_FAILED: {
    level: 'notify',
    means: 'old backups could not be removed; the vault grows until they are',
    serve: true,
    aws: { ...eventCountRule, metric: lambdaErrors, each: 'network' },
  },
  RETENTION_SILENT: {
    level: 'notify',
    means: 'retention has not succeeded for two hours; the vault grows until it does',
    serve: false,
    aws: {
      // Fires only if the workflow does not succeed. It succeeds even if one node fails; RETENTION_FAILED reports that.
      ...hourlySuccessMissing,
      each: 'retention',
    },
  },
  HISTORY_GAP: {
    level: 'notify',
    means: 'a node with `retention.history` has pruned transactions that no good backup has',
    serve: true,
    aws: { ...eventCountRule, metric: createGaugeMetric('HistoryGaps'), each: 'history', periodSeconds: 3600 },
  },
  POLICY_SHORTENED: {
    level: 'notify',
    means: 'a change of settings drops backups; they expire after a day, or after a week if kept for the long term',
    serve: true,
    aws: { ...eventCountRule, metric: createGaugeMetric('PolicyWaits'), each: 'network', periodSeconds: 3600 },
  },
  READ_BACK_OVERDUE: {
    level: 'notify',
    means:
      'a backup cannot be read, a kept one has not been read back for 35 days, or retention has waited a week for a read',
    serve: true,
    aws: { ...eventCountRule, metric: createGaugeMetric('ReadBackWaits'), each: 'network', periodSeconds: 3600 },
  },
  // The second account's stack creates this alarm from the log of its retention.
  HOLD_RELEASED: {
    level: 'notify',
    means: 'a backup’s hold or pin was released, and its copy in the second account may expire in 30 days',
    serve: false,
  },
  LOCKS_NOT_RENEWED: {
    level: 'notify',
    means: 'the locks of kept backups could not be extended; once they end, these backups can be deleted',
    serve: true,
    aws: {
      ...eventCountRule,
      metric: lambdaErrors,
      // It is tried every hour, and half of each lock's period is left.
      periodSeconds: 3600,
      periods: 2,
      each: 'locks',
    },
  },
  SNAPSHOTS_NOT_RETAINED: {
    level: 'notify',
    means: 'volume snapshots could not be set to `Retain`, so deleting their namespace would delete these backups',
    serve: true,
  },
  CONFIG_NOT_STORED: {
    level: 'notify',
    means: 'the deployed config could not be stored in the vault',
    serve: false,
    aws: {
      ...eventCountRule,
      metric: lambdaErrors,
      // It is tried every hour, and one failure harms nothing.
      periodSeconds: 3600,
      periods: 2,
      each: 'config',
    },
  },
  REPORT_FAILED: {
    level: 'notify',
    means: 'the scheduled report could not be written; backups continue',
    serve: false,
    aws: {
      ...eventCountRule,
      metric: lambdaErrors,
      // Lambda tries three times. With 15 minutes for each attempt and pauses of 1 and 2, the last ends after 48.
      threshold: 2,
      periodSeconds: 3600,
      each: 'reports',
    },
  },
  SECOND_VAULT_BEHIND: {
    level: 'notify',
    means: 'the second vault lacks files of the first one',
    serve: true,
    aws: {
      // The hourly copy workflow fails while a node's newest complete copy is too old. A run may end in the next hour.
      ...hourlySuccessMissing,
      each: 'second vault',
    },
  },
  SILENT: {
    level: 'page',
    means: 'no ping came: the service that gets the pings raises this when `serve` has stopped or another alarm pages',
    serve: true,
  },
  SCHEDULE_SILENT: {
    level: 'notify',
    means: 'a run was due more than 15 minutes ago, and has not started',
    serve: false,
    aws: { ...measured, metric: createGaugeMetric('ScheduleSilence'), each: 'node', threshold: 900 },
  },
  SCHEDULE_UNDELIVERED: {
    level: 'notify',
    means: 'EventBridge could not start a run; the request is in the dead-letter queue',
    serve: false,
    aws: {
      metric: { namespace: 'AWS/SQS', names: ['ApproximateNumberOfMessagesVisible'], of: 'QueueName' },
      ...eventCountRule,
      each: 'network',
    },
  },
  REASON_UNTOLD: {
    level: 'notify',
    means: 'a run failed, and the step that records the reason in the vault failed too',
    serve: false,
    aws: { ...eventCountRule, metric: lambdaErrors, each: 'workflow' },
  },
  CONSENSUS_STALLED: {
    level: 'page',
    means: 'a node of a chain stands still or differs, so no new block is agreed on and none is exported',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('ConsensusStalls'), each: 'chain' },
  },
  CHAIN_HALTED: {
    level: 'notify',
    means: 'a chain that also makes empty blocks has made none: it has halted, or the configured nodes are cut off',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('ChainHalts'), each: 'chain' },
  },
  ARCHIVE_STALLED: {
    level: 'notify',
    means:
      'a log file of PostgreSQL has waited 15 minutes for `archive_command`; a point-in-time recovery ends before it',
    serve: true,
  },
  COUNTERPARTY_DISAGREES: {
    level: 'notify',
    means:
      'for two hours, a participant and a counterparty have disagreed on their shared contracts: one of them has forked',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('Disagreements'), each: 'network' },
  },
  BLOCKS_REPLACED: {
    level: 'page',
    means:
      'a chain has two final branches, or has replaced final blocks that were backed up; confirmed transactions may be gone',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('Replacements'), each: 'chain' },
  },
  MEMBER_SUSPENDED: {
    level: 'notify',
    means:
      'a member’s store refuses us, or is not the registered one; nothing is delivered until a person corrects this',
    serve: true,
    aws: { ...memberRule, metric: createGaugeMetric('MembersSuspended') },
  },
  // A raised alarm notifies nobody again, and a stack has no room for one alarm for each of 10,000 members.
  MEMBER_JUST_SUSPENDED: {
    level: 'notify',
    means: 'a member was suspended in the last minutes, whether or not others are suspended already',
    serve: false,
    aws: { ...eventCountRule, metric: createGaugeMetric('NewSuspensions'), each: 'members' },
  },
  MEMBER_LAGS: {
    level: 'notify',
    means:
      'a member lacks files that were stored more than six hours ago, or on AWS no delivery has run for three hours',
    serve: true,
    aws: {
      ...memberRule,
      metric: createGaugeMetric('MembersLagging'),
      // One period of three hours, not three of one hour. So the first delivery that finds a lag raises the alarm, and
      // so do three hours without any value. The alarm ends three hours after the last value above 0.
      periodSeconds: 3 * 3600,
      missing: 'breaching',
      absenceReportedBy: undefined,
    },
  },
  BACKFILL_STALLED: {
    level: 'notify',
    means:
      'a member still lacks older files and has got none for two hours, or its invitation has been open for a week',
    serve: true,
    aws: { ...memberRule, metric: createGaugeMetric('BackfillsStalled') },
  },
  IDENTITY_UNREADABLE: {
    level: 'notify',
    means: 'a secret with the node’s identities cannot be used, or does not match the newest backup',
    serve: false,
    aws: { ...measured, metric: createGaugeMetric('IdentityFaults'), each: 'node' },
  },
  KEY_ENDANGERED: {
    level: 'page',
    means: 'a key that backups need is disabled or scheduled for deletion; without it every copy is lost',
    serve: true,
    aws: { ...measured, metric: createGaugeMetric('KeysEndangered'), each: 'network' },
  },
  KEY_UNCONFIRMED: {
    level: 'notify',
    means:
      'no key has opened a backup since the recipients changed, the key that was tried does not open it, or the key has no known copy',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('KeysUnconfirmed'), each: 'network' },
  },
  DRILL_FAILED: {
    level: 'page',
    means: 'a restore test of a node has failed, and none has passed since: newer backups may have the same fault',
    serve: true,
    aws: {
      metric: createGaugeMetric('DrillFailed'),
      each: 'drilled node',
      ...aboveZero,
      periodSeconds: WATCH_SECONDS,
      periods: 1,
      missing: 'ignore',
      absenceReportedBy: 'DRILL_OVERDUE',
    },
  },
  DRILL_OVERDUE: {
    level: 'notify',
    means: 'the last restore test of a node is more than a day late, or there is none',
    serve: true,
    aws: {
      metric: createGaugeMetric('DrillAge'),
      each: 'drilled node',
      breaches: 'above',
      threshold: 'drills',
      periodSeconds: 3600,
      periods: 24,
      missing: 'breaching',
    },
  },
  OLDER_TEST_FAILED: {
    level: 'notify',
    means: 'the restore test of an older backup has failed or could not finish; newer backups may not be affected',
    serve: true,
    // Only the nodes whose oldest backup is tested on a schedule have this alarm.
    aws: { ...eventCountRule, metric: createGaugeMetric('OlderTestFailed'), each: 'drilled node', periodSeconds: 3600 },
  },
  // On AWS, the weekly dry run sends its own message.
  DRY_RUN_FAILED: {
    level: 'notify',
    means: 'the weekly dry run has found that a recovery of the node would be refused',
    serve: true,
  },
  DRILL_UNFINISHED: {
    level: 'notify',
    means:
      'a restore test on AWS was stopped or could not be recorded; the databases that it restored cost money until the next day',
    serve: false,
    aws: {
      metric: failedExecutions,
      ...eventCountRule,
      each: 'drills',
    },
  },
  SNAPSHOT_QUOTA: {
    level: 'notify',
    means:
      'more than 70 % of the account’s quota of manual snapshots is used, or `snapshotQuota` overstates it; at 100 % no run succeeds',
    serve: false,
    aws: { ...measured, metric: createGaugeMetric('SnapshotQuotaUsed'), each: 'network', threshold: 70 },
  },
  CLOCK_WRONG: {
    level: 'page',
    means: 'the newest backup is dated in the future, so its age is not known: a clock is or was wrong',
    serve: true,
  },
  NODE_WENT_BACK: {
    level: 'page',
    means:
      'a node’s position has fallen, or its database was emptied or replaced, and no restore is recorded: the node has lost data that an older backup has',
    serve: true,
    aws: { ...newestSetRule, metric: createGaugeMetric('Rollbacks') },
  },
  VAULT_BEHIND: {
    level: 'page',
    means: 'a vault has lost backups: it was emptied or overwritten, or has gone back to an older state',
    serve: true,
  },
  CHECK_FAILED: {
    level: 'page',
    means: 'a check without an alarm of its own has failed; `ledgerhold status` names it',
    serve: true,
    // Three periods, because it also counts the checks that a service did not answer.
    aws: { ...newestSetRule, metric: createGaugeMetric('FailedChecks'), each: 'network', periods: 3 },
  },
  WATCHDOG_SILENT: {
    level: 'page',
    means:
      'the watchdog has not run, or could not read the vault, for 15 minutes: do not trust the other alarms until this one ends',
    serve: false,
    aws: {
      ...absenceBreaches,
      metric: createGaugeMetric('NodesWatched', 'Minimum'),
      each: 'network',
      breaches: 'below',
      threshold: 1,
    },
  },
} as const satisfies Readonly<Record<string, Alarm>>;

export type AlarmName = keyof typeof ALARMS;

type AlarmsWith<Property extends keyof Alarm, Value> = {
  [Name in AlarmName]: (typeof ALARMS)[Name] extends Readonly<Record<Property, Value>> ? Name : never;
}[AlarmName];

export type ServeAlarm = AlarmsWith<'serve', true>;
/** The alarms that CloudWatch raises. */
export type AwsAlarm = AlarmsWith<'aws', AwsRule>;

/** In the order of `ALARMS`. */
export const awsAlarms = (Object.keys(ALARMS) as AlarmName[]).filter((name): name is AwsAlarm => 'aws' in ALARMS[name]);

export const getCloudWatchAlarmRule = (name: AwsAlarm): AwsRule & { readonly pages: boolean } => ({
  ...ALARMS[name].aws,
  pages: ALARMS[name].level === 'page',
});

/** Path of the alarm's runbook, relative to the package root. */
export const getRunbookPath = (alarm: AlarmName): string =>
  `docs/runbooks/${alarm.toLowerCase().replaceAll('_', '-')}.md`;

/** Counts a node's CloudWatch alarms, which count toward CloudFormation's limit of 500 resources per stack. */
export function countNodeAlarms({ components }: { readonly components: readonly string[] }): number {
  const countAlarms = (dimension: AwsRule['each']) =>
    awsAlarms.filter((name) => getCloudWatchAlarmRule(name).each === dimension).length;
  return countAlarms('component') * components.length + countAlarms('node');
}

export const isServeAlarm = (name: string): name is ServeAlarm =>
  Object.hasOwn(ALARMS, name) && ALARMS[name as AlarmName].serve;
