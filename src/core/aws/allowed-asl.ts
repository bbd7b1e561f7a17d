import * as z from 'zod';
import { defineError } from '../errors.ts';

/**
 * The part of the Amazon States Language that both runtimes run in the same way. The local engine ignores the rest, or
 * runs it differently from Step Functions: JSONata, variables, intrinsic functions, `.sync` and task tokens,
 * ItemReader, ItemBatcher, ToleratedFailure*, Parallel, InputPath, OutputPath, `States.TaskFailed`. The build and the
 * local runtime refuse definitions with anything else.
 */

/** Node's timers are limited to 2^31 − 1 ms; a longer one fires immediately. */
const Seconds = z.int().min(1).max(2_147_483);
/** Only dots and identifiers: in a ResultPath, the local engine treats `$['a-b']` and `$` as key names. */
const Path = z.string().regex(/^\$(\.[A-Za-z_]\w*)+$/, 'must be a path such as $.run.node');
const ResultPath = Path.nullable();

/**
 * The parts of the context object that are the same in both runtimes: for tasks, and for selecting an item of a Map.
 */
const TASK_CONTEXT = ['$$.Execution.Id', '$$.Execution.StartTime'];
const ITEM_CONTEXT = ['$$.Map.Item.Value', '$$.Map.Item.Index'];

/** Scalars, objects of scalars, and paths under keys that end in `.$`. No arrays and no intrinsic functions. */
function createPayloadTemplateSchema(allowedContextPaths: readonly string[]) {
  const Reference = Path.or(z.literal('$')).or(z.literal(allowedContextPaths));
  const Fields: z.ZodType<Readonly<Record<string, unknown>>> = z.lazy(() =>
    z
      .record(z.string(), z.union([z.string(), z.number(), z.boolean(), z.null(), Fields]))
      .refine((fields) => Object.entries(fields).every(([key, value]) => !key.endsWith('.$') || isReference(value)), {
        error: `may refer to paths of the state${allowedContextPaths.map((path) => `, ${path}`).join('')} and nothing else`,
      }),
  );
  const isReference = (value: unknown) => Reference.safeParse(value).success;
  return Fields;
}

/** Retries must name errors: a wildcard would repeat calls that cannot succeed. */
const Retrier = z.strictObject({
  ErrorEquals: z
    .array(z.string().regex(/^(?!States\.(?!Timeout$))/, 'must name an error after which a retry can succeed'))
    .min(1),
  IntervalSeconds: Seconds,
  MaxAttempts: z.int().min(0).max(99),
  BackoffRate: z.number().min(1),
  MaxDelaySeconds: Seconds.optional(),
  JitterStrategy: z.enum(['FULL', 'NONE']).optional(),
});

/** One catcher for all errors. Without ResultPath, the error would replace the state. */
const Catchers = z.tuple([
  z.strictObject({ ErrorEquals: z.tuple([z.literal('States.ALL')]), Next: z.string(), ResultPath: Path }),
]);

const transitionFields = {
  Comment: z.string().optional(),
  Next: z.string().optional(),
  End: z.literal(true).optional(),
};

const Task = z.strictObject({
  Type: z.literal('Task'),
  /** A Lambda's ARN, or in braces the name of its step. */
  Resource: z.string().regex(/^(\$\{\w+\}|arn:[^:]+:lambda:\S+)$/, 'must be a Lambda, not a service integration'),
  /** Required, because the defaults differ: 60 s in the local engine, three years in Step Functions. */
  TimeoutSeconds: Seconds,
  Parameters: createPayloadTemplateSchema(TASK_CONTEXT),
  ResultPath,
  Retry: z.array(Retrier).optional(),
  Catch: Catchers.optional(),
  ...transitionFields,
});

const MapState = z.strictObject({
  Type: z.literal('Map'),
  ItemsPath: Path,
  ItemSelector: createPayloadTemplateSchema(ITEM_CONTEXT),
  /** Required, because the defaults of the two engines differ. An inline Map allows at most 40. */
  MaxConcurrency: z.int().min(1).max(40),
  ItemProcessor: z.lazy((): z.ZodType<Processor> => Processor),
  ResultPath,
  Catch: Catchers.optional(),
  ...transitionFields,
});

/** One variable compared in one way. */
const Rule = z.union([
  z.strictObject({ Variable: Path, StringEquals: z.string(), Next: z.string() }),
  z.strictObject({ Variable: Path, BooleanEquals: z.boolean(), Next: z.string() }),
]);

