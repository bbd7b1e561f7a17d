import type { CommandResult } from '../../cli/command.ts';
import { type ExitCode, pickWorstExitCode } from '../../cli/exit-codes.ts';
import { backupNouns, backupText } from '../../cli/render/sets/backup.ts';
import { findIdentitiesAbsence } from '../../core/sets/absent-identities.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import type { BackupResult } from './run-backup.ts';

/** Shortcomings of a sealed set. It is kept, but does not count as a good one. */
export const SHORTCOMINGS = {
  /** Its order is in doubt. */
  SEALED_UNPROVEN: 3,
  /** The validator did not give the identities. The next run may get them. */
  SEALED_WITHOUT_IDENTITIES: 4,
} as const satisfies Readonly<Record<string, ExitCode>>;
export type Shortcoming = keyof typeof SHORTCOMINGS;

/** The worst first. */
export function shortcomingsOf(manifest: Pick<Manifest, 'verdict' | 'components' | 'facts'>): readonly Shortcoming[] {
  return [
    ...(manifest.verdict.status === 'proven' ? [] : (['SEALED_UNPROVEN'] as const)),
    ...(findIdentitiesAbsence(manifest)?.absent === 'missing' ? (['SEALED_WITHOUT_IDENTITIES'] as const) : []),
  ];
}

export function outcomeOf(result: BackupResult, warnings: readonly string[]): CommandResult {
  const found = shortcomingsOf(result.manifest.value);
  const code = result.outcome === 'already-sealed' ? 'ALREADY_SEALED' : 'SEALED';
  return {
    exit: pickWorstExitCode(found.map((each) => SHORTCOMINGS[each])),
    code: found[0] ?? code,
    data: { ...backupNouns(result), warnings, ...errorNoun(result) },
    text: backupText(result),
  };
}

/** The reason for missing identities, as an `error` for programs. */
function errorNoun({ manifest }: BackupResult): { readonly error?: object } {
  const absence = findIdentitiesAbsence(manifest.value);
  if (absence?.absent !== 'missing') return {};
  const { error: name, why: message, remedy } = absence;
  return { error: { name, message, remedy } };
}
