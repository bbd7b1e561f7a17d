import { getKindOfArtifact } from '#core/kinds/kinds.ts';
import { listSnapshotReferences, RDS } from '#core/kinds/rds.ts';
import { ENDPOINT_LINE } from '#core/restore/notes/databases.ts';
import { toNotices } from '#core/restore/plan-notices.ts';
import { type Manifest } from '#core/sets/manifest.ts';
import { type SourceSettings } from '#core/snapshots/snapshots.ts';
import { type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';
import type { PlannedPart, Planning, RestoreKind } from '../../contracts/kind.ts';
import type { KindTest, SetTest } from '../../contracts/set-test.ts';
import { openFileTest } from '../file/test.ts';
import { findRdsLog } from './log.ts';
import { avoidUsedNames, planRdsNeeds } from './needs.ts';
import { omitPendingRenames, returnOldNames } from './new-names.ts';
import { findCrossRegionSnapshotCopies } from './other-region.ts';
import { buildRdsSteps, checkRdsUnused } from './steps.ts';
import { rdsTarget } from './target.ts';

export const rdsKind: RestoreKind = {
  target: 'rds',
  plan: {
    chooseTargets: chooseSnapshots,
    addNeeds: async (plan, { ctx, set, options }) =>
      planRdsNeeds(
        ctx?.config.network === plan.network ? ctx : undefined,
        await avoidUsedNames(ctx, plan),
        options,
        set.manifest.value,
      ),
  },
  findLog: findRdsLog,
  buildSteps: buildRdsSteps,
  checkUnused: checkRdsUnused,
  data: rdsTarget,
  reportResult: (result, { notes }) => {
    for (const { component, endpoint } of result.kind === 'rds-restored' ? result.copies : [])
      notes.set(ENDPOINT_LINE, `${result.plan.node}/${component}`, `${component}: ${endpoint.host}:${endpoint.port}`);
  },
  test: { of: RDS, open: openSnapshotTest },
};

/** For `--new-names` on a recovery that has begun. */
export const NEW_NAMES = { revise: omitPendingRenames, prepare: returnOldNames };

/** The components that a second account has copies of, with the settings that a restore there must replace. */
export const listCopiedComponents = (
  vault: Vault,
  set: Pick<Manifest, 'components'>,
): Promise<{ component: string; settings: SourceSettings }[]> =>
  mapConcurrent(listSnapshotReferences(set), async ({ component, artifact }) => {
    const { settings } = await readSnapshotReference(vault, artifact);
    return { component, settings };
  });

async function chooseSnapshots({ configured, vault, set }: Planning): Promise<PlannedPart[]> {
  const copies = configured && (await findCrossRegionSnapshotCopies(configured, vault, set.manifest));
  const parts: PlannedPart[] = [];
  for (const { component, artifact } of set.proof.artifacts) {
    if (getKindOfArtifact(artifact) !== RDS) continue;
    const { snapshot = await readSnapshotReference(vault, artifact), notes = [] } = copies?.get(component) ?? {};
    parts.push({ component, target: { snapshot }, notices: toNotices('SNAPSHOT_COPY', notes) });
  }
  return parts;
}

function openSnapshotTest(test: SetTest): KindTest {
  const { secondAccount } = test.options;
  if (secondAccount === undefined) return openFileTest(test);
  let prepared: Promise<KindTest> | undefined;
  // Only this test loads the AWS SDK.
  const prepare = () => (prepared ??= import('./test.ts').then((rds) => rds.prepareCopiesTest(test, secondAccount)));
  return { prepare: async () => void (await prepare()), restore: async (part) => (await prepare()).restore(part) };
}
