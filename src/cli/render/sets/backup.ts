import { getSetBytes } from '../../../core/sets/chunks.ts';
import type { Comparison } from '../../../core/sets/positions.ts';
import { type BackupResult, doubts } from '../../../features/backup/run-backup.ts';
import { formatBytes, formatSeconds, formatTable } from '../../../features/shared/format.ts';
import { identitiesNoun, identitiesRows } from './identities.ts';

export function backupNouns({ outcome, set, manifest: { value, sha256 }, vault }: BackupResult): object {
  const { node, seq, slot, fence, reason, sealedAt, verdict, waves, spreadSeconds, components } = value;
  return {
    outcome,
    set,
    node,
    seq,
    slot,
    fence,
    reason,
    sealedAt,
    manifest: sha256,
    vault: vault.url,
    verdict: verdict.status,
    ...(verdict.status === 'unknown' ? { reasons: verdict.reasons } : {}),
    comparisons: verdict.comparisons,
    waves,
    spreadSeconds,
    components: components.map(({ component, role, artifacts }) => ({ component, role, artifacts })),
    bytes: getSetBytes(value),
    ...identitiesNoun(value),
  };
}

export function backupText(result: BackupResult): string[] {
  const { value, sha256 } = result.manifest;
  const done = result.outcome === 'sealed' ? 'Sealed' : 'Nothing to do: this slot is sealed as';
  return [
    `${done} ${result.set}, slot ${value.slot}, in ${result.vault.url}`,
    ...formatTable([
      ['  order', value.waves.map((wave) => wave.join(' + ')).join(' → ')],
      ['  spread', formatSeconds(value.spreadSeconds)],
      ['  stored', `${formatBytes(getSetBytes(value))} in ${value.components.length} components`],
      ...value.verdict.comparisons.map((comparison) => ['  position', comparisonText(comparison)]),
      ['  verdict', value.verdict.status],
      ...doubts(value).map((doubt) => ['  unproven', doubt]),
      ...identitiesRows(value).map(([name, text]) => [`  ${name}`, text]),
      ['  manifest', sha256],
    ]),
  ];
}

/** `app-behind-participant: validator-app ingested 66 ≤ participant ledger-end 70`. */
export function comparisonText({ law, scope, lower, upper }: Comparison): string {
  const on = scope === undefined ? '' : ` on ${scope}`;
  return `${law}: ${lower.component} ${lower.value} ≤ ${upper.component} ${upper.value}${on}`;
}
