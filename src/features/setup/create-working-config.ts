import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Document, isMap, visit } from 'yaml';
import * as z from 'zod';
import { parseConfig } from '#config/parse.ts';
import type { VaultLocation } from '#config/schema.ts';
import { dropFailure, LedgerholdError } from '#core/errors.ts';
import { NetworkName } from '#core/names.ts';
import { MAX_JSON_FILE_BYTES } from '#core/parsing/input-limits.ts';
import { isInstallable } from '#io/postgres/packages/select.ts';
import { formatInstallRemedy, listToolFolders } from '#io/postgres/tool-folder.ts';
import { isWithin, resolveLinks } from '#io/system/links.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import type { Json } from '../shared/json.ts';
import { FileExists, FileNotWritten } from '../shared/system/new-file.ts';
import { MANUAL_FOLDER } from '../shared/system/package-root.ts';
import { resolveUserPath } from '../shared/system/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openStore, parseVaultLocation } from '../shared/vaults.ts';
import {
  assertConfigAbsent,
  chooseFilePrefix,
  chooseUnoccupiedVaultFolder,
  RECIPIENT_PLACEHOLDER,
  toNewConfigJson,
  writeProjectFiles,
} from './create-config.ts';
import { writeIfAbsent } from './create-keys.ts';
import { discoverNodes, unquote } from './discover/addresses.ts';
import { type Discovery, type DiscoveryContext, type DiscoveryRequest, SECRETS_FOLDER } from './discover/discovery.ts';
import { installPostgres } from './install-postgres.ts';
import { NewConfigJson } from './json.ts';
import { listVaultFolders, writeServiceUnit } from './service-unit.ts';

export const WorkingConfigJson = NewConfigJson.extend({
  /** The network's name in the config. */
  network: z.string().optional(),
  found: z.array(z.object({ node: z.string(), title: z.string(), parts: z.array(z.string()) })),
  /** The systemd unit. Null if a file had its name. */
  unit: z.string().nullable(),
  /** The major versions whose programs backups or restore tests need, and this machine lacks. */
  missingPostgres: z.array(z.int()),
  /** What a person must do before the backups start, line by line. */
  steps: z.array(z.string()).optional(),
});
export type WorkingConfig = Json<typeof WorkingConfigJson>;

export interface WorkingConfigRequest extends DiscoveryRequest {
  readonly configFile: string;
  readonly network?: string;
  /** A path or URL. Default: the answer at a terminal, or else a folder beside the config. */
  readonly vault?: string;
}

/**
 * Finds the nodes at the addresses, and writes their config, keys, secrets and service. Writes nothing until every
 * address has answered, and never overwrites a file.
 */
export async function createWorkingConfig(
  ctx: DiscoveryContext,
  request: WorkingConfigRequest,
): Promise<WorkingConfig> {
  const file = ctx.resolvePath(request.configFile);
  const path = (each: string) => resolveUserPath(dirname(file), each);
  await assertConfigAbsent(file);
  if (request.network !== undefined && !NetworkName.safeParse(request.network).success)
    throw new UsageError('--network is not a valid name', 'Write up to 40 lower-case letters, digits and hyphens.');
  const prefix = await chooseFilePrefix(file);
  const discovery = prefixFiles(await discoverNodes({ ...ctx, configFolder: dirname(file) }, request), prefix);
  const { vault, isNamed } = await chooseVault(ctx, request.vault, file, prefix);
  const vaultFolder = vault.folder === undefined ? undefined : path(vault.folder);
  if (vaultFolder !== undefined && isWithin(resolveLinks(vaultFolder), resolveLinks(file)))
    throw new UsageError('the config and its keys would be inside the vault', 'Give --vault a folder of its own.');
  const { vault: opened, probe } = await openStore(vault, { path });
  if (isNamed) await probe(false);
  if ((await opened.stat(FORMAT_KEY)) !== undefined) {
    const remedy = 'To go on with them, run `ledgerhold init --vault URL --public-key FILE`. Or name an empty vault.';
    throw new FileExists(`the vault ${opened.url} has backups already`, remedy);
  }
  const network = request.network ?? discovery.network;
  const template = formatConfig(network, vault, discovery, discovery.testFolder);
  const files = await omitPresentFiles(discovery.files, path);

  // systemd does not start a service whose writable folder is missing.
  for (const folder of [dirname(file), vaultFolder ?? []].flat()) await createFolder(folder);
  if (discovery.testFolder !== undefined) await createFolder(path(discovery.testFolder), 0o700);
  const written = await writeProjectFiles(ctx, { ...request, protocol: discovery.protocol }, template, {
    installations: discovery.installations,
    writeNamedFiles: () => writeDiscoveredFiles(files, path),
  });
  if (vaultFolder === undefined) {
    const message = `The service lacks this shell’s variables. Put the bucket’s into ${SECRETS_FOLDER}/env, as NAME=value.`;
    ctx.report({ type: 'warning', message });
  }
  return {
    ...toNewConfigJson(written),
    network,
    found: [...discovery.found],
    unit: await writeServiceUnit(
      ctx,
      file,
      listVaultFolders({ vault, restoreTests: { dir: discovery.testFolder } }, path),
      discovery.sockets,
    ),
    missingPostgres: await offerMissingPostgres(ctx, discovery.postgresVersions),
    ...(discovery.finish && { steps: await discovery.finish() }),
  };
}

