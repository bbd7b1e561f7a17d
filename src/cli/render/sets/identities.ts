import {
  describeAbsence,
  describeAbsenceLoss,
  findIdentitiesAbsence,
  getIdentitiesState,
} from '../../../core/sets/absent-identities.ts';
import type { Manifest } from '../../../core/sets/manifest.ts';

type ManifestFacts = Pick<Manifest, 'components' | 'facts'>;

/** The state of the identities for programs. Empty if the ledger has none. */
export function identitiesNoun(manifest: ManifestFacts): { readonly identities?: object } {
  const identities = getIdentitiesState(manifest);
  return identities === undefined ? {} : { identities };
}

/** Rows for a set without identities: the reason, the consequence and the remedy. */
export function identitiesRows(manifest: ManifestFacts): [string, string][] {
  const absence = findIdentitiesAbsence(manifest);
  if (absence === undefined) return [];
  const { remedy } = absence;
  return [
    ['identities', describeAbsence(absence)],
    ['a restore loses', describeAbsenceLoss(absence)],
    ...(remedy === undefined ? [] : ([['to have them', remedy]] as [string, string][])),
  ];
}
