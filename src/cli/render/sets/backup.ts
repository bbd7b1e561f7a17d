import { formatBytes } from '../../../core/format-bytes.ts';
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
  const { value: manifest } = backup.manifest;
  const { verdict } = manifest;
  const order = verdict.status === 'proven' ? 'order verified' : 'order NOT verified';
  return [
    formatBackupHeading(backup, `${formatBytes(getSetBytes(manifest))}, ${order}`),
    ...formatTable([
      ...(verdict.status === 'unknown' ? verdict.reasons.map((reason) => ['  because', reason]) : []),
      ...buildAbsentIdentitiesRows(manifest).map(([name, text]) => [`  ${name}`, text]),
    ]),
    ...(backup.status === 'SEALED_INCOMPLETE' ? backup.omitted : []),
  ];
}

export const formatSetBackupDetails = ({ vault, manifest: { value, sha256 } }: SetBackup): string[] =>
  formatTable([
    ['  vault', vault.url],
    ['  order', value.waves.map((wave) => wave.join(' + ')).join(' → ')],
    ['  started within', formatSeconds(value.spreadSeconds)],
    ...value.verdict.comparisons.map((comparison) => ['  position', formatComparison(comparison)]),
    ['  manifest', sha256],
  ]);
