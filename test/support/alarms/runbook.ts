import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type AlarmName, getRunbookPath } from '#core/alarms/alarms.ts';

const ROOT = join(import.meta.dirname, '../../..');

/** The `sh` blocks of one section of a runbook. */
export async function readRunbookCommands(alarm: AlarmName, section: 'Look' | 'Do'): Promise<string[]> {
  const text = await readFile(join(ROOT, getRunbookPath(alarm)), 'utf8');
  const [, part = ''] = text.split(`## ${section}\n`);
  const own = part.split(/^## /m)[0] ?? '';
  return [...own.matchAll(/^( *)```sh\n([^]*?)^ *```$/gm)].map(([, indent = '', block = '']) =>
    block.replaceAll(new RegExp(`^${indent}`, 'gm'), '').trim(),
  );
}

/** The shell in which a runbook's commands run, and the values for their placeholders. */
export interface RunbookReader {
  readonly env: NodeJS.ProcessEnv;
  readonly cwd: string;
  /** Values by placeholder, such as `NETWORK`. */
  readonly knows: Readonly<Record<string, string>>;
  /** By placeholder: a pattern that extracts its value from the output of earlier commands. */
  readonly finds?: Readonly<Record<string, RegExp>>;
}

/**
 * Runs the commands of the *Look* section in order, filling placeholders from `knows` and `finds`. Resolves to all
 * their output. Rejects if a command fails, or if a pattern of `finds` does not match.
 */
export async function runLookSection(alarm: AlarmName, reader: RunbookReader): Promise<string> {
  let output = '';
  for (const block of await readRunbookCommands(alarm, 'Look')) {
    for (const command of block.split(/(?<!\\|\|)\n(?! )/))
      output += await runShellCommand(fillPlaceholders(command, reader, output), reader);
  }
  return output;
}

function fillPlaceholders(command: string, { knows, finds = {} }: RunbookReader, output: string): string {
  return command.replaceAll(/\b[A-Z]{2,}(?:_[A-Z]+)*(?=\b|_[A-Z]?[a-z])/g, (word) => {
    const found = finds[word];
    if (found === undefined) return knows[word] ?? word;
    const value = found.exec(output)?.[1];
    if (value === undefined) throw new Error(`no value for ${word} in: ${command}\nThe output so far: ${output}`);
    return value;
  });
}

/** Resolves to the command's stdout and stderr. */
export async function runShellCommand(
  command: string,
  { env, cwd }: Pick<RunbookReader, 'env' | 'cwd'>,
): Promise<string> {
  const child = spawn('sh', ['-eu', '-c', command], { env, cwd, stdio: ['ignore', 'pipe', 'pipe'] });
  const printed: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => printed.push(chunk));
  const status = await new Promise<number | null>((resolve) => child.on('close', resolve));
  const text = Buffer.concat(printed).toString();
  // Ledgerhold's exit codes 1 and 3 report a finding, which a runbook expects.
  const expectedCodes = command.startsWith('ledgerhold ') ? [0, 1, 3] : [0];
  if (!expectedCodes.includes(status ?? -1)) throw new Error(`${command}\nended with ${status}: ${text}`);
  return text;
}