/** The vault of `--vault`, or else of the answer at a terminal, or else a folder beside the config. */
async function chooseVault(
  ctx: DiscoveryContext,
  given: string | undefined,
  file: string,
  prefix: string,
): Promise<{ readonly vault: VaultLocation; readonly isNamed: boolean }> {
  const parse = (address: string) => ({ vault: parseVaultLocation(address, ctx.resolvePath('.')), isNamed: true });
  if (given !== undefined) return parse(given);

  const folder = await chooseUnoccupiedVaultFolder(file, prefix);
  const question = `Where to store the backups: s3://BUCKET?region=REGION, or a folder on another machine; Enter for ${folder}, which is lost with this machine: `;
  const answer = unquote((await ctx.ask?.(question)) ?? '');
  return answer === '' ? { vault: { folder }, isNamed: false } : parse(answer);
}

/** Keeps the secrets and the genesis apart from those of another config in the same folder. */
function prefixFiles(discovery: Discovery, prefix: string): Discovery {
  const rename = (name: string) => (discovery.files.has(name) ? name.replace(/[^/]+$/, `${prefix}$&`) : name);
  const nodes = JSON.parse(JSON.stringify(discovery.nodes), (_, value) => rename(value));
  return { ...discovery, nodes, files: new Map([...discovery.files].map(([name, text]) => [rename(name), text])) };
}

const HEADER = ` Every key is explained in ${MANUAL_FOLDER}/config.md. Paths are relative to this file.
 \`ledgerhold serve\` takes up changes by itself. The name of the network cannot be changed after the first backup.`;

/** The config, with a placeholder for the recipient. Throws `ConfigInvalid` if the discovery is not a valid one. */
export function formatConfig(
  network: string,
  vault: object,
  { protocol, nodes, hasNodeFiles }: Pick<Discovery, 'protocol' | 'nodes' | 'hasNodeFiles'>,
  testFolder?: string,
): string {
  const isChain = protocol === 'ethereum';
  const config = {
    network,
    vault,
    encryption: isChain && hasNodeFiles !== true ? 'none' : { recipients: [RECIPIENT_PLACEHOLDER] },
    signing: { keyFile: './signing-key.pem' },
    nodes,
    ...(!isChain && { retention: { keepLast: 12, daily: 14, weekly: 2 } }),
    restoreTests: { every: isChain ? '1 day' : '7 days', dir: testFolder },
  };
  const document = new Document(config, { aliasDuplicateObjects: false });
  document.commentBefore = HEADER;
  visit(document, (_, node) => {
    if (isMap(node)) node.flow = Object.values(node.toJSON()).every((value) => typeof value !== 'object');
  });
  const text = document.toString({ lineWidth: 0 });
  parseConfig('the new config', text);
  return text;
}

/** Leaves out the files that exist with the same text. Rejects with `FileExists` if one has another. */
async function omitPresentFiles(files: Discovery['files'], path: (name: string) => string) {
  for (const [name, text] of files) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the file is then refused
    if (existsSync(path(name)) && (await readTextFile(path(name), MAX_JSON_FILE_BYTES).catch(() => '')) !== text)
      throw new FileExists(`${path(name)} exists; it was left as it is`, 'Move it away, or use another folder.');
  }
  return [...files].filter(([name]) => !existsSync(path(name)));
}

async function writeDiscoveredFiles(
  files: readonly (readonly [name: string, text: string])[],
  path: (name: string) => string,
): Promise<void> {
  if (files.some(([name]) => name.includes(SECRETS_FOLDER))) {
    await createFolder(path(SECRETS_FOLDER), 0o700);
    await writeIfAbsent(join(path(SECRETS_FOLDER), '.gitignore'), '*\n');
  }
  for (const [name, text] of files)
    await writeIfAbsent(path(name), text, name.includes(SECRETS_FOLDER) ? 0o600 : 0o666);
}

async function createFolder(folder: string, mode = 0o777): Promise<void> {
  await mkdir(folder, { recursive: true, mode }).catch((cause: unknown) => {
    throw new FileNotWritten(`${folder} cannot be created`, 'Choose a folder that you may write to.', { cause });
  });
}

/** Resolves to the versions that are still missing. Downloads only what the person at the terminal agrees to. */
async function offerMissingPostgres(ctx: DiscoveryContext, versions: readonly number[]): Promise<number[]> {
  if (versions.length === 0) return [];
  const installed = await listToolFolders(['pg_dump', 'initdb', 'postgres'], undefined, ctx.childEnv);
  const absent = versions.filter((version) => !installed.some(({ major }) => major === version));
  for (const version of absent.filter((each) => !isInstallable(each)))
    ctx.report({ type: 'warning', message: `Backups need PostgreSQL’s programs. ${formatInstallRemedy(version)}` });
  const missing = absent.filter(isInstallable);
  if (missing.length === 0) return [];
  const question = `Backups and restore tests need PostgreSQL ${missing.join(', ')}. Download it? [Y/n] `;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the config is written, so Ctrl-D only means no
  const answer = await ctx.ask?.(question).catch(dropFailure(UsageError));
  if (answer === undefined || !/^(y|$)/i.test(answer)) return missing;
  try {
    await installPostgres(ctx, missing.map(String));
    return [];
  } catch (error) {
    if (!(error instanceof LedgerholdError) || ctx.signal.aborted) throw error;
    ctx.report({ type: 'warning', message: error.message });
    return missing;
  }
}
