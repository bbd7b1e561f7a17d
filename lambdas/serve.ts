import { defineError } from '../src/core/errors.ts';
import type { About, Journal } from '../src/core/ports.ts';
import { type AnyStep, acceptInput, acceptOutput, type EnvOf, type InputOf, type OutputOf } from '../src/core/step.ts';
import { powertoolsJournal } from './journal.ts';

/** A variable that the contract names is not in the Lambda's environment. */
export const EnvironmentIncomplete = defineError('EnvironmentIncomplete', 'usage');

/** Lambda's context of a call. Absent in tests. */
interface CallContext {
  readonly awsRequestId: string;
}

/**
 * Makes the Lambda of a step. It reads the environment and makes the ports once, at the cold start. It checks each
 * input and output against the contract. Errors pass unchanged, because retries match their names. The log has the
 * start and the end of each call, with names but without data.
 */
export function serve<S extends AnyStep, Ports>(
  step: S,
  run: (input: InputOf<S>, ports: Ports) => Promise<OutputOf<S>>,
  portsOf: (env: EnvOf<S>, journal: Journal) => Ports,
  environment: NodeJS.ProcessEnv = process.env,
  journal: Journal = powertoolsJournal(),
): (event: unknown, context?: CallContext) => Promise<OutputOf<S>> {
  const ports = portsOf(environmentOf(step, environment), journal);
  return async (event, context) => {
    let about = { step: step.name, ...(context && { request: context.awsRequestId }) };
    try {
      const input = acceptInput(step, event);
      about = { ...about, ...aboutInput(input) };
      journal.note('started', about);
      const output = acceptOutput(step, await run(input, ports));
      journal.note('ended', { ...about, ...aboutOutput(output) });
      return output;
    } catch (error) {
      journal.failure('failed', about, error);
      throw error;
    }
  };
}

function environmentOf<S extends AnyStep>(step: S, environment: NodeJS.ProcessEnv): EnvOf<S> {
  const missing = step.env.filter((name) => environment[name] === undefined);
  if (missing.length === 0) {
    return Object.fromEntries(step.env.map((name) => [name, environment[name]])) as EnvOf<S>;
  }
  throw new EnvironmentIncomplete(
    `the environment of ${step.name} lacks ${missing.join(', ')}`,
    'Deploy the stack again: it sets these variables.',
  );
}

/** These fields identify a run in the log; `holder` is the execution's id. */
const OF_INPUT = ['network', 'node', 'slot', 'fence', 'component', 'holder'];
/** These fields are the result in the log. */
const OF_OUTPUT = ['outcome', 'fence', 'set', 'seq', 'verdict', 'ended', 'component'];

/** The fields of a step's input that go into the log. */
const aboutInput = (input: unknown): About =>
  Object.assign({}, ...[input, member(input, 'run'), member(input, 'ticket')].map((each) => picked(each, OF_INPUT)));

const aboutOutput = (output: unknown): About => picked(output, OF_OUTPUT);

function picked(value: unknown, names: readonly string[]): Record<string, string | number | boolean> {
  return Object.fromEntries(
    names.flatMap((name) => {
      const found = member(value, name);
      const plain = typeof found === 'string' || typeof found === 'number' || typeof found === 'boolean';
      return plain ? [[name, found]] : [];
    }),
  );
}

const member = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null && name in value ? (value as Record<string, unknown>)[name] : undefined;
