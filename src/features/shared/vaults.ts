import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { Config, VaultLocation } from '#config/schema.ts';
import { findSecretReferences, readSecret } from '#config/secrets.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { LedgerholdError, tryOrUndefined } from '#core/errors.ts';
import { parseExactTime } from '#core/time/parse-time.ts';
import { isSameVault, type Vault, type VaultJanitor } from '#core/vault.ts';
import { assertFolderStillMounted, openStore as openFolderStore, recordFolderMount } from '#stores/folder/open.ts';
import type { Store, StoreOpener, StoreSources } from '#stores/kind.ts';
import { ADDRESS_FORMS, getBucketSettings, getVaultKind, VAULT_KINDS, withBucketSettings } from '#stores/kinds.ts';
import { VaultReadOnly, viewVaultAsOf, viewVaultReadOnly } from '#vault/access/as-of.ts';
import { assertVaultFilled } from '#vault/catch-up/fill-log.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { viewVaultOfMachines } from '#vault/sets/machine-view.ts';
import type { LoadedConfig } from './config.ts';
import { resolveUserPath } from './system/paths.ts';
import { UsageError } from './usage-error.ts';

/** Resolves the paths and secrets of a location. One that was read from an address has no secrets. */
export interface VaultSources
  extends Pick<LoadedConfig, 'path'>,
    Partial<Pick<LoadedConfig, 'secrets' | 'convertFileTime' | 'filledView' | 'config'>> {
  readonly report?: ((event: { readonly type: 'warning'; readonly message: string }) => void) | undefined;
  /** Without a config: the address is that of a vault that this machine keeps. */
  readonly isOwnVault?: boolean;
}

export const toStoreSources = ({ path, secrets, convertFileTime }: VaultSources): StoreSources => ({
  path,
  convertFileTime,
  readSecret: (secret) =>
    secrets === undefined ? Promise.reject(new Error('credentials need a config')) : readSecret(secret, secrets),
});

/** Whether this is one of the config's vaults, and no deployment's roles write and lock it. */
export function isSelfHosted(location: VaultLocation, config: Config): boolean {
  if (location === config.vault) return config.aws === undefined;
  return location === config.secondVault && !isSecondVaultCopiedOnAws(config);
}

const isWrittenByMachines = (location: VaultLocation, config: Config | undefined): boolean =>
  location === config?.vault && config.nodes.some(isMachineNode);

/** Loads the code of a bucket only if it is needed. Makes no request. */
export async function openStore(location: VaultLocation, sources: VaultSources): Promise<Store> {
  if (location.folder !== undefined) return openFolderStore(location.folder, toStoreSources(sources));
  const { name, settings } = getVaultKind(location);
  const module: { openStore: StoreOpener<unknown> } = await import(`../../stores/${name}/open.ts`);
  const { config, isOwnVault = false } = sources;
  // No function of the stack locks what a machine writes.
  const isOfMachines = isWrittenByMachines(location, config);
  const objectLock = isOfMachines ? config?.aws?.objectLock : undefined;
  const store = module.openStore(objectLock === undefined ? settings : { ...Object(settings), objectLock }, {
    ...toStoreSources(sources),
    locksByDefault: config === undefined ? isOwnVault : isOfMachines || isSelfHosted(location, config),
    warn: (message) => sources.report?.({ type: 'warning', message }),
  });
  return isOfMachines ? { ...store, vault: viewVaultOfMachines(store.vault) } : store;
}

/** Opens a vault. Makes no calls, so it does not show if the vault can be reached. */
export async function openVault(location: VaultLocation, sources: VaultSources): Promise<Vault> {
  const { vault } = await openStore(location, sources);
  const asOf = getAsOf(location);
  if (asOf !== undefined)
    return viewVaultAsOf(vault, asOf, (message) => sources.report?.({ type: 'warning', message }));
  return location.readOnly === true ? viewVaultReadOnly(vault) : (findFilledView(vault, sources) ?? vault);
}

const findFilledView = (vault: Vault, { filledView }: VaultSources): Vault | undefined =>
  filledView !== undefined && isSameVault(filledView, vault) ? filledView : undefined;

/**
 * Opens a vault for writing. For a new vault, first checks that the location is suitable. Rejects with `FolderTaken`,
 * `VaultUnfit`, `VaultUnavailable` or `FillUnfinished`.
 */
