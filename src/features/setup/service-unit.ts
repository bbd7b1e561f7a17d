import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Config } from '#config/schema.ts';
import { readUserName } from '#io/system/user.ts';
import type { BaseContext } from '../shared/context.ts';
import { MANUAL_FOLDER, PACKAGE_ROOT } from '../shared/system/package-root.ts';
import { writeIfAbsent } from './create-keys.ts';
import { SECRETS_FOLDER } from './discover/discovery.ts';
import { getServiceUnitFile, LOGIN_FOLDERS, listLoginFolders } from './paths.ts';

/** Root starts the PostgreSQL of a restore test as another user. */
const ROOT_CAPABILITIES = 'CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_KILL CAP_SETGID CAP_SETUID';

const escapeSpecifiers = (text: string): string => text.replaceAll('%', '%%');
const quote = (text: string): string => JSON.stringify(escapeSpecifiers(text));

export interface WrittenPlaces extends Pick<Config, 'vault' | 'secondVault'> {
  readonly restoreTests?: { readonly dir?: string | undefined } | undefined;
}

/** The folders that the service must write. With a minus sign, it also starts while a folder is missing. */
export function listVaultFolders(
  { vault, secondVault, restoreTests }: WrittenPlaces,
  toAbsolutePath: (path: string) => string,
): string[] {
  const first = vault.folder === undefined ? [] : [toAbsolutePath(vault.folder)];
  const optional = [secondVault?.folder, restoreTests?.dir].filter((folder) => folder !== undefined);
  return [...first, ...optional.map((folder) => `-${toAbsolutePath(folder)}`)];
}

/**
 * Writes the example's systemd unit beside the config, for this user and this installation. Resolves to its path, or to
 * null if another file has that name.
 */
export async function writeServiceUnit(
  { childEnv, report }: BaseContext,
  configFile: string,
  vaultFolders: readonly string[],
  sockets: readonly string[] = [],
): Promise<string | null> {
  const folder = dirname(configFile);
  const command = [process.execPath, join(PACKAGE_ROOT, 'dist/ledgerhold.js'), 'serve', '--config', configFile];
  const writable = ['/var/lib/ledgerhold', ...vaultFolders];
  const isInTemp = [...command, ...writable, ...sockets].some((path) => /^-?(\/var)?\/tmp(\/|$)/.test(path));
  // Restore tests start the node's programs, and Besu's start script looks for Java by JAVA_HOME.
  const inherited = ['PATH', 'JAVA_HOME', ...LOGIN_FOLDERS.map(({ variable }) => variable)].filter(
    (name) => childEnv[name],
  );
  // With a minus sign, the service also starts if the folder is missing.
  const logins = listLoginFolders(childEnv).map((login) => quote(`-${login.folder}`));
  const settings: Readonly<Record<string, string>> = {
    Documentation: `file:${escapeSpecifiers(encodeURI(join(MANUAL_FOLDER, 'one-machine/set-up.md')))}`,
    ExecStart: command.map((word) => quote(word).replaceAll('$', '$$$$')).join(' '),
    User: [readUserName(), ...inherited.map((name) => `Environment=${quote(`${name}=${childEnv[name]}`)}`)].join('\n'),
    EnvironmentFile: `-${escapeSpecifiers(join(folder, SECRETS_FOLDER, 'env'))}`,
    ReadWritePaths: writable.map(quote).join(' '),
    ProtectHome: `read-only\n# For password commands.\nReadWritePaths=${logins.join(' ')}`,
    ...(isInTemp && { PrivateTmp: 'no\nReadWritePaths=/tmp' }),
    ...(process.getuid?.() === 0 && { CapabilityBoundingSet: ROOT_CAPABILITIES }),
  };
  const example = await readFile(join(PACKAGE_ROOT, 'examples/systemd/ledgerhold.service'), 'utf8');
  const unit = example
    .slice(example.indexOf('[Unit]'))
    .replace(/^(\w+)=.*$/gm, (line, key: string) => (key in settings ? `${key}=${settings[key]}` : line));
  const file = getServiceUnitFile(configFile);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the next lines warn of the file
  if ((await writeIfAbsent(file, unit)) || (await readFile(file, 'utf8').catch(() => '')) === unit) return file;
  const message = `${file} was left as it is. Check that it has ReadWritePaths=${settings['ReadWritePaths']}`;
  report({ type: 'warning', message });
  return null;
}
