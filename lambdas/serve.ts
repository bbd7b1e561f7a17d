import { findDenial } from '#core/aws/denial.ts';
import { appendRemedy } from '#core/aws/executions.ts';
import { defineError, LedgerholdError } from '#core/errors.ts';
import type { Journal, LogFields } from '#core/ports.ts';
import {
  type AnyStep,
  type EnvOf,
  type InputOf,
  OPTIONAL_ENV,
  type OutputOf,
  parseStepInput,
  parseStepOutput,
  type SettingsOf,
} from '#core/step.ts';
import { withRetryLimits } from '#io/async/retry-limits.ts';
import { readBundledSettings } from './bundled-settings.ts';
import { createPowertoolsJournal } from './journal.ts';

/** Thrown if the Lambda lacks an environment variable that its step's contract declares. */
export const EnvironmentIncomplete = defineError('EnvironmentIncomplete', 'usage');

/** Lambda's invocation context. Absent in tests. */
interface CallContext {
  readonly awsRequestId: string;
  getRemainingTimeInMillis?(): number;
}

/** Retries end this long before the Lambda does, so that the step fails with an error that its workflow retries. */
const RESERVE_SECONDS = 5;

/**
 * Creates the Lambda handler for a step. Reads the environment and the settings, and creates the ports once, at cold
 * start. Validates each input and output against the contract. Errors keep their names, because retry rules match them.
 * Logs the start and end of each call with identifiers only, never payload data.
 */
export function serve<S extends AnyStep, Ports>(
  step: S,
  run: (input: InputOf<S>, ports: Ports) => Promise<OutputOf<S>>,
  createPorts: (env: EnvOf<S>, journal: Journal, settings: SettingsOf<S>) => Ports,
  environment: NodeJS.ProcessEnv = process.env,
  journal: Journal = createPowertoolsJournal(),
): (event: unknown, context?: CallContext) => Promise<OutputOf<S>> {
  const ports = createPorts(readStepEnvironment(step, environment), journal, readBundledSettings(step, environment));
  return async (event, context) => {
    let logFields = { step: step.name, ...(context && { request: context.awsRequestId }) };
    try {
      const input = parseStepInput(step, event);
      logFields = { ...logFields, ...getInputLogFields(input) };
      journal.note('started', logFields);
      const seconds = (context?.getRemainingTimeInMillis?.() ?? Infinity) / 1000 - RESERVE_SECONDS;
      const output = parseStepOutput(step, await withRetryLimits({ seconds }, () => run(input, ports)));
      journal.note('ended', { ...logFields, ...pickScalarFields(output, LOGGED_OUTPUT_FIELDS) });
      return output;
    } catch (error) {
      journal.failure('failed', logFields, error);
      throw withRemedyIfDenied(error);
    }
  };
}

/** The remedy for a denial depends on the policy, so the manual's remedy for the error's name may be wrong. */
function withRemedyIfDenied(error: unknown): unknown {
  if (!(error instanceof LedgerholdError) || findDenial(error) === undefined) return error;

  const Denied = defineError(error.name, error.kind);
  return new Denied(appendRemedy(error.message, error.remedy), error.remedy);
}

function readStepEnvironment<S extends AnyStep>(step: S, environment: NodeJS.ProcessEnv): EnvOf<S> {
  const missing = step.env.filter((name) => environment[name] === undefined);
  if (missing.length === 0) {
    const optional = OPTIONAL_ENV.filter((name) => environment[name] !== undefined);
    return Object.fromEntries([...step.env, ...optional].map((name) => [name, environment[name]])) as EnvOf<S>;
  }
  throw new EnvironmentIncomplete(
    `the environment of ${step.name} is missing ${missing.join(', ')}`,
    'Deploy the stack again: it sets these variables.',
  );
}

/** These fields identify a run in the log; `holder` is the execution's id. */
const LOGGED_INPUT_FIELDS = ['network', 'node', 'slot', 'fence', 'component', 'holder'];
/** These output fields summarize the result in the log. */
const LOGGED_OUTPUT_FIELDS = ['outcome', 'fence', 'set', 'seq', 'verdict', 'ended', 'component'];

const getInputLogFields = (input: unknown): LogFields => ({
  ...pickScalarFields(input, LOGGED_INPUT_FIELDS),
  ...pickScalarFields(Object(input).run, LOGGED_INPUT_FIELDS),
  ...pickScalarFields(Object(input).ticket, LOGGED_INPUT_FIELDS),
});

function pickScalarFields(value: unknown, names: readonly string[]): Record<string, string | number | boolean> {
  return Object.fromEntries(
    names.flatMap((name) => {
      const found: unknown = Object(value)[name];
      const plain = typeof found === 'string' || typeof found === 'number' || typeof found === 'boolean';
      return plain ? [[name, found]] : [];
    }),
  );
}
