import * as z from 'zod';
import { RecoveryOutcome } from '#core/restore/notes/run.ts';
import { Notice, WalletBinding } from '#core/restore/notices.ts';
import { readRecoveryOutcome } from '#core/restore/outcome.ts';
import { findOutcome, StepOutcome } from '#core/restore/run-record.ts';
import { CheckedStep, ListedStep, toListedStep } from '#core/restore/steps.ts';
import type { Json } from '../../shared/json.ts';
import { ApplyJson, toApplyJson } from '../apply/json.ts';
import type { RunResult } from './run.ts';

export const RecoveryRunJson = z.object({
  nodes: z.array(z.string()),
  plan: z.string(),
  startedAt: z.string(),
  /** From the start until the ledger moved. Null if that was not seen. */
  recoveryMilliseconds: z.number().nullable(),
  /** `outcome` is null, and the lists are empty, until the run has finished. */
  ...RecoveryOutcome.extend({ outcome: RecoveryOutcome.shape.outcome.nullable() }).shape,
  summary: z.array(z.string()),
  loses: z.array(z.string()),
  steps: z.array(ListedStep.extend({ outcome: StepOutcome.nullable() })),
  /** The step at which the run has stopped. `unknown`: no check can tell, so it needs `--done`. */
  step: ListedStep.extend({
    state: CheckedStep.shape.state,
    detail: z.string().nullable(),
    isSkippable: z.boolean(),
    /** Present if the check cannot tell because the node's probe fails. */
    probeFailure: z.object({ message: z.string(), remedy: z.string() }).optional(),
    /** Present if the check cannot tell because a read keeps failing. Run again, or check it yourself and confirm. */
    readFailure: z.object({ message: z.string(), remedy: z.string() }).optional(),
  }).nullable(),
  /** What `restore apply` would print for each data step that this call has carried out. */
  applied: z.array(ApplyJson),
  /** What a dry run has checked. */
  checks: z.array(CheckedStep).optional(),
  after: z.array(z.string()),
  /** The warnings about the nodes that `summary` and `after` have as text. */
  notices: z.array(Notice),
  /** The wallet users who need their party back. Empty until the run has finished. */
  wallets: z.array(WalletBinding),
});

export const AbandonedJson = RecoveryRunJson.pick({ nodes: true, plan: true });

const UNFINISHED = { outcome: null, unchecked: [], lost: [] };

export const toRecoveryRunJson = ({
  recovery,
  record,
  applied,
  pending,
  checks,
  findings,
}: RunResult): Json<typeof RecoveryRunJson> => ({
  nodes: record.nodes,
  plan: record.file,
  startedAt: record.startedAt,
  recoveryMilliseconds:
    record.recoveredAt === undefined ? null : Date.parse(record.recoveredAt) - Date.parse(record.startedAt),
  ...(record.state === 'finished' ? RecoveryOutcome.parse(readRecoveryOutcome(record)) : UNFINISHED),
  summary: [...recovery.summary, ...recovery.facts],
  loses: [...recovery.loses],
  steps: recovery.steps.map((step) => ({
    ...toListedStep(step),
    outcome: step.id === pending?.step.id ? null : (findOutcome(record, step.id) ?? null),
  })),
  step:
    pending === undefined
      ? null
      : {
          ...toListedStep(pending.step),
          state: pending.state,
          detail: pending.detail ?? null,
          isSkippable: pending.step.isSkippable === true,
          ...(pending.probeFailure && {
            probeFailure: { message: pending.probeFailure.message, remedy: pending.probeFailure.remedy },
          }),
          ...(pending.unread && { readFailure: { message: pending.unread.message, remedy: pending.unread.remedy } }),
        },
  applied: applied.map(toApplyJson),
  ...(checks && { checks: [...checks] }),
  after: [...recovery.after],
  notices: [...(recovery.notices ?? []), ...(findings?.notices ?? [])],
  wallets: [...(findings?.wallets ?? [])],
});
