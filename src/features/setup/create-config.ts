import { lstat, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { findPlaceholders } from '../../config/placeholders.ts';
import { assertOnlyVaultFiles, FolderTaken } from '../../local/foreign-files.ts';
import { ledgers } from '../../protocols/ledgers.ts';
import type { BaseContext } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { FileExists } from '../shared/new-file.ts';
import { PACKAGE_ROOT } from '../shared/package-root.ts';
import { createMissingKeys, writeIfAbsent } from './create-keys.ts';
import type { NewConfigJson } from './json.ts';

/** The name of the example that becomes the first config, by protocol. */
const EXAMPLES = new Map(ledgers.flatMap(({ name, example }) => (example === undefined ? [] : [[name, example]])));

/** People know an Ethereum network by its client. */
const ETHEREUM_CLIENTS = ['besu', 'geth', 'quorum'];

export const PROTOCOLS_WITH_EXAMPLE = [...EXAMPLES.keys(), ...ETHEREUM_CLIENTS];

const RECIPIENT_PLACEHOLDER = 'age1-put-your-recipient-here';

export interface NewConfigRequest {
  readonly configFile: string;
  /** One of `PROTOCOLS_WITH_EXAMPLE`. */
  readonly protocol: string;
}

export interface NewConfig extends Json<typeof NewConfigJson> {
  /** The .gitignore next to the config. */
  readonly gitignore: { readonly file: string; readonly isNew: boolean };
}

/** Writes a commented config, its keys, and a .gitignore for them. Never overwrites a file. Rejects with `FileExists`. */
export async function writeExampleConfigAndGitignore(ctx: BaseContext, request: NewConfigRequest): Promise<NewConfig> {
  const file = ctx.resolvePath(request.configFile);
  const exists = new FileExists(`${file} exists; it was left as it is`, 'Edit it, or name another with --config FILE.');
  if (await lstat(file).then(Boolean, () => false)) throw exists;
  const { protocol, example } = await readExample(request);
  const vault = await chooseUnoccupiedVaultFolder(file);
  // In this order, git never sees the keys, and `init` can be repeated after any failure.
  const gitignore = join(dirname(file), '.gitignore');
  const isNew = await writeIfAbsent(gitignore, `${SECRET_FILES.join('\n')}\n`);
  const { keys, recipient } = await createMissingKeys(ctx, dirname(file), {
    signing: example.includes('./signing-key.pem'),
    encryption: example.includes(RECIPIENT_PLACEHOLDER),
  });
  const text = example.replace('./vault', vault).replace(RECIPIENT_PLACEHOLDER, recipient ?? RECIPIENT_PLACEHOLDER);
  if (!(await writeIfAbsent(file, text))) throw exists;
  return {
    file,
    protocol,
    keys,
    placeholderLines: [...new Set(findPlaceholders(file, text).map(({ line }) => line))],
    keepElsewhere: (['identity.txt', 'public-key.pem'] as const).filter((each) =>
      keys.some(({ name }) => name === each),
    ),
    unignored: isNew ? [] : await findMissingLines(gitignore, SECRET_FILES),
    gitignore: { file: gitignore, isNew },
  };
}

async function readExample(request: NewConfigRequest): Promise<{ protocol: string; example: string }> {
  const client = ETHEREUM_CLIENTS.find((name) => name === request.protocol);
  const protocol = client === undefined ? request.protocol : 'ethereum';
  const text = await readFile(join(PACKAGE_ROOT, 'examples', EXAMPLES.get(protocol) ?? '', 'ledgerhold.yaml'), 'utf8');
  return { protocol, example: client === undefined ? text : text.replace(/(?<=^ +client: )\w+/m, client) };
}

export const toNewConfigJson = ({ gitignore: _, ...fields }: NewConfig): Json<typeof NewConfigJson> => fields;

/** The files with private keys, as named in the examples and by `keys rotate`. */
const SECRET_FILES = ['signing-key*.pem', 'identity*.txt', 'keys.json'];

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
