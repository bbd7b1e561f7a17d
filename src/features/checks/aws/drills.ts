import { getDrilledNodes } from '../../../config/aws/drilled-nodes.ts';
import { isSetNode } from '../../../config/order.ts';
import { toOkFinding, toWarnFinding } from '../../../core/checks/results.ts';
import type { AccountCheck } from '../check.ts';

/** Checks that AWS drills every enabled node, if the config has `aws.drills`. */
export const drillsCheck: AccountCheck = {
  id: 'drills',
  title: 'restore tests on AWS',
  run: async ({ config }) => {
    const { drills } = config.aws ?? {};
    if (drills === undefined) return [];
    const drilled = getDrilledNodes(config);
    const names = config.nodes.filter((node) => node.enabled && isSetNode(node)).map(({ name }) => name);
    const notDrilled = names.filter((name) => !drilled.some(({ node }) => node === name));
    const remedy =
      drills.open === true ? '' : ' If AWS makes its dumps, `open: true` in `aws.drills` lets restore tests open them.';
    return [
      ...(drilled.length === 0 ? [] : [toOkFinding(drilled.map(({ node }) => node).join(', '))]),
      ...notDrilled.map((name) =>
        toWarnFinding(
          `AWS does not test restores of ${name}, which has no database in RDS`,
          `Run \`ledgerhold restore test --node ${name}\` on a machine with PostgreSQL.${remedy}`,
        ),
      ),
    ];
  },
};
