import { DUMP } from '#core/kinds/dump.ts';
import { getKindOfId } from '#core/kinds/kinds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Problem } from '../../protocol.ts';
import { getNotedKeyHistory } from '../key-history.ts';
import { type IdentityKeys, mayOmitKeyChanges } from './identity-keys.ts';

const SERIAL_NOTE = 'exportedKeySerial';
const UNANNOUNCED_NOTE = 'hasUnannouncedKey';

/** Notes for the receipt of captured identities. */
export const buildExportNotes = ({ serial, hasUnannounced }: IdentityKeys): Record<string, string> => ({
  ...(serial !== undefined && { [SERIAL_NOTE]: String(serial) }),
  ...(hasUnannounced && { [UNANNOUNCED_NOTE]: 'true' }),
});

const KEEP_THEM =
  'Keep a dump of the participant’s database after each key change, for `ledgerhold splice derive-identities --from FILE`, and say where with `identities.keptElsewhere`.';

/** Why `splice recover` could not correct the identities of `exporting` from the `newest` backup, if they need that. */
export function findOutdatedExport(newest: Manifest, exporting: Manifest): Problem | undefined {
  const participant = newest.components.find(({ role }) => role === 'participant');
  if (participant === undefined) return undefined;

  const { serial, snapshot, isIncomplete } = getNotedKeyHistory(newest.facts, participant.component);
  const exported = exporting.facts[`identities.${SERIAL_NOTE}`];
  if (serial !== undefined && serial <= Number(exported ?? 1)) return undefined;

  const outdated = `the identities of ${newest.node} lack its later key changes`;
  if (isIncomplete)
    return {
      text: `${outdated}, and its database has only a part of them`,
      remedy:
        'Check that the participant has caught up with its synchronizer, and back it up again. Until then, `ledgerhold splice recover` needs --accept-revoked-keys.',
    };

  const isDump = participant.artifacts.some(({ key }) => getKindOfId(key) === DUMP);
  if (snapshot !== undefined || isDump) return undefined;
  if (serial !== undefined)
    return exported === undefined
      ? undefined
      : { text: `${outdated}, which its backups could not record`, remedy: KEEP_THEM };

  const { facts } = exporting;
  if (!(`identities.${UNANNOUNCED_NOTE}` in facts) || !mayOmitKeyChanges(facts['identities.splice'])) return undefined;
  return {
    text: `the identities of ${newest.node} may name revoked keys: it has a newer key, and no backup could read its key changes`,
    remedy: `Let backups read the participant’s database: in RDS, with \`positions\` and a \`probe\`. Then run \`ledgerhold backup --node ${newest.node}\`.`,
  };
}
