import { toWarnFinding } from '#core/checks/results.ts';
import { getProbeFailures } from '#core/sets/probed.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { getLossLimitSeconds } from '#core/time/loss-limit.ts';
import { readManifestsNewestFirst } from '../sets/newest.ts';
import type { Inspector, VaultCheck } from './inspect.ts';

/** Warns of a newest backup that the probe could not check, and notifies once that has lasted for the loss limit. */
export const probeFailureCheck: VaultCheck = {
  id: 'unchecked-backup',
  title: 'contents of snapshots',
  needs: 'vault',
  appliesTo: ({ kind }) => kind === 'sets',
  run: async (node, inspector) => {
    const { newest, usable } = await inspector.readBackups(node);
    const manifest = newest?.set?.manifest;
    const failures = manifest === undefined ? [] : [...getProbeFailures(manifest)];
    if (failures.length === 0) return [];
    const schedule = await inspector.readSchedule(node);
    const isOverdue =
      schedule?.enabled === true &&
      (await hasFailedFor(getLossLimitSeconds(schedule.everySeconds, usable?.runSeconds), node.name, inspector));
    const remedy = `Correct that, then run \`ledgerhold backup --node ${node.name}\`. Until then, an emptied database or a stalled node is not detected.`;
    return failures.map(([component, why]) => ({
      ...toWarnFinding('PROBE_FAILED', `${newest?.id}: the probe did not check ${component}: ${why}`, remedy),
      occurrence: 'PROBE_FAILED',
      ...(isOverdue && { alarm: 'SET_UNPROVEN' as const }),
    }));
  },
};

async function hasFailedFor(seconds: number, node: string, { vault, now }: Inspector): Promise<boolean> {
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    if (getProbeFailures(value).size === 0) break;
    if (getAgeSeconds(value.sealedAt, now) >= seconds) return true;
  }
  return false;
}
