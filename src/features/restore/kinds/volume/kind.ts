import type { BackupKind } from '#core/kinds/kind.ts';
import { listData } from '#core/kinds/kinds.ts';
import { VOLUME } from '#core/kinds/volume.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { type Loss, toLosses } from '#core/restore/plan-notices.ts';
import { listWholeServerParts } from '#core/restore/targets.ts';
import type { Reading } from '#core/sets/positions.ts';
import { type EbsVolume, findEbsVolume } from '#core/sets/volumes-ebs.ts';
import { openEbs } from '#features/backup/volumes/snapshots.ts';
import { type Context, findConfiguredContext } from '#features/shared/context.ts';
import { listNodeVolumes } from '#features/shared/inventory/node-snapshots.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import type { KindSteps, PlannedPart, Planning, Recovering, RestoreKind } from '../../contracts/kind.ts';
import type { SetTest, TestPart } from '../../contracts/set-test.ts';
import { formatExtractComponentCommand } from '../../shared/commands.ts';
import { VolumeNotDrilled } from '../../shared/errors.ts';
import { formatServerAddress } from '../../shared/server-address.ts';
import { readOrWarn } from '../../shared/unread.ts';
import { listHostedNeighborLosses } from '../../survey/neighbors.ts';
import { readWithLedger } from '../file/test.ts';
import { listCollationConditions } from './collations.ts';
import { listVolumeConditions } from './preconditions.ts';
import { buildSharedServerSteps } from './shared-servers.ts';
import { buildVolumeSteps } from './steps.ts';
import { volumesTarget } from './target.ts';

export const volumeKind: RestoreKind = {
  target: 'volume',
  plan: {
    chooseTargets: (planning) => chooseServerTargets(planning, VOLUME),
    listLosses,
  },
  buildSteps,
  data: volumesTarget,
  test: { of: VOLUME, open: (test) => ({ restore: (part) => testVolume(test, part) }) },
};

/** Also for pgBackRest's backups, whose targets have the same form. */
async function listLosses(plan: RestorePlan, { configured, node, set }: Planning): Promise<Loss[]> {
  if (configured === undefined || node === undefined) return [];

  const owner = { prepared: node, backup: set.manifest.value };
  return toLosses('OTHER_DATABASES', await listHostedNeighborLosses(configured, [owner], listWholeServerParts(plan)));
}

async function buildSteps({ source: { ctx, vault, identity }, sets, nodes }: Recovering): Promise<KindSteps> {
  const configured = findConfiguredContext(ctx);
  const names = nodes.map(({ name }) => name);
  const shared =
    configured && (await Promise.all(sets.map(({ plan }) => buildSharedServerSteps(configured, plan, names))));
  const present = configured && (await readPresentEbsVolumes(configured, nodes));
  return {
    preconditions: nodes.flatMap(listVolumeConditions),
    stop: [...new Map(shared?.flat().map((step) => [step.id, step])).values()],
    ready: listCollationConditions(
      nodes,
      sets.flatMap(({ plan }) => listWholeServerParts(plan)),
    ),
    buildStorage: (node) =>
      node.sets.flatMap((set) => {
        const formatExtractCommand = (component: string, file: string) => {
          const encodings = set.plan.components.find((each) => each.component === component)?.artifact.encodings ?? [];
          return formatExtractComponentCommand(ctx, { vault, set: set.plan.set, component, file, encodings, identity });
        };
        return buildVolumeSteps(set, node.prepared?.node, formatExtractCommand, present);
      }),
  };
}

/** By id. Leaves out, with a warning, a volume that is lost or cannot be read. */
async function readPresentEbsVolumes(ctx: Context, nodes: Recovering['nodes']): Promise<Map<string, EbsVolume>> {
  const restored = nodes.filter(({ sets }) =>
    sets.some(({ plan, manifest }) => plan.components.some(({ component }) => findEbsVolume(manifest, component))),
  );
  const volumes = restored.flatMap(({ config }) => (config === undefined ? [] : listNodeVolumes(config)));

  const found = await mapConcurrent(
    volumes.filter((volume) => 'ebs' in volume),
    (volume) =>
      readOrWarn(ctx, `whether ${volume.ebs} has grown or moved`, async () => (await openEbs()).describe(volume)),
  );
  return new Map(found.flatMap((each) => [...(each ?? [])]));
}

/** The databases that come back with their whole server, from a backup of this kind. */
export const chooseServerTargets = ({ set, node }: Planning, backup: BackupKind): PlannedPart[] =>
  listData(set.manifest.value).flatMap(({ component, kind, id }) => {
    const source = node?.databases.get(component);
    if (kind !== backup || source === undefined) return [];
    return {
      component,
      target: { server: formatServerAddress(source), database: parseConnection(source).database, volume: id },
    };
  });

/** A volume with a server version holds a database, which cannot be restored here. */
function testVolume(test: SetTest, part: TestPart): Promise<Reading | undefined> {
  const { component, major } = part;
  if (major === undefined) return readWithLedger(test, part);
  return test.runStep(`restore ${component}`, () => Promise.reject(new VolumeNotDrilled(component)), { kind: 'load' });
}
