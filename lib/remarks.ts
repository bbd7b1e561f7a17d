import type { Config } from '../src/config/schema.ts';
import {
  budgetText,
  type Keep,
  keepText,
  overrunText,
  type SnapshotNode,
  snapshotBudgets,
} from '../src/core/snapshots/budget.ts';
import type { CaptureSources } from '../src/core/snapshots/capture-sources.ts';

/** Something that `cdk` prints. With `--strict` a warning ends the synthesis. */
export interface Remark {
  /** Acknowledges it. */
  readonly id: string;
  readonly text: string;
  readonly warns: boolean;
}

/** A warning for each node with components that no Lambda can capture. */
export const remarksOnCaptures = (captures: CaptureSources): Remark[] =>
  Object.entries(captures).flatMap(([node, components]) => {
    const elsewhere = Object.entries(components).flatMap(([name, source]) =>
      'elsewhere' in source ? [{ name, isDatabase: source.elsewhere.kind === 'postgres' }] : [],
    );
    if (elsewhere.length === 0) return [];
    const names = elsewhere.map(({ name }) => name).join(', ');
    const remedies = [
      ...(elsewhere.some(({ isDatabase }) => isDatabase) ? [DUMPED] : []),
      ...(elsewhere.some(({ isDatabase }) => !isDatabase) ? [FETCHED] : []),
      'Or back this node up with `ledgerhold serve`',
    ];
    const text = `no Lambda can capture ${names} of ${node}, so runs of that node fail here. ${remedies.join('. ')}`;
    return [{ id: 'ledgerhold:elsewhere', text, warns: true }];
  });

const DUMPED =
  'A database outside RDS needs `fargate` and `vpc` of its node, and a `url` that is an address or `{ secretsManager: ARN }`';
const FETCHED = 'Keys need HTTPS addresses, and `{ secretsManager: ARN }` for each secret';

/** A warning if parts of the config need the account and Region in `aws`, and are not deployed without them. */
export function remarksOnMissingAws({ aws, secondVault, members = [] }: Config): Remark[] {
  if (aws !== undefined) return [];
  const { account, endpoint } = secondVault?.s3 ?? {};
  const left = [
    ...(account === undefined || endpoint !== undefined ? [] : ['second vault']),
    ...(members.some((member) => 'account' in member) ? ['API of members'] : []),
  ];
  if (left.length === 0) return [];
  const text = `the config has no \`aws\`, so this makes no ${left.join(' and no ')}: write \`aws: { account, region }\``;
  return [{ id: 'ledgerhold:without-aws', text, warns: true }];
}

/** How many snapshots there will be, and a warning if an account may not have so many. */
export const remarksOnQuota = (
  { retention }: Pick<Config, 'retention'>,
  nodes: readonly SnapshotNode[],
  keep: Keep | undefined,
): Remark[] =>
  snapshotBudgets(nodes, keep).map((budget) => {
    const unsaid = retention === undefined && keep !== undefined;
    const by = unsaid ? `. The config has no \`retention\`, so it is { ${keepText(keep)} }` : '';
    if (budget.failsOnDay === undefined) {
      return { id: `ledgerhold:${budget.kind}-snapshots`, text: `${budgetText(budget)}${by}`, warns: false };
    }
    const { text, remedy } = overrunText(budget, nodes);
    return { id: `ledgerhold:${budget.kind}-snapshot-quota`, text: `${text}. ${remedy}`, warns: true };
  });
