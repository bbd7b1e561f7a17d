import * as z from 'zod';
import { defineError, type ErrorClass } from './errors.ts';

/**
 * The contract of one step. Three parts read it: the stack (environment, input mapping, retries), the Lambda (`serve`)
 * and the local runtime. Lists are tuples of literals, so a misspelt name does not compile.
 */
export interface Step<
  Name extends string = string,
  Env extends string = string,
  Input extends z.ZodType = z.ZodType,
  Output extends z.ZodType = z.ZodType,
  Errors extends readonly ErrorClass[] = readonly ErrorClass[],
  Settings extends z.ZodType = z.ZodType,
> {
  readonly name: Name;
  /** All environment variables that the Lambda reads. They are for what CloudFormation resolves, such as ARNs. */
  readonly env: readonly Env[];
  /** Its part of the config, which is bundled with its code as `SETTINGS_FILE`. It has no secret and no token. */
  readonly settings?: Settings;
  readonly input: Input;
  readonly output: Output;
  /** Errors that `run` may throw. */
  readonly errors: Errors;
}

/** The variables with which a step finds the vault. */
export const VAULT_ENV = ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT'] as const;
/** Like `VAULT_ENV`, for a step that locks the objects that it writes. */
export const LOCKING_VAULT_ENV = [...VAULT_ENV, 'VAULT_LOCK'] as const;

/** Any step may get these. Each is set only if uploads to that vault need an encryption header. */
export const OPTIONAL_ENV = ['VAULT_SSE', 'SECOND_SSE'] as const;

export const SETTINGS_FILE = 'settings.json';

/** What `SETTINGS_FILE` has instead of settings with a token: the variable in which CloudFormation resolves them. */
export const SettingsPointer = z.strictObject({ inVariable: z.string() });
export type SettingsPointer = z.infer<typeof SettingsPointer>;

export function defineStep<
  const Name extends string,
  const Env extends string,
  Input extends z.ZodType,
  Output extends z.ZodType,
  const Errors extends readonly ErrorClass[],
  Settings extends z.ZodType = z.ZodUndefined,
>(step: Step<Name, Env, Input, Output, Errors, Settings>): Step<Name, Env, Input, Output, Errors, Settings> {
  return step;
}

export type AnyStep = Step<string, string, z.ZodType, z.ZodType, readonly ErrorClass[]>;
export type InputOf<S extends AnyStep> = z.infer<S['input']>;
export type OutputOf<S extends AnyStep> = z.infer<S['output']>;
/** `undefined` for a step without settings. */
export type SettingsOf<S extends AnyStep> = z.infer<NonNullable<S['settings']>>;
export type EnvOf<S extends AnyStep> = Readonly<Record<S['env'][number], string>>;

/** `seal-manifest` becomes `sealManifest` where a name must be an identifier, as in a run's state. */
type Camel<Name extends string> = Name extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<Camel<Tail>>}`
  : Name;

export const toCamelCase = <Name extends string>(name: Name): Camel<Name> =>
  name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()) as Camel<Name>;

/** The outputs of these steps in a run's state, by the steps' names. */
export type OutputsOf<Steps extends AnyStep> = { readonly [S in Steps as Camel<S['name']>]: OutputOf<S> };

/** Input or output of a step violates its contract. The message does not quote the value. */
export const ContractBroken = defineError('ContractBroken', 'refused');

export function parseStepInput<S extends AnyStep>(step: S, value: unknown): InputOf<S> {
  const remedy =
    'Start the workflow with its schedule or with `ledgerhold backup`. If you run a state by hand, its input must fit the contract.';
  return parseContractValue(step.input, value, `step ${step.name} cannot use this input`, remedy) as InputOf<S>;
}

export function parseStepOutput<S extends AnyStep>(step: S, value: unknown): OutputOf<S> {
  const remedy = 'Report this: a step of this software broke its own contract.';
  return parseContractValue(step.output, value, `the output of step ${step.name} is not valid`, remedy) as OutputOf<S>;
}

function parseContractValue(schema: z.ZodType, value: unknown, errorPrefix: string, remedy: string): unknown {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  throw new ContractBroken(`${errorPrefix}: ${z.prettifyError(result.error)}`, remedy);
}

/**
 * A Lambda in a VPC becomes inactive after 14 days without a call. The next call fails, and so does each one until AWS has
 * connected it again, which can take minutes: https://docs.aws.amazon.com/lambda/latest/dg/configuration-vpc.html
 * Lambda also prepares the code of any idle function again. These are the errors of such calls. The function has not run,
 * so the call can be repeated.
 */
export const LAMBDA_INACTIVE_ERRORS: readonly string[] = [
  'ResourceNotReadyException',
  'ResourceConflictException',
  'CodeArtifactUserPendingException',
];

/** The errors that a caller waits out. Throttling can outlast the SDK's own retries, which take under a second. */
export const LAMBDA_PASSING_ERRORS: readonly string[] = [...LAMBDA_INACTIVE_ERRORS, 'TooManyRequestsException'];
