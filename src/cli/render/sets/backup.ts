import { ORDER_WORDS } from '#core/sets/order-words.ts';
import { getProbeFailures } from '#core/sets/probed.ts';
import type { NodeBackup } from '#features/backup/back-up-node.ts';
import type { SetBackup } from '#features/backup/sets/backup.ts';
import { formatComparison, formatMilliseconds, formatSeconds, formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBackupHeading, formatChainBackup, formatChainBackupDetails } from '../chain/backup.ts';
import { buildAbsentIdentitiesRows } from './identities.ts';
import { formatSetSize } from './sets.ts';

export function formatNodeBackup(backup: NodeBackup, milliseconds: number, render: RenderAdvice): string[] {
  const duration = formatMilliseconds(milliseconds);
  if (backup.kind === 'set') return formatSetBackup(backup.set, render, duration);
  const { chain, payloads } = backup;
  return [...formatChainBackup(chain, duration), ...(payloads === undefined ? [] : formatSetBackup(payloads, render))];
}

export const formatNodeBackupDetails = (backup: NodeBackup): string[] =>
  backup.kind === 'set' ? formatSetBackupDetails(backup.set) : formatChainBackupDetails(backup.chain);

export function formatSetBackup(backup: SetBackup, render: RenderAdvice, duration?: string): string[] {
  const { value: manifest } = backup.manifest;
  const { verdict } = manifest;
  const took = duration === undefined ? '' : ` in ${duration}`;
  const unread = manifest.components
    .map(({ component }) => component)
    .filter((name) => manifest.facts[`${name}.verifiedBy`]);
  return [
    formatBackupHeading(backup, `${formatSetSize(manifest)}${took}, ${ORDER_WORDS[verdict.status]}`),
    ...formatTable([
      ...(verdict.status === 'unknown' ? verdict.reasons.map((reason) => ['  because', render(reason)]) : []),
      ...(unread.length === 0 ? [] : [['  by the order of capture only', unread.join(', ')]]),
      ...[...getProbeFailures(manifest)].map(([component, why]) => ['  not checked', `${component}: ${render(why)}`]),
      ...buildAbsentIdentitiesRows(manifest, render).map(([name, text]) => [`  ${name}`, text]),
    ]),
    ...(backup.status === 'SEALED_INCOMPLETE' ? backup.omitted.map(render) : []),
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
