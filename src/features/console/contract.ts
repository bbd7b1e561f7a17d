import * as z from 'zod';
import { BlockRef, EndEvidence } from '#core/chain/chain.ts';
import { Backlog, Replaced } from '#core/chain/observations.ts';
import { ChainSettings } from '#core/chain/settings.ts';
import { Assessment, Confirmation } from '#core/checks/findings.ts';
import { LedgerHistoryJson } from '#core/history/json.ts';
import { DestinationRequest, StatusView } from '#core/members/api.ts';
import { Member, MemberId } from '#core/members/members.ts';
import { Standing } from '#core/members/standing.ts';
import { MAX_SEQ, NodeName } from '#core/names.ts';
import { Report } from '#core/reports/report.ts';
import { StepOutcome } from '#core/restore/run-record.ts';
import { ListedStep } from '#core/restore/steps.ts';
import { DrillRecord } from '#core/sets/drill.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { Reading } from '#core/sets/positions.ts';
import { DeliveryTotals } from '#core/verify/delivery-totals.ts';
import type { Json } from '../shared/json.ts';

// Everything that passes between the console's server and its page. The page is type-checked against this file with
// the browser's types, so it imports only from src/core.

export const Problem = z.object({ name: z.string(), message: z.string(), remedy: z.string() });

/** The result of a member's `verify`. A member has no vault to record it in. */
const Verification = z.object({ at: z.string(), status: z.enum(['proven', 'violated', 'unknown']) });

/** Null if the console has no trusted key. */
const Signature = z.enum(['good', 'wrong', 'missing', 'untrusted']).nullable();

const Capture = z.object({
  component: z.string(),
  /** Null if the capture has not started, or its receipt cannot be read. */
  startedAt: z.string().nullable(),
  endedAt: z.string().nullable(),
  source: z.string().nullable(),
  bytes: z.number().nullable(),
  encodings: z.array(z.string()),
  reading: Reading.nullable(),
});

const Run = z.object({
  slot: z.string(),
  since: z.string(),
  captures: z.array(Capture),
  /** For a chain, once the validators have agreed on the last block. */
  blocks: z.object({ first: z.int(), last: z.int(), exported: z.int() }).nullable(),
});

const NodeActivity = z.object({
  name: z.string(),
  isChain: z.boolean(),
  /** Whether the config has the node, so that it can be backed up from here. */
  isConfigured: z.boolean(),
  /** The number of the newest backup, or 0. */
  newest: z.int(),
  run: Run.nullable(),
  /** The last of the recent runs that failed, even if a later one has succeeded. */
  lastFailure: z.object({ at: z.string(), message: z.string() }).nullable(),
});

const FailedRun = Run.extend({
  failedAt: z.string(),
  /** Whether no later run has succeeded. */
  isUnresolved: z.boolean(),
  error: Problem.partial({ remedy: true }),
  /** The ARN of its execution, if it ran on AWS. */
  execution: z.string().nullable(),
});

const Person = z.object({ name: z.string(), role: z.enum(['viewer', 'operator']) });

const Field = z.string().min(1).max(1000).exactOptional();
const Reason = z.string().regex(/^[^\p{Cc}]{1,300}$/u, 'write up to 300 characters in one line');
const BackupId = z.string().regex(/^[a-z0-9-]{1,24}\/\d{1,8}$/);

export const Action = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('backup'), node: NodeName }),
  z.strictObject({ kind: z.literal('verify'), backup: BackupId.optional() }),
  z.strictObject({ kind: z.literal('restore-test'), node: NodeName }),
  z.strictObject({ kind: z.literal('schedule'), node: NodeName, ...ChainSettings.partial().shape }),
  z.strictObject({ kind: z.literal('deliver'), member: MemberId.optional() }),
  // Without `endpoint`: nobody may make the server send its credentials to an address of their choice.
  z.strictObject({
    kind: z.literal('add-member'),
    member: MemberId,
    folder: Field,
    bucket: DestinationRequest.shape.bucket.exactOptional(),
    region: DestinationRequest.shape.region.exactOptional(),
    account: Field,
    kmsKey: DestinationRequest.shape.kmsKey.unwrap().exactOptional(),
  }),
  z.strictObject({ kind: z.literal('check'), member: MemberId }),
  z.strictObject({ kind: z.literal('suspend'), member: MemberId, reason: Reason.optional() }),
  // A pause may be the member's own choice, so it ends only if the operator has confirmed that.
  z.strictObject({ kind: z.literal('resume'), member: MemberId, endsPause: z.boolean().optional() }),
  z.strictObject({ kind: z.literal('deliver-again'), member: MemberId }),
  z.strictObject({ kind: z.literal('remove-member'), member: MemberId }),
  z.strictObject({ kind: z.literal('register-copy'), destination: DestinationRequest }),
  z.strictObject({ kind: z.literal('check-copy') }),
  z.strictObject({ kind: z.literal('pause-copy') }),
  z.strictObject({ kind: z.literal('resume-copy') }),
  z.strictObject({ kind: z.literal('verify-copy') }),
  z.strictObject({ kind: z.literal('leave') }),
  z.strictObject({ kind: z.literal('cancel'), job: z.uuid() }),
]);
export type Action = z.infer<typeof Action>;

