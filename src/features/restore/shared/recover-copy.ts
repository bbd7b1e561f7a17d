import { parse } from 'yaml';
import type { Config } from '#config/schema.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { isSameVault, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { unwrapAsOf, viewVaultAsOf } from '#vault/access/as-of.ts';
import { readOrBorrowDocument, withBorrowedDocuments } from '#vault/access/cold.ts';
import { findVersions } from '#vault/access/versions.ts';
import type { Copy, LeftOutBackup } from '#vault/catch-up/branches.ts';
import { viewListedCopy } from '#vault/catch-up/listed-copy.ts';
import { recoverBucket } from '#vault/catch-up/recover.ts';
import { readHistories } from '#vault/catch-up/versions.ts';
import { createReadOnce } from '#vault/copies/read-once.ts';
import { FORMAT_KEY, getManifestsPrefix, getTombstoneKey } from '#vault/layout/layout.ts';
import { HISTORY } from '#vault/logs/manifest-log.ts';
import { readLog } from '#vault/logs/numbered.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import type { StoredConfig } from '#vault/records/configs.ts';
import type { Context } from '../../shared/context.ts';
import { readConfigPublicKeys } from '../../shared/signing-keys.ts';
import { openVault } from '../../shared/vaults.ts';

interface RecoveryOptions {
  /** The vault that catches up. */
  readonly vault: Vault;
  readonly publicKeys: readonly string[];
  /** A person has chosen the copy. Only then are its expired backups and earlier histories taken. */
  readonly isNamed: boolean;
}

/** Shows a copy with the versions that its manifests cite. One whose versions cannot be listed stays as it is. */
export async function recoverCopy(ctx: Context, given: Copy, { vault, publicKeys, isNamed }: RecoveryOptions) {
  const { bucket, asOf } = unwrapAsOf(given.vault);
  const versions = await findVersions(bucket);
  if (versions === undefined) {
    const listed = given.isMember ? given.vault : await viewListedCopy(withBorrowedDocuments(given.vault, vault));
    return { copy: { ...given, vault: listed }, leftOut: [], ignored: [] };
  }

  const readOnce = createReadOnce();
  const warnOnce = memoize((remedy: string) =>
    ctx.report({ type: 'warning', message: `some versions in ${bucket.url} cannot be read. ${remedy}` }),
  );
  const isOwn = isSameVault(vault, bucket);
  const { restartedAt, leftOut, ignored, ...recovered } = await recoverBucket(bucket, {
    histories: await readHistories(bucket),
    read: (version, range) => {
      // A repair deletes current versions, which then need their id.
      const open = () => versions.read(isOwn ? { ...version, isCurrent: false } : version, range);
      if (range !== undefined) return open();

      const bytes = readOnce(`${version.id} ${version.key}`, version.size, open);
      return version.isCurrent ? readOrBorrowDocument(bytes, bucket, vault) : bytes;
    },
    time: asOf === undefined ? Infinity : Date.parse(asOf),
    network: ctx.config.network,
    publicKeys: [...publicKeys, ...(await resolveTrustedKeys(vault, publicKeys)).values()],
    isOwn,
    signal: ctx.signal,
    onUnreadable: ({ remedy }) => warnOnce(remedy),
    isSecondVault: isNamed ? (configs) => isSecondVault(ctx, bucket, configs) : undefined,
  });
  const copy: Copy = { ...given, vault: recovered.vault, isRecovered: true, asOf };
  const hasEarlier = isNamed && restartedAt !== undefined;
  const earlier = hasEarlier ? { ...given, vault: viewVaultAsOf(bucket, restartedAt.toISOString()) } : undefined;
  return { copy, earlier, leftOut, ignored };
}

/** The keys of `--public-key` and of the config. */
export async function readKeysForCopies(ctx: Context): Promise<string[]> {
  const named = ctx.access.publicKey === undefined ? [] : await ctx.readTrustedKeys();
  return [...named, ...(await readConfigPublicKeys(ctx))];
}

/** Shows a recovery the backups that the fill will take, including those that were deleted or overwritten in a bucket. */
export async function viewCopyForRecovery(ctx: Context, copy: Vault): Promise<Vault> {
  if (!(await hasHiddenVersions(copy))) return copy;

  const vault = await openVault(ctx.config.vault, ctx);
  const options = { vault, publicKeys: await readKeysForCopies(ctx), isNamed: false };
  const recovered = await recoverCopy(ctx, { vault: copy, isMember: false }, options);

  // The plan must see a backup with an unknown signer, so that it does not silently choose an older one.
  const hasUnknownSigner = recovered.leftOut.some(({ reason }) => reason === 'unknown-key');
  return hasUnknownSigner ? copy : recovered.copy.vault;
}

async function hasHiddenVersions(copy: Vault): Promise<boolean> {
  const versions = await findVersions(unwrapAsOf(copy).bucket);
  if (versions === undefined) return false;

  for (const prefix of ['sets/', 'chain/', 'restores/'])
    for await (const history of versions.list(prefix)) if (history.versions.length > 1) return true;
  return false;
}

/** Its server may have a new address, so the name is enough unless the first vault has the same. */
async function isSecondVault(ctx: Context, bucket: Vault, stored: readonly StoredConfig[]): Promise<boolean> {
  for (const { vault, secondVault } of [ctx.config, ...stored.map(({ text }): Config => parse(text))]) {
    const [first, second] = await mapConcurrent([vault, secondVault], async (each) => each?.s3 && openVault(each, ctx));
    if (second?.url === bucket.url && (first?.url !== bucket.url || isSameVault(second, bucket))) return true;
  }
  return false;
}

export async function wasEverVault(copy: Vault): Promise<boolean> {
  if ((await copy.stat(FORMAT_KEY)) !== undefined) return true;
  const versions = await findVersions(unwrapAsOf(copy).bucket);
  if (versions === undefined) return false;
  for (const prefix of ['sets/', 'chain/', FORMAT_KEY]) for await (const _ of versions.list(prefix, '', 1)) return true;
  return false;
}

/** Drops the backups that the vault keeps after all, under any number, and names each of the others once. */
export async function dropKeptBackups(vault: Vault, leftOut: readonly LeftOutBackup[]): Promise<LeftOutBackup[]> {
  const readSlots = memoize(async (node: string) => {
    const sets = await readLog(vault, getManifestsPrefix(node), Manifest);
    const runs = await readLog(vault, HISTORY.getPrefix(node), HISTORY.schema);
    return new Map<string, number>([...sets, ...runs].map(({ value }) => [value.slot, value.seq]));
  });
  const unique = new Map(leftOut.toReversed().map((each) => [`${each.backup} ${each.slot}`, each]));
  const missing = await mapConcurrent([...unique.values()].reverse(), async (each) => {
    const [node = ''] = each.backup.split('/');
    const seq = each.slot === undefined ? undefined : (await readSlots(node)).get(each.slot);
    const isExpired = each.reason === 'expired' && (await vault.stat(getTombstoneKey(node, seq ?? 0))) !== undefined;
    return seq === undefined || isExpired ? [each] : [];
  });
  return missing.flat();
}
