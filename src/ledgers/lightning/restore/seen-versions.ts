import type { VaultLocation } from '#config/schema.ts';
import { ignoreError, tryRead } from '#core/errors.ts';
import type { Finding } from '#core/verify/proof.ts';
import type { Context, VaultContext } from '#features/shared/context.ts';
import { openVault, parseVaultLocation } from '#features/shared/vaults.ts';
import { parseReplicaFacts, type ReplicaFacts } from '#protocols/lightning/replica-facts.ts';
import { getVaultKind, withBucketSettings } from '#stores/kinds.ts';
import { isSignedByTrustedKey, resolveGivenOrOwnKeys } from '#vault/logs/trust.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { TargetAway } from '../replication/errors.ts';
import { getVersionDelta } from '../replication/log/decide.ts';
import type { PluginSettings } from '../replication/plugin/settings.ts';
import type { ReplicaStatus } from '../replication/ports.ts';
import { getShippedVaultUrl } from '../replication/use-cases/backup-facts.ts';
import type { LocalNode } from '../replication/use-cases/local-node.ts';
import { readStatusOnce } from '../replication/use-cases/replica-copy.ts';
import { readShippedVersion } from '../replication/use-cases/restore.ts';
import { EntryDamaged } from '../replication/vault/entry.ts';
import { readNewestEntry } from '../replication/vault/log.ts';
import { getNodeId, type LightningTarget } from './target.ts';

/** The versions of a node's database that Ledgerhold has recorded outside its replica. */
interface SeenVersions {
  readonly versions: readonly (number | undefined)[];
  /** The backups and vaults of `ship` that could not be read, one sentence each. */
  readonly unread: readonly string[];
}

interface RecordedFacts extends ReplicaFacts {
  /** The keys of newer manifests that are damaged, or lack a trusted signature. */
  readonly unreadManifests: readonly string[];
}

/**
 * The facts of the newest backup that has a version, whichever backup the plan has. The search ends at a backup with
 * another node or replica than the newest one, because that may have had another database.
 */
export async function readRecordedFacts(ctx: VaultContext, target: LightningTarget): Promise<RecordedFacts> {
  const vault = await ctx.openVault();
  const damaged: Finding[] = [];
  const unsigned: string[] = [];
  const listUnread = (): string[] => [...damaged.map(({ about }) => about), ...unsigned];

  let newest: ReplicaFacts | undefined;
  for await (const manifest of readManifestsNewestFirst(vault, target.plan.node, damaged)) {
    const facts = parseReplicaFacts(manifest.value.facts);
    newest ??= facts;
    if (manifest.value.facts['hsm-secret.node'] !== getNodeId(target) || facts.replica !== newest.replica) break;
    if (facts.databaseVersion === undefined) continue;

    // A forged version would have the channels closed.
    const trust = await resolveGivenOrOwnKeys(vault, await ctx.readTrustedKeys());
    if (await isSignedByTrustedKey(vault, trust, manifest)) return { ...facts, unreadManifests: listUnread() };
    unsigned.push(manifest.key);
  }
  return { replica: newest?.replica, unreadManifests: listUnread() };
}

/**
 * Tells the replica of each newer version that a backup or `ship` has recorded. From then on it refuses a restore, and
 * the start of an older database, unless a spool or a snapshot brings it that far. Resolves to its status after that.
 */
export async function compareReplicaWithRecords(
  ctx: Context,
  target: LightningTarget,
  { connect, settings }: LocalNode,
): Promise<{ readonly status: ReplicaStatus; readonly unread: readonly string[] }> {
  const before = await readStatusOnce(await connect());
  const { versions, unread } = await readSeenVersions(ctx, target, { settings, status: before });
  const listUnknown = ({ version, newerVersion = version }: ReplicaStatus): number[] =>
    versions.flatMap((each) => each ?? []).filter((each) => getVersionDelta(newerVersion ?? each, each) > 0);
  if (listUnknown(before).length === 0) return { status: before, unread };

  await using replica = await connect();
  for (const version of listUnknown(before)) await replica.report({ nodeId: getNodeId(target), version });

  const status = await replica.status();
  const [ignored] = listUnknown(status);
  if (ignored !== undefined)
    throw new TargetAway(
      `the node has reached version ${ignored}, and the replica has only version ${status.version}`,
      'Upgrade the replica, which is too old to record that.',
    );
  return { status, unread };
}

async function readSeenVersions(
  ctx: Context,
  target: LightningTarget,
  { settings, status }: { readonly settings: PluginSettings; readonly status: ReplicaStatus },
): Promise<SeenVersions> {
  const vault = await ctx.openVault();
  const recorded = await readRecordedFacts(ctx, target);
  const versions = [recorded.databaseVersion];
  const unread = recorded.unreadManifests.map(
    (key) => `${key} is damaged or not signed, so its version was not compared with the replica`,
  );

  // A replica that was rolled back far enough has forgotten its vault.
  const urls = new Set([getShippedVaultUrl(status)]);
  if (recorded.replica === settings.replica?.pin) urls.add(recorded.shipsTo);

  for (const url of urls) {
    if (url === undefined) continue;
    const open = async () => (url === vault.url ? vault : openVault(locateShippedVault(ctx, url), ctx));
    const read = await tryRead(async () => readShippedVersion(await open(), settings));
    if (read.failure === undefined) versions.push(read.value);
    else unread.push(`the vault of \`ship\`, ${url}, was not compared with the replica: ${read.failure.message}`);
  }

  if (!urls.has(vault.url)) {
    // `ship` may have begun to use this vault after the last backup. Entries of a former replica have another key.
    const location = { vault, node: settings.node, signedBy: settings.replica?.pin ?? '' };
    const entry = await readNewestEntry(location).catch(ignoreError(EntryDamaged));
    versions.push(entry?.header.version ?? undefined);
  }
  return { versions, unread };
}

/** A vault's URL has no endpoint or credentials, so a bucket gets those of the config's vault of the same kind. */
function locateShippedVault(ctx: Context, url: string): VaultLocation {
  const named = parseVaultLocation(url, ctx.resolvePath('.'));
  const { name, settings } = getVaultKind(named);
  const own = [ctx.config.vault, ctx.config.secondVault].find((each) => each?.[name] !== undefined);
  if (own === undefined || typeof settings !== 'object') return named;
  return withBucketSettings(own, { prefix: undefined, ...settings });
}
