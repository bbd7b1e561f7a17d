import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Command, Option } from 'commander';
import { ConfigMissing } from '../../config/missing.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { deployedParts, networkIn, OutputsMissing, withParts } from '../../features/setup/deployed-config.ts';
import { takeUp } from '../../features/setup/init-retained.ts';
import { formatTable } from '../../features/shared/format.ts';
import { FileExists, FileNotWritten } from '../../features/shared/new-file.ts';
import { PACKAGE_ROOT } from '../../features/shared/package-root.ts';
import { resolveUserPath } from '../../features/shared/paths.ts';
import { readTextFile } from '../../io/text-file.ts';
import { assertNoForeignFiles, FolderTaken } from '../../local/foreign-files.ts';
import { ledgers } from '../../protocols/ledgers.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';

/** By protocol: the example that becomes the first config. */
const EXAMPLES = new Map(ledgers.flatMap(({ name, example }) => (example === undefined ? [] : [[name, example]])));

const [FIRST = ''] = EXAMPLES.keys();

interface Options {
  readonly protocol: string;
  readonly outputs?: string;
  readonly retained?: boolean;
}

/** Files are never overwritten. */
export function define(command: Command, act: HandlerFactory): void {
  command
    .addOption(
      new Option('--protocol <name>', 'the ledger of the first node').choices([...EXAMPLES.keys()]).default(FIRST),
    )
    .option(
      '--outputs <file>',
      'writes vault and keys of a deployed stack into the config; from `cdk deploy --outputs-file`',
    )
    .option(
      '--retained',
      'before a network is deployed again: writes into the config what the earlier deployment has left on AWS',
    )
    .action(
      act<Options>((shell, options) => {
        if (options.retained === true) return takeUp(shell);
        return options.outputs === undefined ? init(shell, options) : connect(shell, options.outputs);
      }),
    );
}

/** Lets the command line use what `cdk deploy` has made. */
async function connect({ flags, cwd }: CliContext, outputs: string): Promise<CommandResult> {
  const file = resolveUserPath(cwd, flags.config);
  const text = await readTextFile(file).catch((cause: unknown) => {
    throw new ConfigMissing(`the configuration ${file} cannot be read`, 'Name it with --config FILE.', { cause });
  });
  const given = await readTextFile(resolveUserPath(cwd, outputs)).catch((cause: unknown) => {
    const remedy = 'Name the file that `npx cdk deploy --outputs-file FILE` has written.';
    throw new OutputsMissing(`the outputs ${outputs} cannot be read`, remedy, { cause });
  });
  const parts = deployedParts(jsonIn(given), networkIn(text));
  const changed = withParts(text, parts);
  if (changed !== text) await writeFile(file, changed);
  return {
    exit: 0,
    code: 'WRITTEN',
    data: { file, ...parts },
    text: [
      `${changed === text ? 'Already there' : 'Written'} in ${flags.config}: vault, signing and encryption of the deployed stack.`,
      'Now run `ledgerhold doctor`.',
    ],
  };
}

/** Undefined if it is not JSON. */
function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export async function init({ flags, cwd }: CliContext, { protocol }: Options): Promise<CommandResult> {
  const file = resolveUserPath(cwd, flags.config);
  const example = await readFile(
    join(PACKAGE_ROOT, 'examples', EXAMPLES.get(protocol) ?? '', 'ledgerhold.yaml'),
    'utf8',
  );
  const text = example.replace('./vault', await folderBeside(file));
  if (!(await writeNew(file, text))) {
    throw new FileExists(`${file} exists; it was left as it is`, 'Edit it, or name another with --config FILE.');
  }
  const ignore = join(dirname(file), '.gitignore');
  const ignores = await writeNew(ignore, `${SECRET_FILES.join('\n')}\n`);
  const unignored = ignores ? [] : await linesMissing(ignore, SECRET_FILES);
  // An example without encryption has no identity.
  const keep = KEEP_ELSEWHERE.filter(([name]) => name !== 'identity.txt' || text.includes('recipients:'));
  return {
    exit: 0,
    code: 'WRITTEN',
    data: { file, protocol, keepElsewhere: keep.map(([name]) => name), unignored },
    text: [
      `Wrote ${flags.config}${ignores ? ' and .gitignore' : ''}.`,
      'Its comments say which values to change, and how to make your keys. Then run `ledgerhold doctor`.',
      ...(unignored.length === 0 ? [] : [`Add to ${ignore}, so that git ignores secrets: ${unignored.join(' ')}`]),
      'When you have made the keys, copy these files to another place. You need them if this machine is lost:',
      ...formatTable(keep.map(([name, why]) => [`  ${name}`, why])),
    ],
  };
}

const KEEP_ELSEWHERE = [
  ['identity.txt', 'opens the backup: without it nothing can be restored. It is best to delete it here'],
  ['public-key.pem', 'proves that the backup is yours and complete'],
] as const;

/** The files with private keys, as named in the examples and by `keys rotate`. */
const SECRET_FILES = ['signing-key*.pem', 'identity*.txt', 'keys.json'];

/** Writes a new file. Resolves to false if it exists. */
async function writeNew(file: string, text: string): Promise<boolean> {
  try {
    await writeFile(file, text, { flag: 'wx' });
    return true;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw new FileNotWritten(`${file} cannot be written`, 'Choose a folder that you may write to.', { cause });
  }
}

async function linesMissing(file: string, lines: readonly string[]): Promise<string[]> {
  const there = (await readFile(file, 'utf8')).split('\n').map((line) => line.trim());
  return lines.filter((line) => !there.includes(line) && !there.includes(`/${line}`));
}

/** The folder for the first vault. In a checkout of this software `./vault` has source files. Rejects with `FolderTaken`. */
async function folderBeside(file: string): Promise<string> {
  try {
    await assertNoForeignFiles(join(dirname(file), 'vault'));
    return './vault';
  } catch (error) {
    if (!(error instanceof FolderTaken)) throw error;
  }
  await assertNoForeignFiles(join(dirname(file), 'ledgerhold-vault'));
  return './ledgerhold-vault';
}
