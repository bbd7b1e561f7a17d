import type * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import { toPrintableLine } from '#core/text/printable.ts';
import { runProgram } from '../process/program.ts';
import { KubectlFailed } from './errors.ts';

export interface Cluster {
  readonly namespace: string;
  /** The kubeconfig context. Default: the current one. */
  readonly context?: string | undefined;
}

/** Calls of `kubectl` in one namespace. They reject with `KubectlFailed`. */
export interface Kubectl {
  /** Runs `kubectl` with JSON output, and validates the output. `input` is an object for `--filename=-`. */
  runJson<T>(args: readonly string[], answer: z.ZodType<T>, input?: unknown): Promise<T>;
  /** Asks the API server whether this account has a right, such as `get pods`. */
  isAllowed(right: string): Promise<boolean>;
  /** Deletes a resource without waiting until it is gone. Idempotent, and works even after the signal has aborted. */
  remove(kind: string, name: string): Promise<void>;
}

export function createKubectl(
  { namespace, context }: Cluster,
  environment: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Kubectl {
  const scopeArgs = [...(context === undefined ? [] : [`--context=${context}`]), `--namespace=${namespace}`];
  const buildArgv = (args: readonly string[]) => ['kubectl', ...scopeArgs, ...args];
  return {
    runJson: async (args, answer, input) => {
      const argv = buildArgv([...args, '--output=json']);
      const read = answer.safeParse(tryParseJson(await runKubectl(argv, environment, input, signal)));
      if (read.success) return read.data;
      const field = read.error.issues[0]?.path.join('.') || 'JSON';
      throw new KubectlFailed(argv.join(' '), `its answer has no ${field}`);
    },
    isAllowed: async (right) =>
      !isDenial(await runKubectl(buildArgv(['auth', 'can-i', ...right.split(' ')]), environment, undefined, signal)),
    remove: async (kind, name) => {
      await runKubectl(buildArgv(['delete', kind, name, '--ignore-not-found', '--wait=false']), environment);
    },
  };
}

/** kubectl exits with 1 for every error, but prints the API server's reason code. */
const isForbidden = (error: unknown): boolean =>
  error instanceof KubectlFailed && error.message.includes('(Forbidden)');

export const isNotFound = (error: unknown): boolean =>
  error instanceof KubectlFailed && error.message.includes('(NotFound)');

/** `auth can-i` prints this, and exits with 1. */
const isDenial = (output: string): boolean => /^no\b/.test(output);

/** Not `--request-timeout`: with it, kubectl ignores a pod's ServiceAccount (kubernetes/kubernetes#93474). */
const TIMEOUT_SECONDS = 60;

async function runKubectl(
  argv: readonly string[],
  environment: NodeJS.ProcessEnv,
  input?: unknown,
  signal?: AbortSignal,
): Promise<string> {
  const timeout = AbortSignal.timeout(TIMEOUT_SECONDS * 1000);
  const { status, stdout, stderr } = await runProgram(
    { argv, environment },
    { input: JSON.stringify(input), signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]) },
  ).catch((error: unknown) => {
    if (!timeout.aborted || signal?.aborted === true) throw error;
    throw new KubectlFailed(argv.join(' '), `it did not end within ${TIMEOUT_SECONDS} s`);
  });
  if (status === 0 || isDenial(stdout.toString())) return stdout.toString();
  throw new KubectlFailed(argv.join(' '), toPrintableLine(stderr.split('\n').at(-1) || `it exited with ${status}`));
}

export function ignoreForbidden(error: unknown): undefined {
  if (isForbidden(error)) return undefined;
  throw error;
}
