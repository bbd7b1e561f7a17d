import type { Config } from '#config/schema.ts';
import type { SnapshotCopy } from '#core/copies/copies.ts';
import { readOrElse } from '#core/errors.ts';
import { mapSettingsToRegion, NamesMissing } from '#core/restore/other-region.ts';
import { isSameMajorVersion } from '#core/restore/rds-versions.ts';
import type { SnapshotReference } from '#core/snapshots/snapshots.ts';
import type { Vault } from '#core/vault.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import {
  findSnapshotsRestorableInLocation,
  readSnapshotCopyRecord,
  type UsableSnapshot,
} from '#vault/copies/usable-copy.ts';
import { findNewestSetSeq, readManifest, type StoredManifest } from '#vault/logs/manifests.ts';
import { findRdsComponent } from './choices.ts';

/**
 * Finds the copies for databases that were in another account or Region than `aws` of the config, with the settings for
 * this one, and notes for the operator, by component. Rejects with `NamesMissing`, which lists the names for all nodes.
 */
export async function findCrossRegionSnapshotCopies(
  { config }: LoadedConfig,
  vault: Vault,
  manifest: StoredManifest,
  chooseSettings: typeof placeCopy = placeCopy,
): Promise<ReadonlyMap<string, { readonly snapshot: SnapshotReference; readonly notes: string[] }>> {
  const { aws } = config;
  if (aws === undefined) return new Map();
  const place = async (set: StoredManifest) =>
    mapConcurrent((await findSnapshotsRestorableInLocation(vault, set, aws)).snapshots, async (each) => {
      if (!each.isCopy) return { ...each, unnamed: [] };
      const { settings, unnamed } = await chooseSettings(config, aws.region, each.snapshot);
      return { ...each, snapshot: { ...each.snapshot, settings }, unnamed };
    });
  const placed = await place(manifest);
  if (placed.some(({ unnamed }) => unnamed.length > 0)) {
    for (const { name } of config.nodes) {
      const newest = await readManifest(vault, name, await findNewestSetSeq(vault, name));
      if (newest !== undefined) placed.push(...(await place(newest)));
    }
    const missing = placed.flatMap(({ unnamed }) => unnamed);
    throw new NamesMissing(aws.region, missing);
  }
  const noted = await mapConcurrent(placed, async (each) => {
    const copy = await readSnapshotCopyRecord(vault, manifest, each.component);
    return [each.component, { snapshot: each.snapshot, notes: listSnapshotCopyNotes(each, copy, aws.region) }] as const;
  });
  return new Map(noted);
}

/** The groups of `restore.otherRegion`. If that lacks one, those of the database that was deployed here for the component. */
export async function placeCopy(
  config: Config,
  region: string,
  snapshot: SnapshotReference,
): Promise<ReturnType<typeof mapSettingsToRegion>> {
  const mapped = mapSettingsToRegion(snapshot.settings, config.restore?.otherRegion);
  const own = findRdsComponent(config, snapshot.node, snapshot.component);
  if (mapped.unnamed.length === 0 || own?.kind !== snapshot.kind) return mapped;
  const { openRestoreNeeds } = await import('#aws/snapshots/open.ts');
  const { facts } =
    (await readOrElse(
      () => openRestoreNeeds(region, own.kind, own.id),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the groups then stay unnamed, which the plan refuses or notes
      () => undefined,
    )) ?? {};
  if (facts === undefined) return mapped;
  if (isSameMajorVersion(facts.engineVersion, snapshot.engineVersion)) return { settings: facts.settings, unnamed: [] };

  // Parameter and option groups belong to one major version. `chooseGroups` replaces those that do not exist here.
  const { subnetGroup, securityGroups } = facts.settings;
  const unmapped = Object.entries(snapshot.settings).filter(([, value]) =>
    mapped.unnamed.some(({ name }) => name === value),
  );
  const settings = { ...Object.fromEntries(unmapped), ...mapped.settings, securityGroups };
  return { settings: { ...settings, ...(subnetGroup && { subnetGroup }) }, unnamed: [] };
}

function listSnapshotCopyNotes(
  { isCopy, snapshot }: UsableSnapshot,
  copy: SnapshotCopy | undefined,
  region: string,
): string[] {
  if (isCopy) return [`a copy in ${region}, encrypted with ${snapshot.kmsKey}`];
  if (copy === undefined) return [];
  const [, , , elsewhere, account] = copy.arn.split(':');
  const place = `aws: { account: '${account}', region: ${elsewhere} }`;
  return [`if ${region} is lost, write \`${place}\` into the config and plan again: a copy is there`];
}
