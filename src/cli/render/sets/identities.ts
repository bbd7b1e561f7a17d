import {
  describeAbsentIdentities,
  describeRestoreLossWithoutIdentities,
  findIdentitiesAbsence,
} from '#core/sets/absent-identities.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { RenderAdvice } from '../../command.ts';

type ManifestFacts = Pick<Manifest, 'components' | 'facts'>;

/** Rows for a set without identities: the reason, the consequence and the remedy. */
export function buildAbsentIdentitiesRows(manifest: ManifestFacts, render: RenderAdvice): [string, string][] {
  const absence = findIdentitiesAbsence(manifest);
  if (absence === undefined) return [];
  const { remedy } = absence;
  return [
    ['identities', describeAbsentIdentities(absence)],
    ['a restore loses', describeRestoreLossWithoutIdentities(absence)],
    ...(remedy === undefined ? [] : ([['to have them', render(remedy)]] as [string, string][])),
  ];
}
