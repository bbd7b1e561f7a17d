/** CloudWatch's namespace for our own metrics. */
export const NAMESPACE = 'Ledgerhold';

/** Where a machine publishes its node's metrics. IAM can limit a role to a namespace, but not to a dimension. */
export const getMachineNamespace = (network: string, node: string): string => `${NAMESPACE}/${network}/${node}`;

/** Everything that the watchdog and the delivery measure. A failed measurement has no value, which raises an alarm. */
export const GAUGES = {
  /**
   * Time since the component's capture in the newest verified set began: newer data is in no set. For a chain:
   * since its newest run, or since the first block that this run left out. If its
   * `timesADay` was changed in the vault, the age is scaled to the configured value, which its alarm uses. 0 while the
   * chain is switched off, and a year if there is no backup. Above the alarm's threshold exactly when the checks
   * page, and without a value while they wait.
   */
  RpoAge: { unit: 'Seconds', of: ['network', 'node', 'component'] },
  /** Time since the newest slot was due; 0 once a run has claimed it. */
  ScheduleSilence: { unit: 'Seconds', of: ['network', 'node'] },
  /** Time since the slot of the running scheduled run was due; 0 if none runs or its lease has expired. */
  RunningFor: { unit: 'Seconds', of: ['network', 'node'] },
  /** 1 from a failed run until a run succeeds. No value while its alarm waits. */
  FailedRuns: { unit: 'Count', of: ['network', 'node'] },
  /** Rollbacks and replaced databases that no restore explains, and that nobody has accepted. */
  Rollbacks: { unit: 'Count', of: ['network', 'node'] },
  /** Capture order violations in the newest set, or in the newest attempt if it was refused because of them. */
  OrderViolations: { unit: 'Count', of: ['network', 'node'] },
  /** Findings in the newest set that can be neither verified nor refuted. */
  Unproven: { unit: 'Count', of: ['network', 'node'] },
  /** 1 if the newest set has no identities, and the config does not say that they are kept elsewhere. */
  IdentitiesMissing: { unit: 'Count', of: ['network', 'node'] },
  /** Missing or changed parts of the newest set: documents, signatures, files, snapshots. */
  Damages: { unit: 'Count', of: ['network', 'node'] },
  /** 1 if the newest chain run failed because the nodes do not agree on a new block. */
  ConsensusStalls: { unit: 'Count', of: ['network', 'node'] },
  /** 1 if the newest chain run found no new block, although the genesis asks for empty ones. */
  ChainHalts: { unit: 'Count', of: ['network', 'node'] },
  /** Participants whose newest backup records a lasting mismatch of ACS commitments. */
  Disagreements: { unit: 'Count', of: ['network'] },
  /** 1 for a day after a chain run found that final blocks were replaced. */
  Replacements: { unit: 'Count', of: ['network', 'node'] },
  /** Secrets of the node's identities that cannot be used, or do not match the newest set. */
  IdentityFaults: { unit: 'Count', of: ['network', 'node'] },
  /** Time since the newest recorded drill ended. Without one: since a take-over, for its first day. */
  DrillAge: { unit: 'Seconds', of: ['network', 'node'] },
  /** 1 if the newest recorded drill has failed. */
  DrillFailed: { unit: 'Count', of: ['network', 'node'] },
  /** 1 while the test of an older backup has not passed. Otherwise it has no value. */
  OlderTestFailed: { unit: 'Count', of: ['network', 'node'] },
  /** Databases in RDS that do not replicate as the config declares. Only for nodes that declare it. */
  ReplicationFaults: { unit: 'Count', of: ['network', 'node'] },
  /** Keys that backups need and that are disabled or scheduled for deletion. */
  KeysEndangered: { unit: 'Count', of: ['network'] },
  /** Nodes whose newest backup no key of an operator has opened since its recipients changed. */
  KeysUnconfirmed: { unit: 'Count', of: ['network'] },
  /** Gaps in ledgers' histories that retention has just found. Without one, it has no value. */
  HistoryGaps: { unit: 'Count', of: ['network'] },
  /** Shortened policies whose week has not ended, and overdue reads. Without one, they have no value. */
  PolicyWaits: { unit: 'Count', of: ['network'] },
  ReadBackWaits: { unit: 'Count', of: ['network'] },
  /** Used share of the account's quota of manual snapshots, for instances or clusters, whichever is larger. */
  SnapshotQuotaUsed: { unit: 'Percent', of: ['network'] },
  /** Findings whose alarm CloudWatch does not have for each node, such as CLOCK_WRONG. */
  FailedChecks: { unit: 'Count', of: ['network'] },
  /** Nodes whose sets the watchdog could read; 1 if it had none to read. */
  NodesWatched: { unit: 'Count', of: ['network'] },
  /** 1 for each run over the nodes of a stack other than the first. `node` is the first of them. */
  WatchdogRuns: { unit: 'Count', of: ['network', 'node'] },
  /**
   * 1 for each round of checks by the machine that backs a node up, or by the watchdog while that machine is not
   * expected to run. In the node's own namespace, as are the next three.
   */
  MachineChecks: { unit: 'Count', of: ['network', 'node'] },
  /** 1 while that machine finds that the node's replica could not replace it. */
  ReplicaFaults: { unit: 'Count', of: ['network', 'node'] },
  /** The alarms that only that machine can raise, by their level. */
  MachinePages: { unit: 'Count', of: ['network', 'node'] },
  MachineNotices: { unit: 'Count', of: ['network', 'node'] },
  /** Counts of members whose store denies access, that miss older files, or whose backfill makes no progress. */
  MembersSuspended: { unit: 'Count', of: ['network'] },
  MembersLagging: { unit: 'Count', of: ['network'] },
  BackfillsStalled: { unit: 'Count', of: ['network'] },
  /** 1 when a delivery, a check or a read-back suspends a member. Otherwise it has no value. */
  NewSuspensions: { unit: 'Count', of: ['network'] },
  /** How far a member's deliveries lag. Emitted only for the members furthest behind, and by more than an hour. */
  MemberLag: { unit: 'Seconds', of: ['network', 'member'] },
  MemberLagBlocks: { unit: 'Count', of: ['network', 'member'] },
  MemberFiles: { unit: 'Count', of: ['network', 'member'] },
  MemberBytes: { unit: 'Bytes', of: ['network', 'member'] },
  /** Percentage delivered of the blocks of all chains that the member subscribes to. */
  MemberProgress: { unit: 'Percent', of: ['network', 'member'] },
  NodesUnreadable: { unit: 'Count', of: ['network'] },
} as const satisfies Readonly<Record<string, Gauge>>;

interface Gauge {
  readonly unit: 'Seconds' | 'Count' | 'Percent' | 'Bytes';
  readonly of: readonly Dimension[];
}

export type Dimension = 'network' | 'node' | 'component' | 'member';
export type GaugeName = keyof typeof GAUGES;

/** The dimensions of a gauge's value. */
export type GaugeDimensions<Name extends GaugeName> = Readonly<Record<(typeof GAUGES)[Name]['of'][number], string>>;
