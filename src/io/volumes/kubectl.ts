import { text } from 'node:stream/consumers';
import type * as z from 'zod';
import { toPrintableLine } from '../../core/printable.ts';
import { startProgram } from '../postgres/program.ts';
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
  signal?.throwIfAborted();
  const program = startProgram({ argv, environment });
  const stop = () => void program.stop();
  signal?.addEventListener('abort', stop, { once: true });
  try {
    program.stdin.end(input === undefined ? '' : JSON.stringify(input));
    const answer = await text(program.stdout);
    const { status, stderr: said } = await program.ended;
    signal?.throwIfAborted();
    if (status === 0) return answer;
    throw new KubectlFailed(argv.join(' '), toPrintableLine(said.split('\n').at(-1) || `it exited with ${status}`));
  } finally {
    signal?.removeEventListener('abort', stop);
  }
}

function tryParseJson(answer: string): unknown {
  try {
    return JSON.parse(answer);
  } catch {
    return undefined;
  }
}