const Outcome = z.object({
  severity: z.enum(['ok', 'warn', 'fail']),
  message: z.string(),
  details: z.array(z.string()),
});

/** An action that was started. */
export const Job = z.object({
  /** Unique also across restarts of the console. */
  id: z.string(),
  action: Action,
  title: z.string(),
  /** The person who started it, in a shared console. */
  by: z.string().nullable(),
  /** The last line of progress. */
  progress: z.string().nullable(),
  isCancellable: z.boolean().optional(),
  /** Null while the action runs. */
  outcome: Outcome.nullable(),
});

/** What every view shows around its content. The page polls it. */
export const ConsoleState = z.object({
  now: z.string(),
  /** When to poll again. The server has nothing newer before that. */
  pollMs: z.int(),
  /** Changes when every view must be read again: after an action, on request, and when the vault has changed. */
  version: z.string(),
  /** Who is signed in to a shared console. */
  person: Person.nullable(),
  network: z.string().nullable(),
  /** The URL of the vault, or of the members' API. A folder below the working directory is relative. */
  location: z.string(),
  /** Set if this is a member's console. */
  member: z.string().nullable(),
  /** The fingerprints of the trusted keys. */
  keys: z.array(z.string()),
  /** Why the vault's content cannot be relied on. */
  fault: Problem.extend({ kind: z.enum(['empty', 'damaged', 'newer', 'unreachable']) }).nullable(),
  nodes: z.array(NodeActivity),
  /** The kinds of action that are allowed. */
  actions: z.array(z.string()),
  jobs: z.array(Job),
});

const RestoreTest = z.object({
  ...DrillRecord.pick({ set: true, endedAt: true, outcome: true, rtoMilliseconds: true, steps: true }).shape,
  number: z.int(),
  signature: Signature,
});

const Overview = z.object({
  assessment: Assessment,
  isPartial: z.boolean(),
  /** By node: the seconds between its runs, or null if they are off. Absent if the schedule is not known. */
  schedules: z.record(z.string(), z.number().nullable()),
  command: z.string(),
});

/** A day in UTC. A run that a later attempt has finished is not among the `failures`. */
const Day = z.object({ day: z.string(), backups: z.int(), failures: z.int() });

/** The last 30 days, oldest first. */
const Days = z.array(z.object({ node: z.string(), days: z.array(Day) }));

const BackupSummary = z.object({
  id: z.string(),
  seq: z.int(),
  ...Manifest.pick({ slot: true, reason: true, sealedAt: true }).shape,
  verdict: z.enum(['proven', 'unknown', 'violated']),
  bytes: z.number(),
  /** Why retention has removed the backup's files. Null if it is kept. */
  expiredBecause: z.array(z.string()).nullable(),
  expiredAt: z.string().nullable(),
  lacksIdentities: z.boolean(),
  signature: Signature,
  read: Confirmation,
});

const Backups = z.object({
  /** Newest first. */
  backups: z.array(z.union([BackupSummary, z.object({ id: z.string(), seq: z.int(), problem: Problem })])),
  /** `from` of the adjacent pages. */
  newer: z.int().nullable(),
  older: z.int().nullable(),
  command: z.string(),
});

const Trend = z.object({
  /** An even sample, by ascending number. A value that the vault does not have is null. */
  points: z.array(
    z.object({
      seq: z.int(),
      at: z.string(),
      bytes: z.number().nullable(),
      seconds: z.number().nullable(),
      /** Against today's interval. `tight`: `status` warns of such a duration. */
      fit: z.enum(['fits', 'tight', 'too-long']).nullable(),
      /** The interval when the backup was taken. */
      everySeconds: z.number().nullable(),
    }),
  ),
  /** How many backups the sample stands for. */
  backups: z.int(),
  /** Those of the sample that are left out. */
  unreadable: z.int(),
  /** Today's interval. */
  everySeconds: z.number().nullable(),
});

const Retention = z.object({
  /** What the next run of retention would do with each backup, and why. Without a policy, only with those on hold. */
  /** `codes` has the `KeepReason.code` of each of the `reasons`. */
  decisions: z.record(
    z.string(),
    z.object({ seq: z.int(), keep: z.boolean(), reasons: z.array(z.string()), codes: z.array(z.string()) }),
  ),
  /** Why retention cannot decide. */
  refused: z.string().nullable(),
});

