import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { RestoreEntry } from '../../../core/restore/restore-log.ts';

export const formatApproval = (plan: RestorePlan, { by, until }: RestoreEntry): string[] => [
  `This restore of ${plan.node} is approved until ${until}, by ${by}`,
  `  from ${plan.set}, taken ${plan.sealedAt}`,
  ...plan.components.flatMap(({ component, target }) =>
    target.kind === 'file' ? [] : [`  ${component}: ${describeTarget(target)}`],
  ),
  'Another user can now run `ledgerhold restore apply` with the same file. If it changes, it needs a new approval.',
];

function describeTarget(target: Exclude<RestorePlan['components'][number]['target'], { kind: 'file' }>): string {
  switch (target.kind) {
    case 'database':
      return `replaces database ${target.database} on ${target.server}`;
    case 'volume':
      return `takes database ${target.database} on ${target.server} with all its files from ${target.snapshot}`;
    case 'rds':
      return `creates ${target.beside} ${target.replaces ? `in place of ${target.replaces.id}` : `beside ${target.snapshot.source}`}`;
    case 'node':
      return `goes into the node at ${target.at}`;
  }
}
