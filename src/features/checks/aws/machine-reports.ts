import type { AnyNode } from '#config/nodes.ts';
import { findDenial } from '#core/aws/denial.ts';
import { getAlarmName } from '#core/aws/deployed-names.ts';
import {
  type CheckFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toUnreadFinding,
} from '#core/checks/results.ts';
import { readOrElse } from '#core/errors.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Check, CheckContext } from '../check.ts';

/** A machine reports only to CloudWatch, so the vault shows its silence no sooner than a missed backup. */
export const machineReportsCheck: Check = {
  id: 'machine-reports',
  title: 'the node’s machine',
  run: async (ctx) => {
    // The `serve` of such a node is its machine.
    if (ctx.isWatching === true) return [];

    const enabled = ctx.setNodes.filter((node) => node.enabled);
    return mapConcurrent(enabled, (node) =>
      readOrElse(
        () => checkReports(ctx, node),
        // A missing permission is no failed read, as in the other checks.
        (failure) => ({ ...toUnreadFinding('its alarm', failure), hasFailed: findDenial(failure) === undefined }),
      ),
    );
  },
};

async function checkReports({ config }: CheckContext, { name }: AnyNode): Promise<CheckFinding> {
  const { fetchAlarmState } = await import('#aws/deployment/machine-metrics.ts');
  const alarm = getAlarmName(config.network, name, 'MACHINE_SILENT');
  const state = await fetchAlarmState(config.aws?.region, alarm);

  if (state === undefined)
    return toSkippedFinding('MACHINE_UNWATCHED', `CloudWatch has no alarm ${alarm}`, 'Deploy the config.');
  if (state !== 'ALARM') return toOkFinding(`${alarm} is not raised`);

  return toFailFinding(
    'MACHINE_SILENT',
    `the machine of ${name} has not reported for 15 minutes or more`,
    'Check that `serve` runs on the node’s machine, and read its log.',
  );
}
