import * as z from 'zod';
import { Maintenance } from '../alarms/maintenance.ts';
import { VaultRole } from '../evidence/record.ts';
import { CounterpartyCounts } from '../sets/commitments.ts';

/** `unknown`: the check could not run, or could not decide. */
export const Severity = z.enum(['ok', 'warn', 'fail', 'unknown']);
export type Severity = z.infer<typeof Severity>;

/** Who is told. `page`: somebody is woken. `notify`: somebody should act within a working day. `show`: nobody. */
export const Level = z.enum(['page', 'notify', 'show']);
export type Level = z.infer<typeof Level>;

/** Something that a remedy asks for. `text` is its form for the reader's setup: a whole command line, or a setting's name. */
export const RemedyAction = z.discriminatedUnion('type', [
  /** `args` follow `ledgerhold`. One in capitals, such as `FILE`, is for the reader to fill in. */
  z.object({ type: z.literal('command'), args: z.array(z.string()), text: z.string() }),
  /** `key` is that of the config file, and `value` is YAML. */
  z.object({ type: z.literal('setting'), key: z.string(), value: z.string().optional(), text: z.string() }),
]);
export type RemedyAction = z.infer<typeof RemedyAction>;

/** What every problem says about itself in fields, so that no program needs to read its message. */
const problemFields = {
  /** The kind of problem, such as `BACKUP_DAMAGED`. For an error, it is the error's name. */
  problem: z.string(),
  /** The nodes that it concerns. Empty if it concerns a member, the vault or this machine. */
  nodes: z.array(z.string()).readonly(),
  /** Problems with the same value have one cause, such as a database server that is down. */
  cause: z.string().optional(),
};

/** What one check found about one subject. Commands, alarms, metrics and the console all report this type. */
export const HealthFinding = z.object({
  /** The check's id. */
  id: z.string(),
  /** The name of a node or a member, or of the network for everything else. */
  subject: z.string(),
  severity: Severity,
  /** That of its alarm. `show` if it has none, or while the alarm waits. */
  level: Level,
  message: z.string(),
  ...problemFields,
  /** `occurrence` if there is one, and otherwise `problem`. */
  code: z.string(),
  /** Identifies this instance of the problem. `serve` sends its alarm again if the value changes. */
  occurrence: z.string().optional(),
  remedy: z.string().optional(),
  /** The commands and settings in the remedy, in its order. Some may be alternatives: the remedy says when. */
  actions: z.array(RemedyAction).optional(),
  /** The alarm that the finding raises. */
  alarm: z.string().optional(),
  /** The alarm is raised only if the finding lasts beyond `until`. `for` completes "it waits for". */
  waits: z.object({ until: z.string(), for: z.string() }).optional(),
  /** The path of the runbook, from the package's root. */
  runbook: z.string().optional(),
  checkedAt: z.string(),
});
export type HealthFinding = z.infer<typeof HealthFinding>;

/** One thing that a node's answer rests on. `stale`: it was good, but long ago. */
export const Confirmation = z.object({
  state: z.enum(['good', 'stale', 'bad', 'never']),
  /** For people, such as `verified 38 min ago` or `restore never tested`. */
  text: z.string(),
  at: z.string().optional(),
  /** The id of the backup that was used. */
  backup: z.string().optional(),
  /** This kind of backup does not allow it. No command changes that, so it is said, but is no warning. */
  isImpossible: z.literal(true).optional(),
  /** Only for the second copy: nothing copies some of the backup's data. */
  lacksData: z.literal(true).optional(),
});
export type Confirmation = z.infer<typeof Confirmation>;

/** How well the read-back covers a node's backups in one vault. For a chain, the counts are of blocks. */
export const ReadFigures = z.object({
  vault: VaultRole,
  /** For people, such as `oldest read 4 days ago; 0 % of backups expire unread`. */
  text: z.string(),
  /** The read-back is turned off, so there are no figures. */
  isOff: z.literal(true).optional(),
  /** The age of the oldest among the kept backups' last reads. Absent if none was read. */
  oldestReadSeconds: z.number().optional(),
  /** Of the backups that expired in the last 35 days, from 0 to 1. Absent if none did. */
  expiredUnreadShare: z.number().optional(),
  /** Kept backups that can be read, but never were. */
  unread: z.int().optional(),
  overdue: z.int().optional(),
  /** These two are not read, and are never overdue. */
  snapshots: z.int().optional(),
  cold: z.int().optional(),
});
export type ReadFigures = z.infer<typeof ReadFigures>;

