import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { CorrectedFile } from '../../contracts/ledger.ts';
import { correctKeysFromNotes } from './disaster/present-keys.ts';
import { IdentitiesDump } from './identities-schema.ts';

/** A super validator's export has its participant's identities among those of its other nodes. */
const OfSuperValidator = z.looseObject({ identities: z.looseObject({ participant: z.looseObject({}) }) });

/** Adds the key changes that the app's export lacks, as `backups` have noted them. */
export function correctExtractedIdentities(bytes: Uint8Array, backups: readonly Manifest[]): CorrectedFile {
  const json = tryParseJson(bytes);
  const outer = OfSuperValidator.safeParse(json).data;
  const exported = outer?.identities.participant ?? json;
  const parsed = IdentitiesDump.safeParse(exported).data;
  if (parsed === undefined) return { bytes };

  const { identities, correctedFrom, doubt } = correctKeysFromNotes(parsed, backups);
  if (doubt !== undefined)
    return {
      bytes,
      warning: `these identities may name revoked keys, because ${doubt}. Onboard from them only with \`ledgerhold splice recover --from FILE\`, or use \`ledgerhold splice derive-identities\``,
    };
  if (correctedFrom === undefined) return { bytes };

  const participant = { ...Object(exported), authorizedStoreSnapshot: identities.authorizedStoreSnapshot };
  const corrected = outer === undefined ? participant : { ...outer, identities: { ...outer.identities, participant } };
  return {
    bytes: Buffer.from(`${JSON.stringify(corrected, undefined, 2)}\n`),
    warning: `the app’s export lacked the participant’s later key changes, so they were added from ${correctedFrom}`,
  };
}
