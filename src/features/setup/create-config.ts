import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { getErrorCode } from '../../core/errors.ts';
import { assertOnlyVaultFiles, FolderTaken } from '../../local/foreign-files.ts';
import { ledgers } from '../../protocols/ledgers.ts';
import type { BaseContext } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { FileExists, FileNotWritten } from '../shared/new-file.ts';
import { PACKAGE_ROOT } from '../shared/package-root.ts';
import type { NewConfigJson } from './json.ts';

/** The name of the example that becomes the first config, by protocol. */
const EXAMPLES = new Map(ledgers.flatMap(({ name, example }) => (example === undefined ? [] : [[name, example]])));

export const PROTOCOLS_WITH_EXAMPLE = [...EXAMPLES.keys()];

export interface NewConfigRequest {
  readonly configFile: string;
  /** One of `PROTOCOLS_WITH_EXAMPLE`. */
  readonly protocol: string;
}

export interface NewConfig extends Json<typeof NewConfigJson> {
  /** The .gitignore next to the config. */
  readonly gitignore: { readonly file: string; readonly isNew: boolean };
}

/** Writes a commented config and a .gitignore for the keys. Never overwrites a file. Rejects with `FileExists`. */
export async function writeExampleConfigAndGitignore(
  ctx: BaseContext,
  { configFile, protocol }: NewConfigRequest,
): Promise<NewConfig> {
  const file = ctx.resolvePath(configFile);
  const example = await readFile(
    join(PACKAGE_ROOT, 'examples', EXAMPLES.get(protocol) ?? '', 'ledgerhold.yaml'),
    'utf8',
  );
  const text = example.replace('./vault', await chooseUnoccupiedVaultFolder(file));
  if (!(await writeIfAbsent(file, text))) {
    throw new FileExists(`${file} exists; it was left as it is`, 'Edit it, or name another with --config FILE.');
  }
  const gitignore = join(dirname(file), '.gitignore');
  const isNew = await writeIfAbsent(gitignore, `${SECRET_FILES.join('\n')}\n`);
  return {
    file,
    protocol,
    // An example without encryption has no identity.
    keepElsewhere: text.includes('recipients:') ? ['identity.txt', 'public-key.pem'] : ['public-key.pem'],
    unignored: isNew ? [] : await findMissingLines(gitignore, SECRET_FILES),
    gitignore: { file: gitignore, isNew },
  };
}

export const toNewConfigJson = ({ gitignore: _, ...fields }: NewConfig): Json<typeof NewConfigJson> => fields;

/** The files with private keys, as named in the examples and by `keys rotate`. */
const SECRET_FILES = ['signing-key*.pem', 'identity*.txt', 'keys.json'];

/** Writes a new file. Resolves to false if it exists. */
async function writeIfAbsent(file: string, text: string): Promise<boolean> {
  try {
    await writeFile(file, text, { flag: 'wx' });
    return true;
  } catch (cause) {
    if (getErrorCode(cause) === 'EEXIST') return false;
    throw new FileNotWritten(`${file} cannot be written`, 'Choose a folder that you may write to.', { cause });
  }
}

async function findMissingLines(file: string, lines: readonly string[]): Promise<string[]> {
  const present = (await readFile(file, 'utf8')).split('\n').map((line) => line.trim());
  return lines.filter((line) => !present.includes(line) && !present.includes(`/${line}`));
}

/** Picks a folder next to the config: `./vault`, unless it has other files. Rejects with `FolderTaken`. */
async function chooseUnoccupiedVaultFolder(file: string): Promise<string> {
  try {
    await assertOnlyVaultFiles(join(dirname(file), 'vault'));
    return './vault';
  } catch (error) {
    if (!(error instanceof FolderTaken)) throw error;
  }
  await assertOnlyVaultFiles(join(dirname(file), 'ledgerhold-vault'));
  return './ledgerhold-vault';
}
