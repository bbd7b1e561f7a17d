import { formatBytes } from '../../../core/format-bytes.ts';
import { formatCount } from '../../../core/format-count.ts';
import { getSetBytes } from '../../../core/sets/chunks.ts';
import type { NodeBackup } from '../../../features/backup/back-up-node.ts';
import type { SetBackup } from '../../../features/backup/sets/backup.ts';
import { formatComparison, formatSeconds, formatTable } from '../../../features/shared/format.ts';
import { formatBackupHeading, formatChainBackup } from '../chain/backup.ts';
import { buildAbsentIdentitiesRows } from './identities.ts';

export function formatNodeBackup(backup: NodeBackup): string[] {
  if (backup.kind === 'set') return formatSetBackup(backup.set);
  const { chain, payloads } = backup;
  return [...formatChainBackup(chain), ...(payloads === undefined ? [] : ['', ...formatSetBackup(payloads)])];
}

export function formatSetBackup(backup: SetBackup): string[] {
  const { value: manifest, sha256 } = backup.manifest;
  const { waves, spreadSeconds, components, verdict } = manifest;
  return [
    formatBackupHeading(backup),
    ...formatTable([
      ['  order', waves.map((wave) => wave.join(' + ')).join(' → ')],
      ['  spread', formatSeconds(spreadSeconds)],
      ['  stored', `${formatBytes(getSetBytes(manifest))} in ${formatCount(components.length, 'component')}`],
      ...verdict.comparisons.map((comparison) => ['  position', formatComparison(comparison)]),
      ['  verdict', verdict.status],
      ...(verdict.status === 'unknown' ? verdict.reasons.map((reason) => ['  unproven', reason]) : []),
      ...buildAbsentIdentitiesRows(manifest).map(([name, text]) => [`  ${name}`, text]),
      ['  manifest', sha256],
    ]),
    ...(backup.status === 'SEALED_INCOMPLETE' ? backup.omitted : []),
  ];
}
