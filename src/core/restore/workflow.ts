import * as z from 'zod';
import { defineError } from '../errors.ts';
import { NodeName, Sha256 } from '../names.ts';
import { defineStep } from '../step.ts';
import { formatSuggestion } from '../text/nearest.ts';
import { groupCorrections } from './corrections.ts';
import { RecoveryOutcome } from './notes/run.ts';
import { Notice, WalletBinding } from './notices.ts';
import { ACCEPTABLE_HAZARDS } from './objections.ts';
import { CheckedStep } from './steps.ts';
import { Notification } from './workflow-notification.ts';

const Text = z.string().min(1).max(500);
const Texts = z.array(Text).max(100);

/** The input of an execution of the recovery workflow. Most keys are the options of `restore run` with the same name. */
export const WorkflowInput = z.strictObject({
  node: NodeName.exactOptional(),
  lost: Texts.min(1).exactOptional(),
  set: Text.exactOptional(),
  at: Text.exactOptional(),
  use: Texts.exactOptional(),
  newNames: z.boolean().exactOptional(),
  accept: z.array(z.enum(ACCEPTABLE_HAZARDS)).exactOptional(),
  /** The digest of the plan to carry out. Without it, the execution is a dry run. */
  plan: Sha256.exactOptional(),
  /** The turn of the record after which an open recovery continues, so that this input applies only once. */
  resume: z.int().min(1).exactOptional(),
  fenced: z.boolean().exactOptional(),
  fencedBy: Text.exactOptional(),
  because: Text.exactOptional(),
  done: Texts.exactOptional(),
  skip: Texts.exactOptional(),
  takeOver: z.boolean().exactOptional(),
  /** Gives up the open recovery at once, and changes no node. */
  abandon: z.literal(true).exactOptional(),
  undo: z.literal(true).exactOptional(),
});
export type WorkflowInput = z.infer<typeof WorkflowInput>;

/** The input is malformed or outdated. */
export const RecoveryInputInvalid = defineError('RecoveryInputInvalid', 'usage', (why: string) => [
  why,
  'Start a dry run. Its output has the input that carries out or continues the recovery.',
]);

/** Throws `RecoveryInputInvalid`. */
export function parseWorkflowInput(value: unknown): WorkflowInput {
  if ('next' in Object(value))
    throw new RecoveryInputInvalid(
      'the input is the whole result of an execution, and must be only the value of its "next"',
    );
  const { data: input, error } = WorkflowInput.safeParse(value);
  const why = input === undefined ? error.issues.slice(0, 3).map(describeIssue).join('; ') : findConflict(input);
  if (input === undefined || why !== undefined) throw new RecoveryInputInvalid(why ?? '');
  return input;
}

/** Like `parseWorkflowInput`, but ignores keys whose value is undefined. */
export const buildWorkflowInput = (values: object): WorkflowInput =>
  parseWorkflowInput(Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)));

function describeIssue(issue: z.core.$ZodIssue): string {
  if (issue.code !== 'unrecognized_keys')
    return issue.path.length === 0 ? 'the input must be a JSON object' : `"${issue.path.join('.')}": ${issue.message}`;
  const key = String(issue.keys[0]).slice(0, 40);
  const suggestion = formatSuggestion(key, Object.keys(WorkflowInput.shape)).replace(/\.$/, '');
  return `the input has the unknown key "${key}". ${suggestion}`;
}

function findConflict(input: WorkflowInput): string | undefined {
  if ((input.node === undefined) === (input.lost === undefined)) return 'the input needs either "node" or "lost"';
  const action = (['abandon', 'undo'] as const).find((key) => input[key]);
  const others = ['set', 'at', 'use', 'newNames', 'accept', ...(action === 'abandon' ? ['undo', 'plan'] : [])];
  const other = action && others.find((key) => key in input);
  if (other !== undefined) return `"${action}" cannot be used with "${other}"`;
  if (input.plan === undefined)
    return (input.fenced ?? input.resume) === undefined ? undefined : '"fenced" and "resume" need the "plan"';
  if (input.fenced !== true) return '"plan" needs "fenced": true, which confirms that no other copy of the node runs';
  const isNewPlanRenamed = input.newNames !== undefined && input.resume === undefined;
  const choice = isNewPlanRenamed ? 'newNames' : findChoiceKey(input);
  return choice && `"${choice}" does not change what a plan restores`;
}

/** The first key that only a new plan can honor. */
export function findChoiceKey(input: WorkflowInput): string | undefined {
  if (groupCorrections(input.use).others !== undefined) return 'use';
  return (['lost', 'set', 'at', 'accept'] as const).find((key) => input[key] !== undefined);
}

/** The result of an execution: its output if it succeeds, and its cause if it fails. The console shows it in this order. */
export const WorkflowReport = z.object({
  status: z.enum(['CHECKED', 'RECOVERED', 'UNDONE', 'ABANDONED', 'WAITING', 'FAILED']),
  message: z.string(),
  loses: z.array(z.string()).optional(),
  /** What a person must do or know now. */
  instructions: z.array(z.string()),
  /** The input of the next execution. Absent at the end, and if only a person can correct the input. */
  next: WorkflowInput.optional(),
  warnings: z.array(z.string()).optional(),
  /** Only when the recovery or the undo has finished. */
  ...RecoveryOutcome.partial().shape,
  summary: z.array(z.string()).optional(),
  steps: z.array(z.string()).optional(),
  checks: z.array(CheckedStep).optional(),
  /** The warnings about the nodes that `summary` or `instructions` has as text. */
  notices: z.array(Notice).optional(),
  /** The wallet users who need their party back. */
  wallets: z.array(WalletBinding).optional(),
  error: z.object({ name: z.string(), kind: z.string() }).optional(),
});
export type WorkflowReport = z.infer<typeof WorkflowReport>;

/** The error of an execution that has ended at a manual step. A succeeded one would look like a recovery. */
export const WAITING_ERROR = 'RecoveryWaiting';

const Running = z.object({
  status: z.literal('RUNNING'),
  waitSeconds: z.int().min(1),
  /** How many invocations in a row have failed. */
  failures: z.int(),
  warnings: z.array(z.string()),
});

const Ended = z.object({
  status: WorkflowReport.shape.status,
  report: WorkflowReport,
  /** For the state that fails the execution. */
  error: z.string(),
  cause: z.string(),
  notification: Notification,
});

/** An invocation yields at its first poll or step after this time. */
export const INVOCATION_SECONDS = 60;

/** One invocation of the recovery loop. */
export const advanceRecovery = defineStep({
  name: 'recovery',
  env: ['STACK_NAME'],
  input: z.object({
    execution: z.string(),
    input: z.unknown(),
    previous: Running.pick({ failures: true, warnings: true }),
  }),
  output: z.union([Running, Ended]),
  errors: [],
});

/** The same Lambda's entry for the weekly dry runs. It checks the first due node whose name sorts after `after`. */
export const nextWeeklyDryRun = defineStep({
  name: 'weekly-dry-run',
  env: advanceRecovery.env,
  input: z.object({ execution: z.string(), after: z.string() }),
  /** Empty if no further node is due. */
  output: z.object({ after: z.string().optional(), notification: Notification.optional() }),
  errors: [],
});
