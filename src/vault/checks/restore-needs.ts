import { type CheckFinding, toFailFinding } from '#core/checks/results.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { chooseGroups, GroupsGone } from '#core/restore/rds-groups.ts';
import { readSnapshotCopyRecord } from '../copies/usable-copy.ts';
import { readSnapshotReference } from '../sets/snapshot-reference.ts';
import type { VaultCheck } from './inspect.ts';

/** A snapshot outlives its stack, but the groups that it would be restored into do not. Keys and secrets have their own checks. */
export const restoreNeedsCheck: VaultCheck = {
  id: 'restore-needs',
  title: 'groups in RDS',
  needs: 'aws',
  appliesTo: ({ kind, schedule }) => kind === 'sets' && schedule?.isOnAws === true,
  run: async (node, inspector) => {
    const { usable, doubt } = await inspector.readBackups(node);
    const manifest = doubt === undefined ? usable?.set?.manifest : undefined;
    const findings: CheckFinding[] = [];
    if (manifest === undefined) return findings;
    for (const { component, artifact } of listSnapshotReferences(manifest)) {
      // A copy never gets the groups of its original.
      if ((await readSnapshotCopyRecord(inspector.vault, { value: manifest }, component)) !== undefined) continue;
      const snapshot = await readSnapshotReference(inspector.vault, artifact);
      const { arn, kind, source } = snapshot;
      const named = /^rds:\w+:(.+)$/.exec((await node.readSources?.())?.get(component) ?? '')?.[1];
      const needs = await inspector.openRestoreNeeds?.(arn.split(':')[3] ?? '', kind, named ?? source);
      if (needs === undefined) continue;
      await chooseGroups(snapshot, needs).catch((error: unknown) => {
        if (!(error instanceof GroupsGone)) throw error;
        findings.push({
          ...toFailFinding('RESTORE_NEED_MISSING', `${node.name}/${component}: ${error.message}`, error.remedy),
          occurrence: error.name,
        });
      });
    }
    return findings;
  },
};
