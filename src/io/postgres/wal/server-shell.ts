import { defineCaptureFailure } from '#core/sets/receipts.ts';
import { runProgram } from '../../process/program.ts';
import type { Stanza } from './backrest.ts';
import type { RepositoryOptions } from './repository.ts';
import { decodeServerText, encodeServerText } from './server-text.ts';

export const ServerCommandFailed = defineCaptureFailure(
  'ServerCommandFailed',
  'external',
  (stanza: string, why: string) => [
    `a command on the server of stanza ${stanza} failed: ${why}`,
    'Correct that for PostgreSQL’s user, behind `via` if there is one, and run this again.',
  ],
);

/** Runs a script where pgBackRest runs, and resolves to its output. Rejects with `ServerCommandFailed`. */
export type ServerShell = (script: string, timeoutSeconds?: number, endsWithProcess?: boolean) => Promise<string>;

/** Scripts go through standard input, so that no list of processes shows a passphrase. Not so with `endsWithProcess`. */
export const openServerShell =
  ({ stanza, via }: Stanza, { environment, signal }: RepositoryOptions): ServerShell =>
  async (script, timeoutSeconds = 120, endsWithProcess = false) => {
    const input = `{ cd /\n${script}\nprintf .; } </dev/null\n`;
    const argv = [...via, 'sh', ...(endsWithProcess ? ['-ec', input] : ['-es'])];
    const options = { input: encodeServerText(input), signal, timeoutSeconds, endsWithProcess };
    const { status, stdout, stderr } = await runProgram({ argv, environment }, options);
    if (status === 0 && stdout.length > 0) return decodeServerText(stdout).slice(0, -1);
    const why = status === 0 ? '`via` does not pass on its standard input' : `it exited with ${status}`;
    throw new ServerCommandFailed(stanza, stderr.trim() || why);
  };

/** Reads those of the files that can be read. `patterns` are words for the shell. */
export async function readServerFiles(shell: ServerShell, patterns: readonly string[]): Promise<Map<string, string>> {
  const output = await shell(
    `for f in ${patterns.join(' ')}; do if [ -f "$f" ] && [ -r "$f" ]; then printf '%s\\0' "$f"; cat "$f"; printf '\\0'; fi; done`,
  );
  const fields = output.split('\0').slice(0, -1);
  return new Map(fields.flatMap((path, at) => (at % 2 === 0 ? [[path, fields[at + 1] ?? '']] : [])));
}
