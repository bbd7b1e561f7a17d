import { fileURLToPath } from 'node:url';
import type { VaultLocation } from '../../config/schema.ts';
import { Instant, toInstant } from '../../core/names.ts';
import type { Vault, VaultJanitor } from '../../core/vault.ts';
import { createFolderJanitor, createFolderVault } from '../../local/folder-vault.ts';
import { assertOnlyVaultFiles, FolderTaken } from '../../local/foreign-files.ts';
import { assertRecordedDiskStillMounted, recordMountPoint } from '../../local/mounted.ts';
import { assertFileSystemSupportsVault } from '../../local/probe-disk.ts';
import { findStateFolders } from '../../local/state-folder.ts';
import { VaultReadOnly, viewVaultAsOf } from '../../vault/as-of.ts';
import { FORMAT_KEY } from '../../vault/layout.ts';
import { type LoadedConfig } from './config.ts';
import { resolveUserPath } from './paths.ts';
import { UsageError } from './usage-error.ts';

/**
 * What a command has seen in its folder vaults, by path. `serve` opens a vault anew for each run, and must not take one
 * that has vanished for a new one. The key is the path resolver, which lives as long as the command's config.
 */
const seenByCommand = new WeakMap<object, Map<string, Set<string>>>();

function openFolderVault(folder: string, toAbsolutePath: (relative: string) => string): Vault {
  const path = toAbsolutePath(folder);
  const seenByPath = seenByCommand.get(toAbsolutePath) ?? new Map<string, Set<string>>();
  const seenNames = seenByPath.get(path) ?? new Set<string>();
  seenByCommand.set(toAbsolutePath, seenByPath.set(path, seenNames));
  return createFolderVault(path, seenNames);
}

/** Opens a vault. Makes no calls, so it does not show if the vault can be reached. */
export async function openVault(location: VaultLocation, toAbsolutePath: (relative: string) => string): Promise<Vault> {
  if (location.folder !== undefined) return openFolderVault(location.folder, toAbsolutePath);
  const { openS3Vault } = await import('../../aws/open.ts');
  const vault = openS3Vault(location.s3);
  return location.s3.asOf === undefined ? vault : viewVaultAsOf(vault, location.s3.asOf);
}

/**
 * Opens a vault for writing. For a new vault, first checks that the location is suitable. Rejects with `FolderTaken`,
 * `VaultUnfit` or `VaultUnavailable`.
 */
export async function openWritableVault(
  location: VaultLocation,
  toAbsolutePath: (relative: string) => string,
): Promise<Vault> {
  assertNotReadOnly(location);
  const vault = await openVault(location, toAbsolutePath);
  if (location.folder === undefined || (await vault.stat(FORMAT_KEY)) === undefined)
    await checkVaultLocationSuitability(location, toAbsolutePath);
  if (location.folder !== undefined)
    await recordMountPoint(findMountStateFolders(toAbsolutePath).current, toAbsolutePath(location.folder));
  return vault;
}

/** Throws `VaultReadOnly` if the location has `asOf`. */
export function assertNotReadOnly({ s3 }: VaultLocation): void {
  if (s3?.asOf !== undefined) throw new VaultReadOnly(`s3://${s3.bucket}`, s3.asOf);
}

const findMountStateFolders = (toAbsolutePath: (relative: string) => string) =>
  findStateFolders(toAbsolutePath('.'), 'mounts');

/** Tests whether a folder or bucket can hold a vault. False if no test write was made, as on AWS. */
export async function checkVaultLocationSuitability(
  { folder, s3 }: VaultLocation,
  toAbsolutePath: (relative: string) => string,
  shouldRetest = false,
): Promise<boolean> {
  if (folder === undefined)
    return (await import('../../aws/open-bucket.ts')).testS3CompatibilityByAddress(s3, shouldRetest);
  const target = toAbsolutePath(folder);
  await assertFileSystemSupportsVault(target);
  if ((await createFolderVault(target).stat(FORMAT_KEY)) !== undefined) return true;
  await assertDiskStillMounted({ folder }, toAbsolutePath);
  await assertOnlyVaultFiles(target);
  // Look for a vault that an earlier version, which did not expand `~`, created in a folder literally named `~`.
  const before = toAbsolutePath(`./${folder}`);
  if (!folder.startsWith('~') || (await createFolderVault(before).stat(FORMAT_KEY)) === undefined) return true;
  throw new FolderTaken(`an earlier version created the vault in ${before}`, `Move it to ${target}.`);
}

/** For a folder without a vault: rejects with `VaultUnavailable` if it was on a disk that is not mounted now. */
export async function assertDiskStillMounted(
  { folder }: VaultLocation,
  toAbsolutePath: (relative: string) => string,
): Promise<void> {
  if (folder === undefined) return;
  const { current, others } = findMountStateFolders(toAbsolutePath);
  for (const each of [current, ...others]) await assertRecordedDiskStillMounted(each, toAbsolutePath(folder));
}

