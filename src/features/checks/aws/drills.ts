import { planDrillTasks } from '#config/aws/drill-tasks.ts';
import { getDrilledNodes } from '#config/aws/drilled-nodes.ts';
import { advise, setting } from '#core/checks/remedy.ts';
import { toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import type { AccountCheck } from '../check.ts';

/** Checks that AWS drills every enabled node, if the config has `aws.drills`. */
export const drillsCheck: AccountCheck = {
  id: 'drills',
  title: 'restore tests on AWS',
  run: async ({ config }) => {
    const { drills } = config.aws ?? {};
    if (drills === undefined) return [];
    const drilled = [...getDrilledNodes(config), ...(planDrillTasks(config)?.nodes ?? [])];
    const names = config.nodes.filter((node) => node.enabled).map(({ name }) => name);
    const notDrilled = names.filter((name) => !drilled.some(({ node }) => node === name));
    return [
      ...(drilled.length === 0 ? [] : [toOkFinding(drilled.map(({ node }) => node).join(', '))]),
      ...notDrilled.map((name) => ({
        ...toWarnFinding(
          'RESTORE_TEST_UNSUPPORTED',
          `AWS does not test restores of ${name}, which has no database in RDS`,
          advise`Run \`ledgerhold restore test --node ${name}\` on a machine of yours. If AWS backs it up, test it in Fargate, with ${setting('aws.drills.fargate')}: docs/aws/test.md.`,
        ),
        nodes: [name],
      })),
    ];
  },
};
