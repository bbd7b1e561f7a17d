import { moveToSecondAccount, usesFormerSecondVault } from '#config/aws/second-account.ts';
import {
  assignNodes,
  type CheckFinding,
  catchErrorAsFinding,
  checkUnlessUnread,
  toFailFinding,
  toOkFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { NamesMissing, type RdsLocation } from '#core/restore/other-region.ts';
import { chooseGroups } from '#core/restore/rds-groups.ts';
import { mapNodes } from '#vault/access/concurrency.ts';
import { findSnapshotsRestorableInLocation } from '#vault/copies/usable-copy.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { findRdsComponent } from '../../restore/kinds/rds/choices.ts';
import { placeCopy } from '../../restore/kinds/rds/other-region.ts';
import { SnapshotGone } from '../../restore/shared/errors.ts';
import type { CheckContext } from '../check.ts';

/** What a recovery in the second vault's account would lack. Only a config for that account can ask RDS there. */
export async function checkSecondAccount(ctx: CheckContext): Promise<CheckFinding[]> {
  return (
    await mapNodes([...ctx.setNodes, ...ctx.chains], async ({ name }) =>
      assignNodes([name], await checkNode(ctx, name)),
    )
  ).flat();
}

async function checkNode(ctx: CheckContext, name: string): Promise<CheckFinding[]> {
  const { config, vault } = ctx;
  const { aws } = config;
  const findings: CheckFinding[] = [];
  if (aws !== undefined && usesFormerSecondVault(config))
    findings.push(...(await catchErrorAsFinding(() => checkCopies(ctx, name, aws))));
  if (moveToSecondAccount(config) === undefined) return findings;

  const { listRecoveryGaps } = await import('../../restore/drill/recovery-gaps.ts');
  const checkGaps = async () => {
    const gaps = await listRecoveryGaps(config, vault, name);
    return gaps.map(({ text, remedy }) => toWarnFinding('SECOND_ACCOUNT_INCOMPLETE', text, remedy));
  };
  return [
    ...findings,
    ...(await checkUnlessUnread(`what a recovery of ${name} needs in the second account`, checkGaps)),
  ];
}

async function checkCopies({ config, vault }: CheckContext, node: string, place: RdsLocation): Promise<CheckFinding[]> {
  const { openRestoreNeeds, openSnapshotRestorer } = await import('#aws/snapshots/open.ts');
  let lacking: readonly string[] = [];
  for await (const set of readManifestsNewestFirst(vault, node)) {
    const { snapshots, uncopied } = await findSnapshotsRestorableInLocation(vault, set, place);
    lacking = uncopied;
    if (uncopied.length > 0) continue;
    const copies = snapshots.filter(({ isCopy }) => isCopy);
    for (const { snapshot } of copies) {
      const found = await openSnapshotRestorer(place.region).snapshot({ kind: 'rds', beside: snapshot.id, snapshot });
      if (found?.status !== 'available') throw new SnapshotGone(snapshot.id, `it is ${found?.status ?? 'missing'}`);
      const { settings, unnamed } = await placeCopy(config, place.region, snapshot);
      if (unnamed.length > 0) throw new NamesMissing(place.region, unnamed);
      const id = findRdsComponent(config, node, snapshot.component)?.id ?? snapshot.source;
      await chooseGroups({ ...snapshot, settings }, await openRestoreNeeds(place.region, snapshot.kind, id));
    }
    return copies.map(({ component, snapshot }) =>
      toOkFinding(`${node}/${component}: the copy ${snapshot.id} is available`),
    );
  }
  const text = `no backup of ${node} has copies of all its snapshots in ${place.account}, ${place.region}`;
  return lacking.length === 0
    ? []
    : [toFailFinding('SNAPSHOT_COPIES_MISSING', text, 'Run `ledgerhold status` in the first account to see why.')];
}