/** The vault of a plan, unless the user names another one. If the config has the same vault, uses its settings for it. */
export async function openPlanVault(
  { access, findConfig, resolvePath, watchVault }: PlanVaultContext,
  plan: { readonly vault: string },
): Promise<Vault> {
  const address = access.vault ?? plan.vault;
  const named = await openVault(parseVaultLocation(address, resolvePath('.')), (each) => each);
  const loaded = hasBucketSettings(address) ? undefined : findConfig();
  const configured = loaded && (await openVault(loaded.config.vault, loaded.path));
  return configured?.url === named.url ? (watchVault?.(configured) ?? configured) : named;
}

/** Whether a vault's address has a Region or an endpoint. `Vault.url`, and thus a plan, has neither. */
export const hasBucketSettings = (address: string): boolean => /^s3:.*\?/i.test(address);

interface PlanVaultContext {
  readonly watchVault?: (vault: Vault) => Vault;
  readonly access: { readonly vault?: string };
  readonly findConfig: () => LoadedConfig | undefined;
  readonly resolvePath: (path: string) => string;
}

/** Opens a vault for deleting. Only retention needs this. */
export async function openJanitor(
  location: VaultLocation,
  toAbsolutePath: (relative: string) => string,
): Promise<VaultJanitor> {
  assertNotReadOnly(location);
  if (location.folder !== undefined) return createFolderJanitor(toAbsolutePath(location.folder));
  const { openS3Janitor } = await import('../../aws/open.ts');
  return openS3Janitor(location.s3);
}

/** Reads the address of a vault: a path, `file:///…`, or `s3://bucket/prefix?region=…&endpoint=…`. */
export function parseVaultLocation(text: string, cwd: string): VaultLocation {
  // Anything that starts with `s3:` or `file:` is a URL, so that a typo like `s3:/bucket` is not taken for a folder.
  if (!/^([a-z0-9]+:\/\/|s3:|file:)/i.test(text)) return { folder: resolveUserPath(cwd, text) };
  const url = URL.parse(text);
  if (url?.protocol === 'file:' && url.host === '') return { folder: fileURLToPath(url) };
  if (url?.protocol !== 's3:' || url.hostname === '') {
    throw new UsageError(`"${text}" is not the address of a vault`, 'Give a path, file:///… or s3://bucket/prefix.');
  }
  const { region, endpoint, pathStyle, ...others } = Object.fromEntries(url.searchParams);
  // A misspelt `asOf` must not pass for one that works.
  const [, asOf] = Object.entries(others).find(([name]) => /^as.?of$/i.test(name)) ?? [];
  if (asOf !== undefined && !Instant.safeParse(asOf).success)
    throw new UsageError(`"${asOf}" is not a time in UTC`, 'Write it like asOf=2026-11-21T08:00:00Z.');
  const prefix = decodeURIComponent(url.pathname.replace(/^\//, ''));
  return {
    s3: {
      bucket: url.hostname,
      ...(prefix === '' ? {} : { prefix }),
      ...(region === undefined ? {} : { region }),
      ...(asOf === undefined ? {} : { asOf }),
      ...(endpoint === undefined ? {} : { endpoint, pathStyle: pathStyle !== 'false' }),
    },
  };
}

/** The reverse of `parseVaultLocation`. Unlike `Vault.url`, it has the Region and the endpoint. */
export function formatVaultLocation({ folder, s3 }: VaultLocation, toAbsolutePath: (path: string) => string): string {
  if (s3 === undefined) return toAbsolutePath(folder);
  const { bucket, prefix = '', region, endpoint, pathStyle } = s3;
  const asOf = s3.asOf && toInstant(new Date(s3.asOf));
  const settings = Object.entries({
    region,
    endpoint,
    asOf,
    ...(endpoint && pathStyle === false && { pathStyle: 'false' }),
  });
  const encode = (text: string) => encodeURIComponent(text).replace(/%2F|%3A/g, decodeURIComponent);
  const query = settings.flatMap(([name, value]) => (value === undefined ? [] : `${name}=${encode(value)}`)).join('&');
  return `s3://${bucket}/${encode(prefix)}${query === '' ? '' : `?${query}`}`;
}

/** The address by which a printed command reaches the vault of this command. */
export function formatVaultAddress({ access, findConfig }: PlanVaultContext, { url }: Pick<Vault, 'url'>): string {
  if (access.vault !== undefined) return hasBucketSettings(access.vault) ? access.vault : url;
  const location = findConfig()?.config.vault;
  return location?.s3 === undefined ? url : formatVaultLocation(location, String);
}
