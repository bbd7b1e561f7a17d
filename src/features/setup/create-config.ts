import { existsSync } from 'node:fs';
import { lstat, readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import { findPlaceholders } from '#config/placeholders.ts';
import { assertOnlyVaultFiles, FolderTaken } from '#local/folder/foreign-files.ts';
import { ledgers } from '#protocols/ledgers.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import type { Installations } from '../shared/advice/splice-page.ts';
import type { BaseContext } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { FileExists } from '../shared/system/new-file.ts';
import { PACKAGE_ROOT } from '../shared/system/package-root.ts';
import { resolveUserPath } from '../shared/system/paths.ts';
import { createMissingKeys, writeIfAbsent } from './create-keys.ts';
import type { NewConfigJson } from './json.ts';
import { type GitProtection, keepOutOfGit } from './keep-out-of-git.ts';
import { getConfigName } from './paths.ts';
import { keepEarlierRecoveryPage, writeRecoveryPage } from './write-page.ts';

/** The name of the example that becomes the first config, by protocol. */
const EXAMPLES = new Map(ledgers.flatMap(({ name, example }) => (example === undefined ? [] : [[name, example]])));

/** People know an Ethereum network by its client. */
const ETHEREUM_CLIENTS = ['besu', 'geth', 'quorum'];

export const PROTOCOLS_WITH_EXAMPLE = [...EXAMPLES.keys(), ...ETHEREUM_CLIENTS];

export const RECIPIENT_PLACEHOLDER = 'age1-put-your-recipient-here';

export interface NewConfigRequest {
  readonly configFile: string;
  /** One of `PROTOCOLS_WITH_EXAMPLE`. */
  readonly protocol: string;
}

export interface NewConfig extends Json<typeof NewConfigJson>, Pick<GitProtection, 'gitignore'> {}

/** Writes a commented config, its keys, and a .gitignore for them. Overwrites no file. Rejects with `FileExists`. */
export async function writeExampleProject(ctx: BaseContext, request: NewConfigRequest): Promise<NewConfig> {
  const file = ctx.resolvePath(request.configFile);
  await assertConfigAbsent(file);
  const { protocol, example } = await readExample(request.protocol);
  const vault = await chooseUnoccupiedVaultFolder(file);
  const written = await writeProjectFiles(ctx, { ...request, protocol }, example.replace('./vault', vault));
  const vaultPath = resolveUserPath(dirname(file), vault);
  if (written.keys.some(({ isNew }) => isNew) && existsSync(join(vaultPath, FORMAT_KEY))) {
    const command = ctx.formatCommand(['init'], { vault: vaultPath, publicKey: ['FILE'] });
    const message = `${vault} has backups, and the new keys are not theirs. To go on with them, remove the new files and run \`${command}\`.`;
    ctx.report({ type: 'warning', message });
  }
  return written;
}

interface ProjectExtras {
  readonly installations?: Installations | undefined;
  /** Writes the other files that the config names, such as its secrets. */
  readonly writeNamedFiles?: () => Promise<void>;
}

/** Writes `template` as the config, with the keys that it names, their .gitignore and the recovery page. */
export async function writeProjectFiles(
  ctx: BaseContext,
  request: NewConfigRequest,
  template: string,
  { installations, writeNamedFiles }: ProjectExtras = {},
): Promise<NewConfig> {
  const { protocol } = request;
  const file = ctx.resolvePath(request.configFile);
  const wanted = {
    signing: template.includes('./signing-key.pem'),
    encryption: template.includes(RECIPIENT_PLACEHOLDER),
  };
  const keyFiles = [wanted.signing && 'signing-key.pem', wanted.encryption && 'identity.txt'].filter(
    (name) => name !== false,
  );

  // In this order, git never sees the keys, and `init` can be repeated after any failure.
  const { gitignore, unignored } = await keepOutOfGit(ctx, file, parse(template), keyFiles);
  await writeNamedFiles?.();
  const { keys, recipient } = await createMissingKeys(ctx, dirname(file), wanted);
  const text = template.replace(RECIPIENT_PLACEHOLDER, recipient ?? RECIPIENT_PLACEHOLDER);
  await writeNewConfig(file, text);
  const path = (each: string) => resolveUserPath(dirname(file), each);
  const source = { configFile: request.configFile, path, config: parse(text), installations };
  await keepEarlierRecoveryPage(ctx, source);
  return {
    file,
    protocol,
    keys,
    placeholderLines: [...new Set(findPlaceholders(file, text).map(({ line }) => line))],
    keepElsewhere: (['identity.txt', 'public-key.pem'] as const).filter((each) =>
      keys.some(({ name }) => name === each),
    ),
    unignored,
    gitignore,
    page: await writeRecoveryPage(source),
  };
}

const createExistsError = (file: string, remedy = 'Edit it, or name another with --config FILE.') =>
  new FileExists(`${file} exists; it was left as it is`, remedy);

export async function assertConfigAbsent(file: string, remedy?: string): Promise<void> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- writing the file reports the failure
  if (await lstat(file).then(Boolean, () => false)) throw createExistsError(file, remedy);
}

export async function writeNewConfig(file: string, text: string): Promise<void> {
  if (!(await writeIfAbsent(file, text))) throw createExistsError(file);
}

/** `choice` is one of `PROTOCOLS_WITH_EXAMPLE`. */
export async function readExample(choice: string): Promise<{ protocol: string; example: string }> {
  const client = ETHEREUM_CLIENTS.find((name) => name === choice);
  const protocol = client === undefined ? choice : 'ethereum';
  const text = await readFile(join(PACKAGE_ROOT, 'examples', EXAMPLES.get(protocol) ?? '', 'ledgerhold.yaml'), 'utf8');
  return { protocol, example: client === undefined ? text : text.replace(/(?<=^ +client: )\w+/m, client) };
}

export const toNewConfigJson = ({ gitignore: _, ...fields }: NewConfig): Json<typeof NewConfigJson> => fields;

/** Keeps the files of a new config apart from those of another in its folder: `b-` for b.yaml. Empty if it is alone. */
export async function chooseFilePrefix(file: string): Promise<string> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- no existing file is overwritten, whatever its name
  const names = (await readdir(dirname(file)).catch(() => [])).filter((name) => /\.ya?ml$/.test(name));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- no existing file is overwritten, whatever its name
  const texts = await Promise.all(names.map((name) => readFile(join(dirname(file), name), 'utf8').catch(() => '')));
  return texts.some((text) => /^vault:/m.test(text)) ? `${getConfigName(file)}-` : '';
}

/** Picks a folder next to the config: `./vault` with its prefix, unless that has other files. Rejects with `FolderTaken`. */
export async function chooseUnoccupiedVaultFolder(file: string, prefix = ''): Promise<string> {
  const name = `${prefix}vault`;
  try {
    await assertOnlyVaultFiles(join(dirname(file), name));
    return `./${name}`;
  } catch (error) {
    if (!(error instanceof FolderTaken)) throw error;
  }
  await assertOnlyVaultFiles(join(dirname(file), `ledgerhold-${name}`));
  return `./ledgerhold-${name}`;
}
