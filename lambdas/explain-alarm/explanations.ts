import type { AlarmName } from '#core/alarms/alarms.ts';
import {
  getBackupMachineName,
  getChainMachineName,
  getDeliveryDispatchMachineName,
  getDrillMachineName,
  getDrillTaskMachineName,
} from '#core/aws/deployed-names.ts';
import { RELEASE_RECEIVED } from '#core/sets/hold.ts';
import { HISTORY_GAP_FOUND, POLICY_WAITS } from '#core/sets/retention-state.ts';

/** Where an alarm's cause is found, and what its message says besides. */
export interface Explanation {
  /** What has happened. The cause follows it. */
  readonly effect: string;
  /** The cause, if no failure is on record. */
  readonly otherwise?: string;
  /** The remedy, if the failure has none. */
  readonly remedy: string;
  /** How long before the alarm its cause may have occurred. */
  readonly lookBackHours: number;
  /** For an alarm that ends by itself and returns: a cause that returns within this time is the same problem. */
  readonly returnsWithinHours?: number;
  /** The function that writes the metric sends its own messages, so only missing values need one. */
  readonly isOnlyForSilence?: true;
  /** The name of the workflow with the cause, if the alarm's metric is not about it. `parts` are from the alarm's name. */
  readonly getWorkflow?: (network: string, parts: readonly string[]) => string;
  /** The log event with the cause, if that is no failure. */
  readonly note?: string;
}

type Explanations = Readonly<Partial<Record<AlarmName, Explanation>>>;

const FUNCTION_STOPPED = 'The function has logged no error, so it has probably run out of time or memory.';
const NOT_STARTED = 'No execution has failed, so the schedule has probably started none.';
const CHECK_SCHEDULE =
  'Fix the error, or enable the schedule. `aws cloudformation detect-stack-drift` finds a changed role.';
const RETRIED_HOURLY = 'Fix the error. It is tried again every hour.';

const OF_MACHINE = {
  otherwise: 'The log of `serve` on that machine names it.',
  remedy: 'Run `ledgerhold status` there, with the machine’s role, and follow its remedy.',
  lookBackHours: 0,
};

const getDrillWorkflow = (network: string, parts: readonly string[]): string =>
  parts.includes('Fargate') ? getDrillTaskMachineName(network) : getDrillMachineName(network);

/** The alarm is named after a chain, after a further group of nodes, or after nothing. */
function getBackupWorkflow(network: string, [part = 'Group1']: readonly string[]): string {
  const [, group] = /^Group(\d+)$/.exec(part) ?? [];
  return group === undefined ? getChainMachineName(network, part) : getBackupMachineName(network, Number(group));
}

const IN_BOTH_ACCOUNTS: Explanations = {
  RETENTION_FAILED: {
    effect: 'Expired backups could not be removed.',
    otherwise: FUNCTION_STOPPED,
    remedy: RETRIED_HOURLY,
    lookBackHours: 0.5,
    returnsWithinHours: 3,
  },
  LOCKS_NOT_RENEWED: {
    effect: 'The locks of kept backups could not be extended.',
    otherwise: FUNCTION_STOPPED,
    remedy: RETRIED_HOURLY,
    lookBackHours: 3,
    returnsWithinHours: 6,
  },
};