export async function openWritableVault(location: VaultLocation, sources: VaultSources): Promise<Vault> {
  const vault = await openVaultToFill(location, sources);
  const view = findFilledView(vault, sources);
  if (view !== undefined) return view;

  const { config } = sources;
  if (config?.vault === location && config.aws === undefined) await assertVaultFilled(vault);
  return vault;
}

/** Like `openWritableVault`, but also during a fill: for the fill itself, and for records that no copy has. */
export async function openVaultToFill(location: VaultLocation, sources: VaultSources): Promise<Vault> {
  assertNotReadOnly(location);
  const { vault, probe } = await openStore(location, { ...sources, isOwnVault: true });
  if (location.folder === undefined || (await vault.stat(FORMAT_KEY)) === undefined) await probe(false);
  if (location.folder !== undefined) await recordFolderMount(location.folder, sources.path);
  return vault;
}

/** Opens a vault for deleting. Only retention needs this. */
export async function openJanitor(location: VaultLocation, sources: VaultSources): Promise<VaultJanitor> {
  assertNotReadOnly(location);
  return (await openStore(location, sources)).janitor;
}

export const getAsOf = (location: VaultLocation): string | undefined => getBucketSettings(location)?.asOf;

export const isReadOnly = (location: VaultLocation): boolean =>
  location.readOnly === true || getAsOf(location) !== undefined;

/** Throws `VaultReadOnly` if the location has `asOf` or `readOnly`. */
export function assertNotReadOnly(location: VaultLocation): void {
  if (isReadOnly(location))
    throw new VaultReadOnly(formatVaultLocation(location, String).replace(/\/?\?.*/, ''), getAsOf(location));
}

/** For a folder without a vault: rejects with `VaultUnavailable` if it was on a disk that is not mounted now. */
export async function assertDiskStillMounted(
  { folder }: VaultLocation,
  toAbsolutePath: (relative: string) => string,
): Promise<void> {
  if (folder !== undefined) await assertFolderStillMounted(folder, toAbsolutePath);
}

interface AddressContext extends Pick<VaultSources, 'convertFileTime' | 'filledView' | 'report'> {
  readonly findConfig?: () => LoadedConfig | undefined;
  readonly resolvePath: (path: string) => string;
}

/** Opens the vault at an address, with the config's encryption for it, and its credentials if this machine has them. */
export async function openVaultAt(ctx: AddressContext, address: string): Promise<Vault> {
  const location = parseVaultLocation(address, ctx.resolvePath('.'));
  const { convertFileTime, filledView, report } = ctx;
  const named = await openVault(location, { path: (path) => path, convertFileTime, filledView, report });
  const loaded = location.folder === undefined ? findValidConfig(ctx) : undefined;
  if (loaded === undefined) return named;
  for (const each of [loaded.config.vault, loaded.config.secondVault]) {
    if (each === undefined) continue;
    const credentials = getBucketSettings(each)?.credentials;
    const serverSideEncryption = location.s3?.serverSideEncryption ?? each.s3?.serverSideEncryption;
    const hasSettings = credentials !== undefined || serverSideEncryption !== undefined;
    if (!hasSettings || !isSameVault(await openVault(each, loaded), named)) continue;

    const reads = [...findSecretReferences(credentials ?? {})].map(({ secret }) => readSecret(secret, loaded.secrets));
    const hasSecrets = (await Promise.allSettled(reads)).every(({ status }) => status === 'fulfilled');
    const login = credentials !== undefined && hasSecrets ? { credentials, objectLock: each.s3?.objectLock } : {};
    return openVault(withBucketSettings(location, { ...login, serverSideEncryption }), {
      ...loaded,
      filledView: loaded.filledView ?? filledView,
      report,
    });
  }
  return named;
}

/** An address must work on the day of the loss, whatever state the config is in. */
export function findValidConfig({ findConfig }: AddressContext): LoadedConfig | undefined {
  return findConfig && tryOrUndefined(findConfig, LedgerholdError);
}

interface PlanVaultContext extends AddressContext {
  readonly findConfig: () => LoadedConfig | undefined;
  readonly watchVault?: (vault: Vault) => Vault;
  readonly access: { readonly vault?: string };
}