const Backup = z.object({
  ...BackupSummary.shape,
  ...Manifest.pick({ protocol: true, signer: true, facts: true }).shape,
  manifest: z.string(),
  /** The moment that it holds. A restore from it may lack any later change. */
  recoveryPoint: z.string(),
  /** Null unless the store says that the backup is locked. */
  lock: z.object({ mode: z.string(), until: z.string() }).nullable(),
  captures: z.array(Capture),
  positions: Manifest.shape.verdict,
  commands: z.object({ show: z.string(), verify: z.string(), restore: z.string() }),
});

const Chain = z.object({
  /** Null without the chain's config, unless the vault has a schedule. */
  schedule: z.object({ ...ChainSettings.shape, at: z.string().nullable(), by: z.string().nullable() }).nullable(),
  head: BlockRef.nullable(),
  sealedAt: z.string().nullable(),
  backlog: Backlog.nullable(),
  replaced: z.array(Replaced.extend({ at: z.string(), set: z.string() })),
  evidence: EndEvidence.nullable(),
  /** The files of the newest backups, newest first. */
  files: z.array(
    z.object({
      name: z.string(),
      seq: z.int(),
      exportedAt: z.string(),
      first: z.int(),
      last: z.int(),
      transactions: z.int(),
      bytes: z.number(),
      sha256: z.string(),
      /** False if a reorganisation has replaced the file. */
      isCanonical: z.boolean(),
    }),
  ),
  /** `backups` for a longer list. Null if there is none. */
  more: z.int().nullable(),
  /** Null without blocks. */
  read: Confirmation.nullable(),
  commands: z.object({ schedule: z.string(), history: z.string(), backup: z.string(), verify: z.string() }),
});

const Lag = StatusView.shape.behind;

const Members = z.object({
  members: z.array(
    z.object({
      ...Member.pick({
        member: true,
        at: true,
        by: true,
        state: true,
        destination: true,
        check: true,
        fault: true,
        retry: true,
      }).shape,
      isTarget: z.boolean(),
      isDisabled: z.boolean(),
      /** What it subscribes to, as the object of "receives". */
      receives: z.string(),
      standing: Standing,
      /** The command of its next step. */
      nextCommand: z.string().nullable(),
      totals: DeliveryTotals,
      lastReceiptAt: z.string().nullable(),
      behind: Lag,
      progress: z.number().nullable(),
      estimateSeconds: z.number().nullable(),
      receiptsCommand: z.string(),
    }),
  ),
  /** The config's members that can be added. `inviteCommand`: for one that has only an AWS account there. */
  candidates: z.array(
    z.object({ member: z.string(), hasLeft: z.boolean(), receives: z.string(), inviteCommand: z.string().nullable() }),
  ),
  unreadable: z.array(z.object({ member: z.string(), problem: Problem })),
  warnings: z.array(z.string()),
  command: z.string(),
});

const OpenRecovery = z.object({
  nodes: z.array(z.string()),
  by: z.string(),
  startedAt: z.string(),
  /** The time of its newest record. */
  updatedAt: z.string(),
  /** `stalled`: it is recorded as running, but has recorded nothing for too long. */
  state: z.enum(['running', 'waiting', 'stalled']),
  /** Whether a trusted key has signed that record. */
  isVerified: z.boolean(),
  steps: z.array(z.object({ id: z.string(), title: z.string(), outcome: StepOutcome.nullable(), isOpen: z.boolean() })),
  /** Whether only a person can tell that the open step is done. */
  needsConfirmation: z.boolean(),
  command: z.string(),
});

const Recovery = z.object({
  open: OpenRecovery.nullable(),
  /** Newest first. */
  tests: z.array(RestoreTest),
  /** The keys of test and recovery records that cannot be read. */
  unreadable: z.array(z.string()),
  restores: z.array(z.object({ at: z.string(), isUndone: z.boolean(), text: z.string() })),
  steps: z.array(z.object({ text: z.string(), command: z.string() })),
  testCommand: z.string(),
  /** Whether the action `restore-test` works for the node. */
  isTestable: z.boolean(),
});

/** Without the directions, which quote the config's commands. */
const RecoverySteps = z.object({
  summary: z.array(z.string()),
  steps: z.array(ListedStep.omit({ directions: true })),
  /** Why there are no steps. */
  problem: z.string().nullable(),
});

