import type * as z from 'zod';
import { tryParseJson } from '../../core/json.ts';
import { escapeAndTruncateLine } from '../../core/printable.ts';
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
  /** Deletes a resource without waiting until it is gone. Idempotent, and works even after the signal has aborted. */
  remove(kind: string, name: string): Promise<void>;
}

export function createKubectl(
  { namespace, context }: Cluster,
  environment: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Kubectl {
  const scopeArgs = [...(context === undefined ? [] : [`--context=${context}`]), `--namespace=${namespace}`];
  const buildArgv = (args: readonly string[]) => ['kubectl', ...scopeArgs, '--request-timeout=30s', ...args];
  return {
    runJson: async (args, answer, input) => {
      const argv = buildArgv([...args, '--output=json']);
      const read = answer.safeParse(tryParseJson(await runKubectl(argv, environment, input, signal)));
      if (read.success) return read.data;
      const field = read.error.issues[0]?.path.join('.') || 'JSON';
      throw new KubectlFailed(argv.join(' '), `its answer has no ${field}`);
    },
    remove: async (kind, name) => {
      await runKubectl(buildArgv(['delete', kind, name, '--ignore-not-found', '--wait=false']), environment);
    },
  };
}

async function runKubectl(
  argv: readonly string[],
  environment: NodeJS.ProcessEnv,
  input?: unknown,
  signal?: AbortSignal,
): Promise<string> {
  const { status, stdout, stderr } = await runProgram({ argv, environment }, { input: JSON.stringify(input), signal });
  if (status === 0) return stdout.toString();
  throw new KubectlFailed(
    argv.join(' '),
    escapeAndTruncateLine(stderr.split('\n').at(-1) || `it exited with ${status}`),
  );
}
