import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { Readable } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { parse } from 'yaml';
import { listRegionalValues, moveToSecondAccount } from '#config/aws/second-account.ts';
import { findPlaceholders } from '#config/placeholders.ts';
import type { VaultLocation } from '#config/schema.ts';
import { listSecretsToRead } from '#config/sets/needed-secrets.ts';
import { formatConfig } from '#config/yaml/format.ts';
import { defineError, LedgerholdError, readOrElse } from '#core/errors.ts';
import { isSameVault, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { getBucketSettings, withBucketSettings } from '#stores/kinds.ts';
import { listNestedVaultPrefixes } from '#vault/files/uncited.ts';
import { findVaultNetwork } from '#vault/logs/format.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { listKeyFingerprints, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { isDeliveredCopy } from '#vault/members/delivered-copy.ts';
import { readStoredConfigs, type StoredConfig } from '#vault/records/configs.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { BaseContext } from '../shared/context.ts';
import { openDecryption } from '../shared/decryption.ts';
import type { Json } from '../shared/json.ts';
import { loadHooksOfAll } from '../shared/ledger-table.ts';
import { readPublicKeys } from '../shared/signing-keys.ts';
import { writeNewFile } from '../shared/system/new-file.ts';
import { resolveUserPath } from '../shared/system/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { formatVaultLocation, getAsOf, isReadOnly, openVault, parseVaultLocation } from '../shared/vaults.ts';
import {
  adaptConfig,
  type Draft,
  type FoundConfig,
  findUsableSigning,
  listEarlierFingerprints,
} from './adapt-config.ts';
import { writeCdkApp } from './create-aws-config.ts';
import { assertConfigAbsent, writeNewConfig } from './create-config.ts';
import { createSigningKeys, readRecipients } from './create-keys.ts';
import { draftFromExample } from './example-config.ts';
import { readStoredGenesisFiles, writeMissingGenesisFiles } from './genesis-files.ts';
import type { RecoveredConfigJson } from './json.ts';
import { keepOutOfGit } from './keep-out-of-git.ts';
import { isRenamedConfig } from './renamed-config.ts';
import { reviewStoredConfig } from './review-config.ts';
import { listVaultFolders, writeServiceUnit } from './service-unit.ts';
import { writeRecoveryPage } from './write-page.ts';

/** No key that the user gave verifies the vault's config. */
export const ConfigUnverified = defineError('ConfigUnverified', 'usage');

export interface RecoverRequest {
  readonly configFile: string;
  /** A vault, or a bucket or folder that has one. */
  readonly vault: string;
  readonly publicKey?: readonly string[] | undefined;
  /** Opens the config's commands, and is compared with its recipients. */
  readonly identity?: string | undefined;
  /** Chooses among configs that share the vault. */
  readonly node?: string | undefined;
  /** Writes a config that cannot change production, and no signing key. */
  readonly rehearsal?: boolean | undefined;
  /** Also writes a systemd unit, if this machine will take the backups. */
  readonly withUnit?: boolean;
}

export type RecoveredConfig = Json<typeof RecoveredConfigJson>;

/** All that was read from the vault before the first file is written. */
interface Source extends FoundConfig {
  readonly vault: Vault;
  /** Undefined if the draft is an example. */
  readonly stored: StoredConfig | undefined;
  readonly isDecrypted: boolean;
  readonly review: RecoveredConfig['review'];
}

/** The new config, and the files that belong to it. */
interface Written {
  readonly file: string;
  /** Resolves a path of the config. */
  readonly path: (path: string) => string;
  readonly text: string;
  readonly config: Draft;
  readonly keys: RecoveredConfig['keys'];
  /** The genesis files that the vault provides, by their path in the config. */
  readonly geneses: ReadonlyMap<string, string>;
  readonly unit: Pick<RecoveredConfig, 'unit'>;
}

/**
 * Writes the config on a new machine: the one that is stored in the vault, or else an example for its node. Creates a
 * signing key if there is none, but never a decryption key. Writes nothing to the vault, and overwrites no file but the page.
 */
export async function recoverConfig(ctx: BaseContext, request: RecoverRequest): Promise<RecoveredConfig> {
  const { configFile, publicKey, rehearsal = false } = request;
  if (publicKey === undefined) {
    const remedy = 'Add --public-key FILE, or the fingerprint from your recovery page. Never take it from the vault.';
    throw new UsageError('a stored config is used only if your own public key verifies it', remedy);
  }

  const file = ctx.resolvePath(configFile);
  const path = (each: string) => resolveUserPath(dirname(file), each);
  await assertConfigAbsent(file, 'Run this in an empty folder, also after a rehearsal.');

  const publicKeys = await readPublicKeys(publicKey, ctx.resolvePath);
  const source = await readSource(ctx, request, publicKeys, path);
  assertStolenKeyAbsent(source, path);

  const usableSigning = findUsableSigning(source, path);
  const needsNewKey = usableSigning === undefined && !rehearsal;
  const config = adaptConfig(source, { usableSigning, rehearsal, now: ctx.clock.now() });

  const privateFiles = [
    needsNewKey && 'signing-key.pem',
    source.isDecrypted && file,
    request.identity !== undefined && request.identity !== 'kms' && ctx.resolvePath(request.identity),
  ].filter((each) => each !== false);
  await keepOutOfGit(ctx, file, config, privateFiles);
  const keys = needsNewKey ? await createSigningKeys(dirname(file)) : [];

  const geneses = await readStoredGenesisFiles(config.nodes, source.vault, publicKeys);
  // On the other machines, a file would hide every later genesis that the vault receives.
  if (!rehearsal && !source.isMemberCopy) await writeMissingGenesisFiles(geneses, path);

  const text = formatConfig(config);
  // What was decrypted is for its owner only.
  await (source.isDecrypted ? writeNewFile : writeNewConfig)(file, text);
  if (source.moved !== undefined && !rehearsal) await writeCdkApp(file);
  const unit = await writeUnitIfServed(ctx, request, config, path);

  const written = { file, path, text, config, keys, geneses, unit };
  return { ...describeRecovery(ctx, request, source, written), page: await writePage(ctx, request, source, written) };
}

/** Finds the vault, and takes its config or drafts one. Writes no file. */
async function readSource(
  ctx: BaseContext,
  request: RecoverRequest,
  publicKeys: readonly string[],
  path: (path: string) => string,
): Promise<Source> {
  const { identity, node } = request;
  const hasIdentityFile = identity !== undefined && identity !== 'kms';
  const recipients = hasIdentityFile ? await readRecipients(ctx.resolvePath(identity)) : [];

  const { location, vault, network } = await findVault(parseVaultLocation(request.vault, ctx.resolvePath('.')));
  const { stored, isDecrypted = false, review } = (await chooseStoredConfig(ctx, vault, publicKeys, request)) ?? {};
  const isMemberCopy = stored === undefined && (await isDeliveredCopy(vault));
  const draft: Draft =
    stored === undefined
      ? await draftFromExample(vault, network, node, { recipients, publicKeys })
      : parse(stored.text);
  warnOfForeignIdentity(ctx, draft, identity, recipients);

  const storedLocation = await findStoredLocation([draft.vault, draft.secondVault], vault, path);
  const isSecondVault = draft.secondVault !== undefined && storedLocation === draft.secondVault;

  return {
    draft,
    publicKeys,
    location,
    storedLocation,
    isSecondVault,
    isMemberCopy,
    asOf: getAsOf(location),
    moved: isSecondVault ? moveToSecondAccount(draft) : undefined,
    vault,
    stored,
    isDecrypted,
    review,
  };
}

/** `recipients` are those of the file `identity`. */
function warnOfForeignIdentity(
  ctx: BaseContext,
  { encryption }: Draft,
  identity: string | undefined,
  recipients: readonly string[],
): void {
  const expected = encryption === 'none' ? undefined : encryption.recipients;
  if (expected === undefined || recipients.length === 0) return;
  if (expected.some((each) => recipients.includes(each))) return;

  const message = `${identity} is not the key of any recipient of the config (${expected.join(', ')}), so it may open no backup`;
  ctx.report({ type: 'warning', message });
}

/** An existing key file is never overwritten, so the new config would sign with it. */
function assertStolenKeyAbsent({ asOf, moved }: Source, path: (path: string) => string): void {
  const replacesStolenKey = asOf !== undefined && moved === undefined;
  if (replacesStolenKey && existsSync(path('signing-key.pem')))
    throw new UsageError(`${path('signing-key.pem')} may be the stolen key`, 'Run this in an empty folder.');
}

function describeRecovery(
  ctx: BaseContext,
  { rehearsal = false }: RecoverRequest,
  { location, isSecondVault, isMemberCopy, stored, review, asOf, moved }: Source,
  { file, path, text, config, keys, geneses, unit }: Written,
): Omit<RecoveredConfig, 'page'> {
  return {
    file,
    vault: formatVaultLocation(location, path),
    isSecondVault,
    ...unit,
    ...(isMemberCopy && { isMemberCopy }),
    ...(rehearsal && { isRehearsal: true }),
    storedAt: stored?.storedAt ?? null,
    nodes: config.nodes.map(({ name }) => name),
    keys,
    omitted: stored?.omitted ?? [],
    ...(review && { review }),
    missing: listMissingInputs(config, ctx.childEnv, path).filter((each) => !geneses.has(each)),
    ...(asOf !== undefined && { asOf }),
    ...(moved && {
      moved: { account: moved.aws.account, region: moved.aws.region, outdated: listRegionalValues(config) },
    }),
    placeholderLines: [...new Set(findPlaceholders(file, text).map(({ line }) => line))],
  };
}

/** A rehearsal creates no key, and a key in KMS may not exist yet. In both cases the page names the user's key. */
async function writePage(
  ctx: BaseContext,
  { configFile, rehearsal = false }: RecoverRequest,
  source: Source,
  { config, path }: Written,
): Promise<string> {
  const protocols = config.nodes.map(({ protocol }) => protocol);
  const installations = {};
  for (const ledger of await loadHooksOfAll(ctx.ledgers, 'setup', protocols))
    Object.assign(installations, await ledger.readInstallations?.(source.vault, config.nodes));

  const namesUserKey = rehearsal || config.signing.kms !== undefined;
  const fingerprint = namesUserKey ? listEarlierFingerprints(source)[0] : undefined;

  return writeRecoveryPage({ configFile, path, config, installations, fingerprint });
}

async function writeUnitIfServed(
  ctx: BaseContext,
  { configFile, withUnit = false, rehearsal = false }: RecoverRequest,
  config: Draft,
  path: (path: string) => string,
): Promise<Pick<RecoveredConfig, 'unit'>> {
  const takesBackups = !rehearsal && config.aws === undefined && !isReadOnly(config.vault);
  if (!withUnit || !takesBackups) return {};

  const unit = await writeServiceUnit(ctx, ctx.resolvePath(configFile), listVaultFolders(config, path));
  return unit === null ? {} : { unit };
}

/** The vault at this location, or the only one below it. Rejects with `UsageError`. */
export async function findVault(
  location: VaultLocation,
): Promise<{ location: VaultLocation; vault: Vault; network: string }> {
  const vault = await openVault(location, { path: String });
  const network = await findVaultNetwork(vault);
  if (network !== undefined) return { location, vault, network };
  const [only, ...others] = await listNestedVaultPrefixes(vault);
  if (only === undefined) throw new UsageError(`there is no vault at ${vault.url}`, 'Check the address.');
  if (others.length > 0)
    throw new UsageError(`${vault.url} has several vaults`, `Add one to the address: ${[only, ...others].join(', ')}.`);
  const append = (folder = '') => `${folder.replace(/(?<=[^/])$/, '/')}${only.slice(0, -1)}`;
  if (location.folder !== undefined) return findVault({ folder: append(location.folder) });
  return findVault(withBucketSettings(location, { prefix: append(getBucketSettings(location)?.prefix) }));
}

/** The location that is this vault. If none is on its server, one with its name: the server may have a new address. */
async function findStoredLocation(
  locations: readonly (VaultLocation | undefined)[],
  vault: Vault,
  path: (path: string) => string,
): Promise<VaultLocation | undefined> {
  const vaults = await Promise.all(locations.map(async (each) => each && openVault(each, { path })));
  return (
    locations[vaults.findIndex((each) => each && isSameVault(each, vault))] ??
    locations[vaults.findIndex((each) => each?.url === vault.url)]
  );
}

/** The signature cannot show who has edited the config on that machine. */
const REVIEW_HEADING =
  'the stored config is signed by your backup machine. If that machine may have been compromised, check these settings before you run another command:';

/**
 * The only way to take over a stored config: it first shows what the config would do. Undefined if the vault has none.
 * Decrypts only if there is a `configFile` to write. Rejects with `ConfigUnverified` or `UsageError`.
 */
export async function chooseStoredConfig(
  ctx: BaseContext,
  vault: Vault,
  publicKeys: readonly string[],
  request: Partial<Pick<RecoverRequest, 'node' | 'identity' | 'configFile'>> = {},
) {
  const { chosen, verified } = await findCurrentConfig(ctx, vault, publicKeys, request.node);
  if (chosen === undefined) return undefined;
  const decrypt = memoize(
    async (version: StoredConfig): ReturnType<typeof decryptConfig> =>
      request.configFile === undefined ? {} : decryptConfig(ctx, version, request.identity),
  );
  const { text, why } = await decrypt(chosen);
  if (why !== undefined) {
    const access =
      chosen.encrypted?.encoding === 'age'
        ? '--identity and the key of your backups'
        : 'a login that may use the KMS key';
    const message = `a part of the config is encrypted, and ${why}. To get it, delete ${request.configFile}, and run this again with ${access}.`;
    ctx.report({ type: 'warning', message });
  }
  const review = await reviewStoredConfig(
    vault,
    chosen,
    verified,
    async (version) =>
      (
        await readOrElse(
          async () => decrypt(version),
          // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the review then compares only the parts that are not encrypted
          () => undefined,
        )
      )?.text,
  );
  // Warnings are shown also with `--quiet` and `--json`.
  for (const message of [REVIEW_HEADING, ...review.map((line) => `  ${line}`)])
    ctx.report({ type: 'warning', message });
  const isDecrypted = text !== undefined && chosen.encrypted !== undefined;
  return { stored: isDecrypted ? { ...chosen, text, omitted: [] } : chosen, isDecrypted, review };
}

async function findCurrentConfig(
  ctx: BaseContext,
  vault: Vault,
  publicKeys: readonly string[],
  node: string | undefined,
) {
  const trust = await resolveTrustedKeys(vault, publicKeys);
  if (!(await listSigners(vault)).some((each) => trust.has(each))) {
    const remedy = 'Give the public key of the machine that made the backups. Nothing was written.';
    throw new ConfigUnverified(`the public key has signed nothing in ${vault.url}`, remedy);
  }
  const { current, verified, findings } = await readStoredConfigs(vault, trust);
  for (const { text } of findings) ctx.report({ type: 'warning', message: `a stored config is not used: ${text}` });
  const configs: StoredConfig[] = [];
  for (const config of current.filter(({ nodes }) => node === undefined || nodes.includes(node as never))) {
    const renames = await Promise.all(configs.map((newer) => isRenamedConfig(vault, config, newer)));
    const message = `${config.nodes.join(', ')} was renamed since ${config.storedAt}. For the config of that time, add --node ${config.nodes[0]}`;
    if (renames.includes(true)) ctx.report({ type: 'progress', message });
    else configs.push(config);
  }
  if (configs.length <= 1) return { chosen: configs[0], verified };
  const names = configs.map(({ nodes }) => nodes[0]).join(', ');
  throw new UsageError(`${vault.url} has several configs`, `Name a node of one with --node: ${names}.`);
}

/** The fingerprints of the vault's keys. If a rule by age has deleted them: the signers of the newest manifests. */
async function listSigners(vault: Vault): Promise<string[]> {
  const stored = await listKeyFingerprints(vault);
  if (stored.length > 0) return stored;
  const newest = await mapConcurrent(await listVaultSubfolderNames(vault), (node) => findNewestManifest(vault, node));
  return newest.flatMap((manifest) => manifest?.signer ?? []);
}

/** The config's text with its encrypted values, or why no key opens them. */
async function decryptConfig(
  ctx: BaseContext,
  { text, encrypted }: StoredConfig,
  identity: string | undefined,
): Promise<{ readonly text?: string; readonly why?: string }> {
  if (encrypted === undefined) return { text };
  const decrypt = await openDecryption(ctx, encrypted.encoding === 'age' ? identity : 'kms');
  if (decrypt === undefined) return { why: 'no key was given' };
  try {
    return { text: await readText(decrypt(Readable.from([Buffer.from(encrypted.data, 'base64')]))) };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { why: error.message };
  }
}

/** The variables and files that the config names, and that this machine lacks. */
function listMissingInputs(config: Draft, env: BaseContext['childEnv'], path: (file: string) => string): string[] {
  const secrets = listSecretsToRead(config).map(({ secret }) => secret);
  const named = [...JSON.stringify(config).matchAll(/"(?:genesis|sslRootCert|sslCert|sslKey)":("[^"]+")/g)];
  const files = [...secrets.flatMap(({ file }) => file ?? []), ...named.map(([, file = '']) => JSON.parse(file))];
  const variables = secrets.flatMap((each) => (each.env === undefined || env[each.env] ? [] : `$${each.env}`));
  return [...new Set([...variables, ...files.filter((file) => !existsSync(path(file)))])];
}
