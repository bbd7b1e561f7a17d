import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { PROGRAM, waitForResult } from './cli/fixture.ts';

const RECIPIENT = /age1[^\s,\]]*/;

/** Reads the code blocks of a page under docs/, or of one of its `##` sections. */
export function readCodeBlocks(page: string, language: string, section?: string): string[] {
  const whole = readFileSync(join(import.meta.dirname, '../../docs', page), 'utf8');
  const text = section === undefined ? whole : whole.split(`\n## ${section}\n`)[1]?.split(/^## /m)[0];
  if (text === undefined) throw new Error(`${page} has no section "${section}"`);
  return [...text.matchAll(/^ *```(\w*)\n(.*?)^ *```$/gms)]
    .filter(([, name]) => name === language)
    .map(([, , block = '']) => block.trim());
}

interface GuideOptions {
  /** Where the page's config is. Default: its first YAML block. */
  readonly section?: string;
  /** Maps the page's example addresses and paths to the test's own. */
  readonly places?: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
  /** Files to create before `init`, by name. */
  readonly files?: Readonly<Record<string, string>>;
  /** Further programs on PATH, by name. */
  readonly programs?: Readonly<Record<string, string>>;
}

/** An empty folder in which somebody follows a page of the manual. */
export interface Guide extends AsyncDisposable {
  readonly home: string;
  /** Pastes blocks into a shell, and resolves to their output. Rejects at the first command that fails. */
  run(...blocks: readonly string[]): Promise<string>;
  /** Pastes the next blocks of the page, up to the one that contains `text`. */
  runThrough(text: string): Promise<string>;
  /** The blocks that `runThrough` has not reached. */
  readonly remaining: readonly string[];
  editConfig(edit: (yaml: string) => string): Promise<void>;
}

/** Runs the page's first block, which is `init`, and replaces an example config with the page's. */
export async function startGuide(page: string, options: GuideOptions = {}): Promise<Guide> {
  const { section, places = {}, programs = {} } = options;
  const substitute = (text: string) =>
    Object.entries(places).reduce((result, [theirs, ours]) => result.replaceAll(theirs, ours), text);
  const [init = '', ...remaining] = readCodeBlocks(page, 'sh', section);
  const config = substitute(readCodeBlocks(page, 'yaml', section)[0] ?? '');
  if (!/^ledgerhold init.*$/.test(init)) throw new Error(`${page} must start with init alone, not: ${init}`);

  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-guide-'));
  const home = join(folder, 'home');
  const bin = join(folder, 'bin');
  await Promise.all([mkdir(home), mkdir(bin)]);
  await writeFile(join(bin, 'ledgerhold'), `#!/bin/sh\nexec '${process.execPath}' '${PROGRAM}' "$@"\n`, {
    mode: 0o755,
  });
  for (const [name, path] of Object.entries(programs)) await symlink(path, join(bin, name));
  const env = { ...process.env, ...options.env, PATH: `${bin}${delimiter}${process.env['PATH']}` };

  const run = async (...blocks: readonly string[]) => {
    const script = assertLoopback(substitute(blocks.join('\n')));
    const shell = spawn('/bin/bash', ['-exo', 'pipefail', '-c', `exec 2>&1\n${script}`], { cwd: home, env });
    const { status, stdout } = await waitForResult(shell);
    if (status !== 0) throw new Error(`${page}: a command exited with ${status}\n${stdout}`);
    return stdout;
  };
  const editConfig = async (edit: (yaml: string) => string) => {
    const file = join(home, 'ledgerhold.yaml');
    await writeFile(file, assertLoopback(edit(await readFile(file, 'utf8'))));
  };
  const remove = () => rm(folder, { recursive: true, force: true });
  try {
    for (const [name, text] of Object.entries(options.files ?? {})) await writeFile(join(home, name), text);
    await run(init);
    if (!init.includes('://'))
      await editConfig((template) => `${config.replace(RECIPIENT, /age1\w{58}/.exec(template)?.[0] ?? '')}\n`);
  } catch (error) {
    await remove();
    throw error;
  }
  return {
    home,
    run,
    remaining,
    editConfig,
    runThrough: (text) => {
      const last = remaining.findIndex((block) => block.includes(text));
      if (last < 0) throw new Error(`${page} has no further block with "${text}"`);
      return run(...remaining.splice(0, last + 1));
    },
    [Symbol.asyncDispose]: remove,
  };
}

/** A page may get a new example address, which no test may call. An `audience` only looks like one. */
function assertLoopback(text: string): string {
  const [outside] = /(?<!audience: )\b[a-z][a-z0-9]*:\/\/(?!(?:[^@\s]*@)?127\.0\.0\.1[:/])\S+/.exec(text) ?? [];
  if (outside !== undefined) throw new Error(`Add ${outside} to the test's places.`);
  return text;
}
