import type { SetNode } from '#config/nodes.ts';
import { tryRead } from '#core/errors.ts';
import type { Command } from '#core/restore/plan.ts';
import { DONE, notDone } from '#core/restore/steps.ts';
import { buildKubernetesVolumeRestoreCommands } from '#core/restore/volumes.ts';
import { CLAIM_FACT, getVolumeSnapshotId } from '#core/sets/volumes.ts';
import { type EbsVolume, findEbsVolume, parseEbsSnapshotId } from '#core/sets/volumes-ebs.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import { getDatabaseVolumes, listNodeVolumes } from '#features/shared/inventory/node-snapshots.ts';
import { openPlanVault } from '#features/shared/vaults.ts';
import { listNonDatabaseComponents } from '#protocols/registry.ts';
import type { Volume } from '#protocols/schema/volumes.ts';
import type { PlannedSet, Step } from '../../contracts/recovery.ts';
import { requireStillDone } from '../../shared/conditions.ts';
import { prepareReplacements } from './claims.ts';
import { buildEbsVolumeReplacementCommands } from './ebs-steps.ts';

/**
 * The steps that create volumes from their snapshots. `formatExtractCommand` formats the command that writes a
 * component's artifact to a file. `present`: the EBS volumes of the config that could be read, by id.
 */
export function buildVolumeSteps(
  { plan, file: planFile, manifest }: PlannedSet,
  node: SetNode | undefined,
  formatExtractCommand: (component: string, file: string) => string,
  present: ReadonlyMap<string, EbsVolume> = new Map(),
): Step[] {
  const bySnapshot = Map.groupBy(plan.components, ({ component }) => getVolumeSnapshotId(manifest, component));
  const steps = [...bySnapshot].map(([snapshot, parts], at) => {
    const components = parts.map(({ component }) => component);
    const [component = ''] = components;
    if (snapshot === undefined) return { checks: [], changes: [] };
    const isServer = manifest.facts[`${component}.server`] !== undefined;
    const ebs = parseEbsSnapshotId(snapshot);
    const backedUp = findEbsVolume(manifest, component);
    if (ebs !== undefined && backedUp !== undefined) {
      const file = `${component}-volume-${manifest.seq}.txt`;
      const made = { file, token: `${plan.id}-${at}`, name: `${component} of ${plan.set}` };
      const now = findConfiguredVolume(node, components);
      const old = now !== undefined && 'ebs' in now && now.region === backedUp.region ? now.ebs : backedUp.id;
      const volume = adoptPresentVolume(backedUp, present.get(old));
      return splitAfterSnapshotCheck(
        buildEbsVolumeReplacementCommands({ ...made, volume, old, snapshot: ebs.snapshot, components, isServer }),
        ebs.snapshot,
      );
    }
    const [namespace = '', claim = ''] = manifest.facts[`${component}.${CLAIM_FACT}`]?.split('/') ?? [];
    const [, name = ''] = snapshot.split('/');
    const file = `${component}-claim-${manifest.seq}.json`;
    const place = { namespace, claim, context: findKubeContext(node, namespace, claim), snapshot: name };
    return splitAfterSnapshotCheck(
      buildKubernetesVolumeRestoreCommands({
        ...place,
        components,
        isServer,
        fetch: formatExtractCommand(component, file),
        file,
      }),
      name,
    );
  });
  // Check that all snapshots exist before any volume is replaced.
  const checks = steps.flatMap((each) => each.checks);
  const changes = steps.flatMap((each) => each.changes);
  if (changes.length === 0) return [];
  const name = `${plan.node}-${plan.seq}`;
  const replace = {
    id: `volumes-${name}`,
    title: `Make the volumes of ${plan.node} from their snapshots`,
    phase: 'stop',
    requires: [],
  } as const;
  // The data step verifies what the volumes have.
  if ([...bySnapshot.keys()].some((id) => id !== undefined && parseEbsSnapshotId(id) !== undefined))
    return [{ ...replace, action: 'person', directions: [...checks, ...changes] }];
  const release: Step = {
    id: `release-${name}`,
    title: `Stop the pods that use the volumes of ${plan.node}`,
    action: 'person',
    phase: 'stop',
    directions: checks,
    check: async ({ ctx, identity }) => {
      const options = { vault: await openPlanVault(ctx, plan), decrypt: await openDecryption(ctx, identity) };
      for (const { assertUnused } of (await prepareReplacements(ctx, plan, node, options)).values()) {
        const { failure } = await tryRead(assertUnused);
        if (failure !== undefined) return notDone(failure.message);
      }
      return DONE;
    },
  };
  const requires = [
    requireStillDone(release, `no pod uses the volumes of ${plan.node}`, [`stop-postgres-${plan.node}`, release.id]),
  ];
  return [release, { ...replace, requires, directions: changes, action: (run) => run.replaceClaims(plan, planFile) }];
}

/** Splits a volume's commands after the one that checks its snapshot, which is the first to name it. */
function splitAfterSnapshotCheck(
  steps: readonly Command[],
  snapshot: string,
): Readonly<Record<'checks' | 'changes', Command[]>> {
  const seen = steps.findIndex(({ run }) => run.includes(snapshot)) + 1;
  return { checks: steps.slice(0, seen), changes: steps.slice(seen) };
}

/** The components' volume as the config names it now. A restore or a move may have replaced that of the backup. */
export function findConfiguredVolume(node: SetNode | undefined, components: readonly string[]): Volume | undefined {
  if (node === undefined) return undefined;
  const fetched = listNonDatabaseComponents(node).map(({ component, volume }) => [component, volume] as const);
  return [...fetched, ...getDatabaseVolumes(node)].find(([component]) => components.includes(component))?.[1];
}

/** A new volume takes the place, type and size of the present one. Only its key is always that of the snapshot. */
function adoptPresentVolume(backedUp: EbsVolume, present: EbsVolume | undefined): EbsVolume {
  if (present === undefined) return backedUp;
  return { ...present, key: backedUp.key, gibibytes: Math.max(present.gibibytes, backedUp.gibibytes) };
}

/** The kubeconfig's context of a claim, as the config names it now. */
function findKubeContext(node: SetNode | undefined, namespace: string, claim: string): string | undefined {
  const configured = node === undefined ? [] : listNodeVolumes(node);
  const found = configured.find((each) => 'claim' in each && each.namespace === namespace && each.claim === claim);
  return found !== undefined && 'claim' in found ? found.context : undefined;
}