const OwnCopy = z.object({
  /** Null if the member has not registered. */
  status: StatusView.nullable(),
  standing: Standing.nullable(),
  /** False if the copy is in a folder or on another server. Only the operator can register those. */
  isOnAws: z.boolean(),
  needsAttention: z.boolean(),
  next: z.object({ text: z.string(), command: z.string().nullable() }).nullable(),
  verification: Verification.extend({ message: z.string(), details: z.array(z.string()) }).nullable(),
  commands: z.object({ status: z.string(), register: z.string(), verify: z.string() }),
});

const OwnFiles = z.object({
  /** The newest files, newest first. */
  files: z.array(
    z.object({
      node: z.string(),
      key: z.string(),
      size: z.number(),
      firstBlock: z.int(),
      lastBlock: z.int(),
      sealedAt: z.string(),
      delivered: z.boolean(),
    }),
  ),
  total: z.int(),
  command: z.string(),
});

/** A file that the browser saves. */
const Download = z.object({ name: z.string(), text: z.string() });

const None = z.object({});
const OfNode = z.object({ node: NodeName });
const Seq = z.coerce.number().int().min(1).max(MAX_SEQ);
const CalendarDate = z.iso.date('write a date such as 2026-11-21');
const Period = z.object({ from: CalendarDate, to: CalendarDate }).partial();

/** The most backups whose files the Chain view lists. The download has them all. */
export const MAX_CHAIN_BACKUPS = 320;

/** `GET /api/views/NAME` takes `query`, and returns a `CachedView` of `data`. */
export const VIEWS = {
  /** `partial` asks only the vault, so it does not wait for a node. */
  overview: { query: z.object({ partial: z.stringbool().optional() }), data: Overview },
  days: { query: None, data: Days },
  backups: { query: OfNode.extend({ from: Seq.optional() }), data: Backups },
  backup: { query: OfNode.extend({ seq: Seq }), data: Backup },
  /** Of the newest `backups`. Default: all. */
  trend: { query: OfNode.extend({ backups: Seq.optional() }), data: Trend },
  retention: { query: OfNode, data: Retention },
  /** Null unless the node prunes its history, or keeps it by `retention.history`. */
  ranges: { query: OfNode, data: z.object({ history: LedgerHistoryJson.nullable(), command: z.string() }) },
  chain: { query: OfNode.extend({ backups: Seq.max(MAX_CHAIN_BACKUPS).optional() }), data: Chain },
  history: { query: OfNode.extend({ format: z.enum(['json', 'kaleido']) }), data: Download },
  failures: { query: OfNode, data: z.array(FailedRun) },
  members: { query: None, data: Members },
  recovery: { query: OfNode, data: Recovery },
  steps: { query: OfNode, data: RecoverySteps },
  report: { query: Period, data: z.object({ report: Report, html: Download, command: z.string() }) },
  runbook: { query: z.object({ name: z.string().regex(/^[a-z-]{1,60}$/) }), data: z.object({ markdown: z.string() }) },
  copy: { query: None, data: OwnCopy },
  files: { query: None, data: OwnFiles },
  template: {
    query: z.object({
      kind: z.enum(['cdk', 'cloudformation', 'terraform', 'json']),
      bucket: DestinationRequest.shape.bucket.optional(),
    }),
    data: Download,
  },
} as const;

/** These are too costly to read at intervals. The page reads them when it opens them, and when the version changes. */
export const COSTLY_VIEWS: readonly ViewName[] = [
  'trend',
  'retention',
  'ranges',
  'steps',
  'report',
  'runbook',
  'files',
];

/** `GET /api/chain-file` takes this, and returns the file's bytes. */
export const ChainFileQuery = OfNode.extend({ seq: Seq, name: z.string().max(300) });
export type ChainFileQuery = z.infer<typeof ChainFileQuery>;

export type ViewName = keyof typeof VIEWS;
export type ViewQuery<Name extends ViewName> = z.infer<(typeof VIEWS)[Name]['query']>;
export type ViewData<Name extends ViewName> = Json<(typeof VIEWS)[Name]['data']>;

export interface CachedView<Data> {
  readonly data: Data;
  readonly readAt: string;
  /** When the data should long have been read again. Null for the `COSTLY_VIEWS`. */
  readonly staleAt: string | null;
}

export type ActionJson = Json<typeof Action>;
export type CaptureJson = Json<typeof Capture>;
export type ConsoleStateJson = Json<typeof ConsoleState>;
export type JobJson = Json<typeof Job>;
export type NodeActivityJson = Json<typeof NodeActivity>;
export type OutcomeJson = Json<typeof Outcome>;
export type PersonJson = Json<typeof Person>;
export type ProblemJson = Json<typeof Problem>;
export type RestoreTestJson = Json<typeof RestoreTest>;
export type RunJson = Json<typeof Run>;
export type SignatureJson = Json<typeof Signature>;