/** Whether a node can be restored now, and how much would be lost. */
export const Recovery = z.object({
  node: z.string(),
  restorable: z.enum(['yes', 'no', 'unknown']),
  /** The id of the backup that a restore would take. */
  backup: z.string().optional(),
  /** The age of that backup's oldest capture. Absent if it is not known, as for a date in the future. */
  lossSeconds: z.number().optional(),
  /** A replica on another machine has each change. The loss is then that of the backup's other files. */
  isReplicated: z.literal(true).optional(),
  /** Something else copies the node's database, so `lossSeconds` is only the age of the backup's other files. */
  isLossUnknown: z.literal(true).optional(),
  /** For a week after a participant's recovery: how its counterparties have answered its ACS commitments. */
  counterparties: CounterpartyCounts.optional(),
  /** The loss above which a person is needed. Absent for a node without a schedule. */
  maxLossSeconds: z.number().optional(),
  /** Why the node cannot be restored, or why not from its newest backup. */
  reason: z.string().optional(),
  /** Absent unless a scheduler is seen at work. */
  nextRunAt: z.string().optional(),
  /** The last heartbeat of `serve` on this machine, or the newest due time at which a run has started. */
  schedulerSeenAt: z.string().optional(),
  /** When every byte of that backup came back from the vault; for a chain, its least recently read file. */
  read: Confirmation.optional(),
  /** The newest restore of the node. It may be of an older backup. */
  restoreTested: Confirmation.optional(),
  /** When an operator's key opened a backup with that one's recipients. Absent if no age key is needed. */
  keyConfirmed: Confirmation.optional(),
  /** When that backup's copy in the second vault was read, or what has no such copy. */
  copied: Confirmation.optional(),
  /** The last weekly dry run of the node's recovery, with the checks that it could not make. Absent before the first. */
  dryRun: Confirmation.extend({ notChecked: z.array(z.string()).readonly() }).optional(),
  /** For each vault, when the kept backups were last read. Absent until the read-back has run. */
  readBack: z.array(ReadFigures).readonly().optional(),
  /** Only in `status`: the earliest Object Lock of that backup's files, as the store reports it. Empty if one has none. */
  lock: z.object({ mode: z.enum(['governance', 'compliance']).optional(), until: z.string().optional() }).optional(),
});
export type Recovery = z.infer<typeof Recovery>;

/** A check that did not run, or that left something out. */
export const NotChecked = z.object({
  id: z.string(),
  title: z.string(),
  /** Absent if the caller did not try the check, which is then not a problem. */
  subject: z.string().optional(),
  reason: z.string(),
  /** For a check that was not tried, this is `NEEDS_` and what the caller lacked, such as `NEEDS_CONFIG`. */
  ...problemFields,
  remedy: z.string().optional(),
  /** A read has failed, although its server is there. The check may have missed a problem, so the state is `unknown`. */
  hasFailed: z.boolean().optional(),
});
export type NotChecked = z.infer<typeof NotChecked>;

/** The verdict on a node or a network. With `fail` and `unknown`, a person must act. */
export const State = z.enum(['fail', 'unknown', 'warn', 'ok']);
export type State = z.infer<typeof State>;

export const NodeVerdict = z.object({
  node: z.string(),
  state: State,
  /** Why the state is not `ok`, worst first. Each is the `problem` of a finding, or follows from the node's `recovery`. */
  reasons: z.array(z.string()).readonly(),
  /** The state is `ok`, and rests on complete evidence. Some kinds of backup cannot be read back or tested. */
  isConfirmed: z.boolean(),
});
export type NodeVerdict = z.infer<typeof NodeVerdict>;

/** The result of all checks at one time. */
export const Assessment = z.object({
  checkedAt: z.string(),
  /** Whether a person must act. */
  needsAttention: z.boolean(),
  /** The worst state of the nodes, and of the problems that concern no node. */
  state: State,
  /** Worst first. */
  nodes: z.array(NodeVerdict).readonly(),
  recovery: z.array(Recovery),
  /** The announced maintenance that is under way, for each node. Absent if there is none. */
  maintenance: z.array(Maintenance).optional(),
  /** When the daily audit of each vault last completed. Absent before the first. */
  audits: z.array(z.object({ vault: z.enum(['first', 'second']), completedAt: z.string() })).optional(),
  /** The nodes that get no new backups, but whose kept ones are watched. Absent if there is none. */
  retired: z.array(z.string()).optional(),
  /** The problems, worst first. */
  findings: z.array(HealthFinding),
  /** The checks that did not run, and what each lacked. */
  notChecked: z.array(NotChecked),
});
export type Assessment = z.infer<typeof Assessment>;
