import type { Maintenance } from '#core/alarms/maintenance.ts';
import { type CheckFinding, type CheckInfo, toWarnFinding } from '#core/checks/results.ts';

export const MAINTENANCE_CHECK: CheckInfo = { id: 'maintenance', title: 'maintenance', needs: 'vault' };

/** One finding for each announcement, however many nodes it has. */
export function toMaintenanceFindings(underWay: readonly Maintenance[]): CheckFinding[] {
  return [...Map.groupBy(underWay, ({ by, until, reason }) => `${by} ${until} ${reason}`).values()].flatMap((group) => {
    const nodes = group.map(({ node }) => node);
    return group.slice(0, 1).map(({ node, by, until, reason }) => ({
      ...toWarnFinding(
        'MAINTENANCE',
        `maintenance of ${nodes.join(', ')} until ${until.replace(/\.\d+/, '')}, announced by ${by}: ${reason}`,
        `No scheduled backup starts meanwhile. To end it early, run \`ledgerhold nodes end-maintenance ${nodes.join(' ')}\`.`,
      ),
      nodes,
      ...(nodes.length === 1 && { subject: node }),
    }));
  });
}
