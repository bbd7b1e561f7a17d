import * as z from 'zod';
import { type Execution, parseCause } from '#core/aws/executions.ts';
import { omitThirdPartyMessage } from '#core/text/failure.ts';

/** What a log or an execution says about a problem. */
export interface Cause {
  readonly node?: string | undefined;
  /** Equal for each repetition, although the text may have another time or request id. */
  readonly code: string;
  readonly text: string;
  readonly remedy?: string | undefined;
}

/** The events with which the steps log an error. */
export const FAILURE_EVENTS = ['failed', 'not copied', 'not measured'];

const LoggedFailure = z.object({
  node: z.string().optional(),
  failure: z.object({ name: z.string(), message: z.string().optional(), remedy: z.string().optional() }),
});

export function toLoggedFailures(entry: unknown): Cause[] {
  const { data } = LoggedFailure.safeParse(entry);
  if (data === undefined) return [];

  const { name, message = 'an unexpected error', remedy } = data.failure;
  return [{ node: data.node, code: name, text: `${name}: ${message}`, remedy }];
}

/** The fields that retention logs with a release, a shortened policy or a gap. */
const NOTE_FIELDS = ['backup', 'by', 'reason', 'from', 'backups', 'until', 'text'];

export function toLoggedNote(entry: unknown): Cause {
  const fields: Readonly<Record<string, unknown>> = Object(entry);
  const given = NOTE_FIELDS.filter((name) => fields[name] !== undefined);
  const text = given.map((name) => (name === 'text' ? fields[name] : `${name}: ${String(fields[name])}`)).join('; ');

  const { node, backup, until } = fields;
  const subject = node ?? backup;
  const code = typeof until === 'string' || typeof until === 'number' ? String(until) : text;
  return { node: typeof subject === 'string' ? subject.split('/')[0] : undefined, code, text };
}

const NodeField = z.object({ node: z.string() }).optional();
/** A backup has a `run`, and a restore test is `asked` for. */
const ExecutionInput = z.object({ run: NodeField, asked: NodeField });

export function toExecutionFailure({ id, status, input, error }: Execution): Cause {
  const { run, asked } = ExecutionInput.safeParse(input).data ?? {};
  const node = (run ?? asked)?.node;
  if (error === undefined) return { node, code: status, text: `The execution ${id} was ${status}.` };

  const { name, cause } = error;
  const { message, remedy } = parseCause(omitThirdPartyMessage(name, cause ?? ''));
  return { node, code: name, text: `${name}: ${message} (execution ${id})`, remedy };
}