const Choice = z.strictObject({
  Type: z.literal('Choice'),
  Choices: z.array(Rule).min(1),
  /** Required: otherwise an unexpected value ends the run with States.NoChoiceMatched. */
  Default: z.string(),
  Comment: z.string().optional(),
});

const Wait = z.strictObject({ Type: z.literal('Wait'), SecondsPath: Path, ...transitionFields });
const Succeed = z.strictObject({ Type: z.literal('Succeed'), Comment: z.string().optional() });
const Fail = z
  .strictObject({
    Type: z.literal('Fail'),
    Error: z.string().optional(),
    ErrorPath: Path.optional(),
    Cause: z.string().optional(),
    CausePath: Path.optional(),
    Comment: z.string().optional(),
  })
  .refine((state) => 'Error' in state !== 'ErrorPath' in state && 'Cause' in state !== 'CausePath' in state, {
    error: 'must say its error and its cause, each in one way',
  });

export type AslState = z.infer<
  typeof Task | typeof MapState | typeof Choice | typeof Wait | typeof Succeed | typeof Fail
>;
export type States = Readonly<Record<string, AslState>>;

const States: z.ZodType<States> = z.record(
  z.string().max(80),
  z.discriminatedUnion('Type', [Task, MapState, Choice, Wait, Succeed, Fail]),
);

export interface Processor {
  readonly ProcessorConfig: { readonly Mode: 'INLINE' };
  readonly StartAt: string;
  readonly States: States;
}
const Processor: z.ZodType<Processor> = z.strictObject({
  ProcessorConfig: z.strictObject({ Mode: z.literal('INLINE') }),
  StartAt: z.string(),
  States,
});

export const AllowedMachine = z.strictObject({
  Comment: z.string().optional(),
  TimeoutSeconds: Seconds,
  StartAt: z.string(),
  States,
});
export type AllowedMachine = z.infer<typeof AllowedMachine>;

export const DefinitionRefused = defineError('DefinitionRefused', 'refused');

/** Returns the definition if both runtimes agree on it. Throws `DefinitionRefused` listing every problem. */
export function parseAllowedMachine(definition: unknown): AllowedMachine {
  const result = AllowedMachine.safeParse(definition);
  const reasons = result.success
    ? findTransitionErrors(result.data.States, result.data.StartAt)
    : [z.prettifyError(result.error)];
  if (result.success && reasons.length === 0) return result.data;
  throw new DefinitionRefused(
    `this workflow would run differently on AWS and on this machine:\n${reasons.join('\n')}`,
    'Use only the states and fields of src/core/aws/allowed-asl.ts, then build again.',
  );
}

/** Finds errors that the schema cannot: missing states, states without `Next` or `End`, and unreachable states. */
function findTransitionErrors(states: States, startAt: string): string[] {
  const reasons = [startAt, ...Object.values(states).flatMap(listSuccessors)]
    .filter((name) => !(name in states))
    .map((name) => `no state ${name} to go to`);
  const reached = findReachableStates(states, [startAt]);
  for (const [name, state] of Object.entries(states)) {
    if (!reached.has(name)) reasons.push(`${name}: no state leads here`);
    const needsTransition = state.Type === 'Task' || state.Type === 'Map' || state.Type === 'Wait';
    if (needsTransition && (state.Next === undefined) !== (state.End === true))
      reasons.push(`${name}: needs either Next or End`);
    if (state.Type === 'Map')
      reasons.push(...findTransitionErrors(state.ItemProcessor.States, state.ItemProcessor.StartAt));
  }
  return reasons;
}

/** The states that can follow a state, also through its catchers. Does not look into a Map's items. */
export function listSuccessors(state: AslState): string[] {
  const caught = 'Catch' in state ? (state.Catch ?? []).map(({ Next }) => Next) : [];
  if (state.Type === 'Choice') return [...state.Choices.map(({ Next }) => Next), state.Default];
  return 'Next' in state && state.Next !== undefined ? [state.Next, ...caught] : caught;
}

/** All states that can be reached from `from`, including those. */
export function findReachableStates(states: States, from: readonly string[]): ReadonlySet<string> {
  const reached = new Set<string>();
  const open = [...from];
  for (let name = open.pop(); name !== undefined; name = open.pop()) {
    const state = states[name];
    if (state === undefined || reached.has(name)) continue;
    reached.add(name);
    open.push(...listSuccessors(state));
  }
  return reached;
}
