import { text } from 'node:stream/consumers';
import type * as z from 'zod';
import { printable } from '../../core/printable.ts';
import { startProgram } from '../postgres/program.ts';
import { KubectlFailed } from './errors.ts';

export interface Cluster {
  readonly namespace: string;
  /** Of the kubeconfig. Default: its current one. */
  readonly context?: string | undefined;
}

/** Calls of `kubectl` in one namespace. They reject with `KubectlFailed`. */
export interface Kubectl {
  /** `input`: an object for `--filename=-`. */
  ask<T>(args: readonly string[], answer: z.ZodType<T>, input?: unknown): Promise<T>;
  /** Does not wait until it is gone, and may be repeated. Works after the signal too. */
  remove(kind: string, name: string): Promise<void>;
}

export function kubectlOn(
  { namespace, context }: Cluster,
  environment: NodeJS.ProcessEnv,
  signal: AbortSignal,
): Kubectl {
  const place = [...(context === undefined ? [] : [`--context=${context}`]), `--namespace=${namespace}`];
  const wordsOf = (args: readonly string[]) => ['kubectl', ...place, '--request-timeout=30s', ...args];
  return {
    ask: async (args, answer, input) => {
      const words = wordsOf([...args, '--output=json']);
      const read = answer.safeParse(jsonOf(await printed(words, environment, input, signal)));
      if (read.success) return read.data;
      const field = read.error.issues[0]?.path.join('.') || 'JSON';
      throw new KubectlFailed(words.join(' '), `its answer has no ${field}`);
    },
    remove: async (kind, name) => {
      await printed(wordsOf(['delete', kind, name, '--ignore-not-found', '--wait=false']), environment);
    },
  };
}

async function printed(
  words: readonly string[],
  environment: NodeJS.ProcessEnv,
  input?: unknown,
  signal?: AbortSignal,
): Promise<string> {
  signal?.throwIfAborted();
  const program = startProgram({ words, environment });
  const stop = () => void program.stop();
  signal?.addEventListener('abort', stop, { once: true });
  try {
    program.stdin.end(input === undefined ? '' : JSON.stringify(input));
    const answer = await text(program.stdout);
    const { status, said } = await program.ended;
    signal?.throwIfAborted();
    if (status === 0) return answer;
    throw new KubectlFailed(words.join(' '), printable(said.split('\n').at(-1) || `it ended with ${status}`));
  } finally {
    signal?.removeEventListener('abort', stop);
  }
}

function jsonOf(answer: string): unknown {
  try {
    return JSON.parse(answer);
  } catch {
    return undefined;
  }
}