/** The vault of a plan, unless the user names another one. If the config has the same vault, uses its settings for it. */
export async function openPlanVault(ctx: PlanVaultContext, plan: { readonly vault: string }): Promise<Vault> {
  const address = ctx.access.vault ?? plan.vault;
  const named = await openVaultAt(ctx, address);
  const loaded = hasBucketSettings(address) ? undefined : ctx.findConfig();
  const configured = loaded && (await openVault(loaded.config.vault, loaded));
  if (configured?.url === named.url) return ctx.watchVault?.(configured) ?? configured;
  const second = loaded?.config.secondVault && (await openVault(loaded.config.secondVault, loaded));
  return second?.url === named.url ? second : named;
}

/** Whether a vault's address has a Region or an endpoint. `Vault.url`, and thus a plan, has neither. */
export const hasBucketSettings = (address: string): boolean =>
  findKindOfAddress(address)?.[0] !== 'folder' && /^[a-z0-9]+:\/\/.*\?/i.test(address);

const findKindOfAddress = (address: string) =>
  VAULT_KINDS.find(([, { scheme }]) => address.toLowerCase().startsWith(`${scheme}:`));

const ENCRYPTION_FORMS =
  's3://bucket/prefix with serverSideEncryption=AES256, serverSideEncryption=aws:kms or kmsKey=ARN';

/** Reads the address of a vault: a path, or a URL such as `s3://bucket/prefix?region=…&endpoint=…`. */
export function parseVaultLocation(text: string, cwd: string): VaultLocation {
  // Anything that starts with a kind's scheme is a URL, so that a typo like `s3:/bucket` is not taken for a folder.
  const [name, kind] = findKindOfAddress(text) ?? [];
  if (kind === undefined && !/^[a-z0-9]+:\/\//i.test(text)) return { folder: resolveUserPath(cwd, text) };
  assertAsOfIsParameter(text);

  // Undefined if it is no URL, or has a `%` that stands for no character of a path.
  const settings: unknown = tryOrUndefined(() => kind?.parseAddress(new URL(text)));
  if (name === undefined || settings === undefined) {
    const remedy = /[?&](serverSideEncryption|kmsKey)=/.test(text) ? ENCRYPTION_FORMS : ADDRESS_FORMS;
    throw new UsageError(`"${text}" is not the address of a vault`, `Give ${remedy}.`);
  }
  const location = { [name]: settings } as VaultLocation;
  const asOf = getAsOf(location);
  if (asOf === undefined) return location;
  const time = parseExactTime(asOf);
  if ('utc' in time) return withBucketSettings(location, { asOf: time.utc });
  throw new UsageError(
    `"${asOf}" is not a time with its zone: ${time.wrong}`,
    'Write it like asOf=2026-11-21T08:00:00Z.',
  );
}

/** If a misplaced `asOf` were ignored, the command would trust what an attacker has stored since. */
function assertAsOfIsParameter(address: string): void {
  const mentions = address.match(/[?&;\s]as.?of\s*=/gi) ?? [];
  const parameters = URL.parse(address)?.search.match(/(?:^\?|&)as.?of=/gi) ?? [];
  if (mentions.length <= parameters.length) return;

  throw new UsageError(
    `asOf is not a parameter of "${address}", so it would have no effect`,
    'Write `?` before the first parameter, and only `&` before each further one, as in s3://bucket/prefix?region=eu-west-1&asOf=2026-11-21T08:00:00Z.',
  );
}

/** The reverse of `parseVaultLocation`. Unlike `Vault.url`, it has the Region and the endpoint. */
export function formatVaultLocation(location: VaultLocation, toAbsolutePath: (path: string) => string): string {
  const { kind, settings } = getVaultKind(location);
  return kind.formatAddress(settings, toAbsolutePath);
}

/** The address by which a printed command reaches the vault of this command. */
export function formatVaultAddress({ access, findConfig }: PlanVaultContext, { url }: Pick<Vault, 'url'>): string {
  if (access.vault !== undefined) return hasBucketSettings(access.vault) ? access.vault : url;
  const location = findConfig()?.config.vault;
  return location === undefined || location.folder !== undefined ? url : formatVaultLocation(location, String);
}
