import type { Config } from '../../../../config/schema.ts';
import { mapSettingsToRegion, NamesMissing } from '../../../../core/restore/other-region.ts';
import type { SnapshotCopy } from '../../../../core/snapshots/copies.ts';
import type { SnapshotReference, SourceSettings } from '../../../../core/snapshots/snapshots.ts';
import type { Vault } from '../../../../core/vault.ts';
import {
  findSnapshotsRestorableInLocation,
  readSnapshotCopyRecord,
  type UsableSnapshot,
} from '../../../../vault/copies/usable-copy.ts';
import { findNewestSetSeq, readManifest, type StoredManifest } from '../../../../vault/manifests.ts';
import { queryWithFallback } from '../../../backup/in-progress.ts';
import type { LoadedConfig } from '../../../shared/config.ts';
import { listRdsComponents } from './choices.ts';

/** The snapshots that a plan restores from copies, and notes for the operator, by component. */
export interface RegionCopies {
  readonly snapshots: ReadonlyMap<string, SnapshotReference>;
  readonly notes: Readonly<Record<string, string[]>>;
}

/**
 * Finds the copies for databases that were in another account or Region than `aws` of the config, with the settings for
 * this one. Rejects with `NamesMissing`, which lists the names for all nodes.
 */
export async function findCrossRegionSnapshotCopies(
  { config }: LoadedConfig,
  vault: Vault,
  manifest: StoredManifest,
  chooseSettings: typeof placeCopy = placeCopy,
): Promise<RegionCopies> {
  const { aws } = config;
  if (aws === undefined) return { snapshots: new Map(), notes: {} };
  const listCopies = async (set: StoredManifest): Promise<UsableSnapshot[]> =>
    (await findSnapshotsRestorableInLocation(vault, set, aws)).snapshots.filter(({ isCopy }) => isCopy);
  const { snapshots } = await findSnapshotsRestorableInLocation(vault, manifest, aws);
  const copies = snapshots.filter(({ isCopy }) => isCopy);
  const settingsOf = new Map<string, SourceSettings>();
  const listUnmappedResourceNames = async (snapshotCopies: readonly UsableSnapshot[]) =>
    (await Promise.all(snapshotCopies.map(({ snapshot }) => chooseSettings(config, aws.region, snapshot)))).flatMap(
      ({ unnamed }) => unnamed,
    );
  for (const { component, snapshot } of copies) {
    const { settings, unnamed } = await chooseSettings(config, aws.region, snapshot);
    if (unnamed.length === 0) settingsOf.set(component, settings);
  }
  if (settingsOf.size < copies.length) {
    const all = [...copies];
    for (const { name } of config.nodes) {
      const newest = await readManifest(vault, name, await findNewestSetSeq(vault, name));
      if (newest !== undefined) all.push(...(await listCopies(newest)));
    }
    throw new NamesMissing(aws.region, await listUnmappedResourceNames(all));
  }
  const notes: Record<string, string[]> = {};
  const placed = new Map<string, SnapshotReference>();
  for (const each of snapshots) {
    const { component, snapshot } = each;
    placed.set(component, { ...snapshot, settings: settingsOf.get(component) ?? snapshot.settings });
    const copy = await readSnapshotCopyRecord(vault, manifest, component);
    notes[component] = listSnapshotCopyNotes(each, copy, aws.region);
  }
  return { snapshots: placed, notes };
}

/** The groups of `restore.otherRegion`. If that lacks one, those of the database that was deployed here for the component. */
export async function placeCopy(
  config: Config,
  region: string,
  snapshot: SnapshotReference,
): Promise<ReturnType<typeof mapSettingsToRegion>> {
  const mapped = mapSettingsToRegion(snapshot.settings, config.restore?.otherRegion);
  const own = listRdsComponents(config).find(
    (each) => each.node === snapshot.node && each.component === snapshot.component,
  );
  if (mapped.unnamed.length === 0 || own?.kind !== snapshot.kind) return mapped;
  const { openRestoreNeeds } = await import('../../../../aws/snapshots/open.ts');
  const { facts } = (await queryWithFallback(() => openRestoreNeeds(region, own.kind, own.id), undefined)).answer ?? {};
  if (facts === undefined) return mapped;
  if (Number.parseInt(facts.engineVersion, 10) === Number.parseInt(snapshot.engineVersion, 10))
    return { settings: facts.settings, unnamed: [] };
  // Parameter and option groups belong to one major version.
  const { subnetGroup, securityGroups } = facts.settings;
  return {
    settings: { ...mapped.settings, securityGroups, ...(subnetGroup && { subnetGroup }) },
    unnamed: mapped.unnamed.filter(({ kind }) => kind === 'parameterGroups' || kind === 'optionGroups'),
  };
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
