/** Without an assessment for this long, the last one no longer counts. CloudWatch waits as long for its watchdog. */
export const STALE_AFTER_SECONDS = 900;

/** What `/metrics` has, without the prefix. Each also has the label `network`. Names and labels are only ever added to. */
export const METRICS = {
  start_time_seconds: { help: 'When serve started.', labels: [] },
  assessment_timestamp_seconds: { help: 'When the checks last ended. Absent until they first have.', labels: [] },
  assessment_stale: { help: `1 if the checks have not ended for ${STALE_AFTER_SECONDS / 60} minutes.`, labels: [] },
  needs_attention: { help: '1 if a person must act. Absent until that is known.', labels: [] },
  state: { help: 'The network’s state, as in status: 1 for one of fail, unknown, warn and ok.', labels: ['state'] },
  node_state: {
    help: 'The node’s state, as in status: 1 for one of fail, unknown, warn and ok.',
    labels: ['node', 'state'],
  },
  alarm_raised: {
    help: '1 for each raised alarm. The subject is a node, a member or the network.',
    labels: ['alarm', 'subject', 'level'],
  },
  restorable: {
    help: 'Whether the node can be restored: 1 for one of the states yes, no and unknown.',
    labels: ['node', 'state'],
  },
  recovery_point_timestamp_seconds: { help: 'The time to which a restore would take the node back.', labels: ['node'] },
  evidence_timestamp_seconds: {
    help: 'When the backup was read, a restore passed or the key was confirmed: kind is read, restore or key. 0 if not.',
    labels: ['node', 'kind'],
  },
  max_loss_seconds: { help: 'The age of the recovery point above which RPO_EXCEEDED is raised.', labels: ['node'] },
  next_run_timestamp_seconds: { help: 'When the next backup is due.', labels: ['node'] },
  findings: { help: 'The problems that a check has found.', labels: ['check', 'subject', 'severity', 'level'] },
  checks_skipped: { help: 'The checks that could not run.', labels: ['check', 'subject'] },
  runs_total: { help: 'The runs of this process, finished or failed.', labels: ['node', 'result'] },
  last_run_duration_seconds: { help: 'How long the last finished run of this process took.', labels: ['node'] },
  notifications_unsent: { help: 'The notifications that a receiver has not accepted yet.', labels: ['receiver'] },
} as const satisfies Record<string, { help: string; labels: readonly string[] }>;

export type MetricName = keyof typeof METRICS;
export type MetricLabels<Name extends MetricName> = Record<(typeof METRICS)[Name]['labels'][number], string>;

export const toFullMetricName = (name: MetricName): string => `ledgerhold_${name}`;
