import * as z from 'zod';
import { ChainSettings } from '../chain/settings.ts';
import { Instant, NetworkName, Sha256 } from '../names.ts';
import { PruningWindows } from '../sets/pruning-windows.ts';
import { RetentionPolicy } from '../sets/retention-policy.ts';
import { WORST_FIRST } from './order.ts';

/** A company's own targets for a node, in seconds. */
export const NodeObjectives = z.strictObject({
  dataLoss: z.number().optional(),
  recoveryTime: z.number().optional(),
  /** A transaction log or a replica may have what the node's backups lack. */
  isContinuous: z.literal(true).optional(),
});
export type NodeObjectives = z.infer<typeof NodeObjectives>;

/** What the config promises. A vault alone does not say it. */
export const ReportPolicy = z.strictObject({
  network: NetworkName,
  timeZone: z.string(),
  nodes: z.array(
    z.strictObject({
      node: z.string(),
      enabled: z.boolean(),
      everySeconds: z.number(),
      /** The chain whose settings schedule this node, and their values before the first change. */
      chain: z.strictObject({ node: z.string(), ...ChainSettings.shape }).optional(),
      retention: RetentionPolicy.optional(),
      objectives: NodeObjectives.optional(),
      /** A stack's machine backs it up, and signs the records of its schedule. */
      hasMachine: z.literal(true).optional(),
    }),
  ),
  hasSecondVault: z.boolean(),
  /** `secondVault.retention.history`. */
  secondHistory: RetentionPolicy.shape.history,
  isReadBackOff: z.literal(true).optional(),
  restoreTestDays: z.int().optional(),
  disabledMembers: z.array(z.string()),
  assessesRetention: z.literal(true).optional(),
  pruningWindows: PruningWindows.optional(),
  /** `days`: the shorter of the lock periods. */
  locks: z.strictObject({ days: z.int(), renew: z.boolean() }).optional(),
});
export type ReportPolicy = z.infer<typeof ReportPolicy>;

export const ControlResult = z.enum(['met', 'not-met', 'unknown', 'not-applicable']);
export type ControlResult = z.infer<typeof ControlResult>;

/** `verified`: from documents whose signatures and digests were checked. `recorded`: also from unsigned ones. */
export const Basis = z.enum(['verified', 'recorded', 'unknown']);
export type Basis = z.infer<typeof Basis>;

export const Citation = z.strictObject({ key: z.string(), sha256: Sha256 });
export type Citation = z.infer<typeof Citation>;

/** A part of the period in which the RPO was exceeded, backups were off, or the vault says nothing. */
export const Gap = z.strictObject({ from: Instant, to: Instant, kind: z.enum(['exceeded', 'off', 'unknown']) });

export const Row = z.strictObject({
  /** A node, a member, or `vault`. */
  subject: z.string(),
  result: ControlResult,
  basis: Basis,
  text: z.string(),
  details: z.array(z.string()),
  /** The numbers in `text`, for programs. */
  figures: z.record(z.string(), z.number()),
  gaps: z.array(Gap).optional(),
  evidence: z.array(Citation),
});
export type Row = z.infer<typeof Row>;

/**
 * The titles of the controls that a report has only if the config asks for them. Release 0.6.0 rejects a report with
 * any of these, and accepts no config that asks for them.
 */
export const OPTIONAL_CONTROLS = {
  objectives: 'The company’s objectives are met',
  retention: 'Backups are kept as long as required',
  history: 'The ledger’s history is complete',
  locks: 'Backups are locked against deletion',
} as const;

export const Control = z.strictObject({
  id: z.enum([
    'integrity',
    'rpo',
    'encryption',
    'second-copy',
    'restore-tests',
    'members',
    'objectives',
    'retention',
    'history',
    'locks',
  ]),
  title: z.string(),
  /** What must be true for `met`. */
  criterion: z.string(),
  result: ControlResult,
  summary: z.string(),
  rows: z.array(Row),
});
export type Control = z.infer<typeof Control>;

/** Something that happened in the period. It is listed, and not judged. */
export const ReportEvent = z.strictObject({
  kind: z.enum(['recovery', 'copy', 'key change']),
  at: Instant,
  node: z.string(),
  /** Who acted, with the reason that they gave. Null if the vault does not say. */
  by: z.string().nullable(),
  text: z.string(),
  basis: Basis,
  evidence: z.array(Citation),
});
export type ReportEvent = z.infer<typeof ReportEvent>;