/** The watchdog and the deliveries send the messages of all other alarms, when they measure them. */
export const IN_FIRST_ACCOUNT: Explanations = {
  ...IN_BOTH_ACCOUNTS,
  RETENTION_SILENT: {
    effect: 'Retention has not succeeded for two hours.',
    otherwise: NOT_STARTED,
    remedy: CHECK_SCHEDULE,
    lookBackHours: 3,
  },
  CONFIG_NOT_STORED: {
    effect: 'The deployed config could not be stored in the vault.',
    otherwise: FUNCTION_STOPPED,
    remedy: RETRIED_HOURLY,
    lookBackHours: 3,
    returnsWithinHours: 6,
  },
  REPORT_FAILED: {
    effect: 'The scheduled report could not be written.',
    otherwise: 'The function’s log has the error, unless it has run out of time or memory.',
    remedy: 'Run `ledgerhold report`, which writes a report or shows its error.',
    lookBackHours: 2,
    returnsWithinHours: 3,
  },
  SECOND_VAULT_BEHIND: {
    effect: 'The copy into the second vault has not succeeded for two hours.',
    otherwise: NOT_STARTED,
    remedy: CHECK_SCHEDULE,
    lookBackHours: 3,
  },
  SCHEDULE_UNDELIVERED: {
    effect: 'EventBridge has tried for an hour to start a backup, and has put the request in the dead-letter queue.',
    remedy:
      'Restore the permissions of the schedule’s role, or finish an interrupted deployment. Then take the missed backup, and purge the queue.',
    lookBackHours: 0,
  },
  REASON_UNTOLD: {
    effect: 'A backup has failed, and could not record why in the vault.',
    remedy: 'Check the vault’s bucket, its key and the roles’ permissions. After 15 minutes, take the backup again.',
    lookBackHours: 0.5,
    returnsWithinHours: 26,
    getWorkflow: getBackupWorkflow,
  },
  MEMBER_LAGS: {
    effect: 'No delivery has checked the members for three hours.',
    otherwise: NOT_STARTED,
    remedy: CHECK_SCHEDULE,
    lookBackHours: 4,
    isOnlyForSilence: true,
    getWorkflow: getDeliveryDispatchMachineName,
  },
  DRILL_OVERDUE: {
    effect: 'The restore test is more than a day late.',
    otherwise: 'No execution has failed, so none has started, or none could test a backup.',
    remedy: 'Run `ledgerhold status`, which says why a test could not run. Fix that, and run the restore test again.',
    lookBackHours: 26,
    getWorkflow: getDrillWorkflow,
  },
  DRILL_UNFINISHED: {
    effect: 'A restore test has ended without a record, and its databases may still cost money.',
    remedy: 'Fix the error, and run the restore test again, which first deletes these databases.',
    lookBackHours: 0.5,
    returnsWithinHours: 26,
  },
  MACHINE_SILENT: {
    effect: 'The machine that backs up this node has not reported for 15 minutes.',
    otherwise: 'It is down, `ledgerhold serve` does not run there, or it cannot reach AWS. Its log has any error.',
    remedy: 'Start the machine and `serve`. If it is lost, recover the node on another one.',
    lookBackHours: 0,
  },
  MACHINE_ALARM: { ...OF_MACHINE, effect: 'The node’s machine has raised an alarm that pages.' },
  MACHINE_WARNING: {
    ...OF_MACHINE,
    effect: 'The node’s machine has raised an alarm that needs a person within a day.',
  },
  REPLICA_FAILING: {
    effect: 'The node’s machine reports that its replica does not answer, or lacks the newest changes.',
    otherwise: 'The log of `serve` on that machine has the details.',
    remedy: 'Run `ledgerhold lightning status` there, and start the replica within minutes.',
    lookBackHours: 0,
  },
  WATCHDOG_SILENT: {
    effect: 'The watchdog has not checked the backups for 15 minutes, so do not trust the other alarms.',
    otherwise: 'It has logged no error, so its schedule is disabled, or its function is throttled or out of time.',
    remedy: 'Enable its schedule, check the function’s concurrency, or finish an interrupted deployment.',
    lookBackHours: 0.5,
    isOnlyForSilence: true,
  },
};

/** The account of the second vault has no watchdog, so this has all its alarms. */
export const IN_SECOND_ACCOUNT: Explanations = {
  ...IN_BOTH_ACCOUNTS,
  SECOND_VAULT_BEHIND: {
    effect: 'The hourly check of the copies has not passed for two hours.',
    otherwise: 'It has logged no error, so its schedule is disabled, or its function is throttled or out of time.',
    remedy: CHECK_SCHEDULE,
    lookBackHours: 3,
  },
  DRILL_FAILED: {
    effect: 'The restore test of a copy has failed.',
    remedy: 'Fix the error that the task has logged. The test is repeated every day until it passes.',
    lookBackHours: 26,
  },
  DRILL_OVERDUE: {
    effect: 'The restore tests of the copies have not all started for two days.',
    otherwise: NOT_STARTED,
    remedy: CHECK_SCHEDULE,
    lookBackHours: 50,
  },
  HOLD_RELEASED: {
    effect: 'A hold or pin was released, so the backup’s copy may expire in 30 days.',
    remedy:
      'If that is intended, do nothing. If it is a mistake, hold the backup again. If nobody made it, follow docs/attack.md.',
    lookBackHours: 2,
    returnsWithinHours: 26,
    note: RELEASE_RECEIVED,
  },
  POLICY_SHORTENED: {
    effect: 'A change of settings drops copies that were kept for the long term.',
    remedy:
      'If that is intended, do nothing. Otherwise, restore the settings and deploy this stack before they expire.',
    lookBackHours: 2,
    returnsWithinHours: 8 * 24,
    note: POLICY_WAITS,
  },
  HISTORY_GAP: {
    effect: 'The copies lack a part of a ledger’s history.',
    remedy: 'Check that the node prunes less than its backups cover, and that each backup is copied before it expires.',
    lookBackHours: 2,
    returnsWithinHours: 3,
    note: HISTORY_GAP_FOUND,
  },
};