/** The kept backups of a node that one key opens, at the time of the report. */
export const KeyAccess = z.strictObject({
  node: z.string(),
  /** Only for a chain, whose blocks are not encrypted: the row is about the stored keys and files of its nodes. */
  of: z.literal('node-files').optional(),
  /** `unnamed`: the backups name no key. They are not encrypted, or are older than that record. */
  kind: z.enum(['recipient', 'kms', 'unnamed']),
  /** An age recipient, or the ARN of a KMS key. */
  key: z.string().nullable(),
  count: z.int(),
  /** Their ids, as ranges. */
  backups: z.string(),
  /** False for a key that has been removed, and still opens older backups. */
  opensNewest: z.boolean(),
});
export type KeyAccess = z.infer<typeof KeyAccess>;

export const Report = z.strictObject({
  format: z.literal('ledgerhold/report/1'),
  /** Null if neither the vault nor a config names it. */
  network: z.string().nullable(),
  vault: z.string(),
  /** The period includes `from`, and ends before `to`. */
  from: Instant,
  to: Instant,
  timeZone: z.string(),
  createdAt: Instant,
  createdBy: z.string(),
  /** Fingerprints of the keys that the vault was verified with. */
  trustedKeys: z.array(z.string()),
  result: ControlResult.exclude(['not-applicable']),
  controls: z.array(Control),
  /** Oldest first. Reports of releases up to 0.12.0 have neither this nor `access`. */
  events: z.array(ReportEvent).optional(),
  access: z.array(KeyAccess).optional(),
  /** What the report cannot show. */
  limits: z.array(z.string()),
});
export type Report = z.infer<typeof Report>;

/** A report as it is written to a file. `html` is the digest of its page. Without a `signer` it has no signature. */
export const ReportDocument = Report.extend({
  html: Sha256,
  signer: z.strictObject({ fingerprint: Sha256, publicKey: z.string() }).nullable(),
});
export type ReportDocument = z.infer<typeof ReportDocument>;

export const RESULT_LABELS: Readonly<Record<ControlResult, string>> = {
  met: 'met',
  'not-met': 'not met',
  unknown: 'unknown',
  'not-applicable': 'not applicable',
};

export const pickWorstResult = (parts: readonly { readonly result: ControlResult }[]): ControlResult =>
  WORST_FIRST.find((result) => parts.some((part) => part.result === result)) ?? 'not-applicable';

const MAX_DETAILS = 5;
const MAX_EVIDENCE = 5;
const MAX_TEXT_LENGTH = 500;

/** Texts from the vault may have any length, and lone surrogates, which canonical JSON cannot hold. */
export const truncateText = (text: string): string =>
  (text.length <= MAX_TEXT_LENGTH ? text : `${text.slice(0, MAX_TEXT_LENGTH)}…`).toWellFormed();

export interface RowParts extends Pick<Row, 'result' | 'text'>, Partial<Pick<Row, 'basis' | 'figures' | 'gaps'>> {
  readonly details?: readonly string[];
  /** The most important first: only some are kept. */
  readonly evidence?: readonly (Citation | undefined)[];
}

/** Builds a row of bounded size. What rests on nothing verified or recorded is never `met`. */
export function buildRow(subject: string, parts: RowParts): Row {
  const { result, basis = 'unknown', text, details = [], figures = {}, gaps, evidence = [] } = parts;
  const more = details.length > MAX_DETAILS ? [`and ${details.length - MAX_DETAILS} more`] : [];
  const digests = new Map(evidence.flatMap((each) => (each === undefined ? [] : [[each.key, each.sha256] as const])));
  return {
    subject: truncateText(subject),
    result: result === 'met' && basis === 'unknown' ? 'unknown' : result,
    basis,
    text: truncateText(text),
    details: [...details.slice(0, MAX_DETAILS).map(truncateText), ...more],
    figures,
    ...(gaps && { gaps }),
    evidence: [...digests]
      .slice(0, MAX_EVIDENCE)
      .map(([key, sha256]) => ({ key, sha256 }))
      .toSorted((a, b) => (a.key < b.key ? -1 : 1)),
  };
}

export function buildControl(heading: Pick<Control, 'id' | 'title' | 'criterion'>, rows: readonly Row[]): Control {
  const counts = WORST_FIRST.flatMap((result) => {
    const count = rows.filter((row) => row.result === result).length;
    return count === 0 ? [] : [`${count} ${RESULT_LABELS[result]}`];
  });
  return {
    ...heading,
    result: pickWorstResult(rows),
    summary: counts.join(', ') || 'nothing to assess',
    rows: [...rows],
  };
}
