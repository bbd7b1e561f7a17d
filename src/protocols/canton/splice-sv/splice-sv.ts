import { ABSENT_CONTENT } from '#core/sets/absent-identities.ts';
import type { Invariant } from '#core/sets/positions.ts';
import type { Protocol } from '../../protocol.ts';
import { VOLUME_CONTENTS } from '../../schema/volumes.ts';
import { canton } from '../canton.ts';
import { parseAbsenceReading } from '../splice/identities.ts';
import { findOutdatedExport } from '../splice/outdated-export.ts';
import { parseSvIdentitiesReading, SV_IDENTITIES } from './identities.ts';
import { spliceSvOrdering } from './ordering.ts';

const NEW_NODE = 'have the super validator offboarded by a vote, and onboard a node with new identities';

function adaptInvariant(invariant: Invariant): Invariant {
  if (invariant.lower.role === 'app') return { ...invariant, needsPosition: true };
  return invariant.withinNode === true ? invariant : { ...invariant, catchesUpFromPeers: true };
}

/** A super validator of the Canton Network: Canton's synchronizer with participant and apps, and their identities. */
export const spliceSv: Protocol = {
  ...canton,
  ...spliceSvOrdering,
  laws: canton.laws.map(adaptInvariant),
  contents: { [SV_IDENTITIES]: parseSvIdentitiesReading, ...VOLUME_CONTENTS, [ABSENT_CONTENT]: parseAbsenceReading },
  sameIdentity: [['identities', 'participant']],
  findOutdatedIdentities: findOutdatedExport,
  restore: {
    ...canton.restore,
    returns: [
      'the events since the backup, if the other super validators still run: it catches up from these peers, and other members keep running. If they are lost too, agree on a recovery with their operators before you start this node',
    ],
    after: {
      ...canton.restore.after,
      WATCH_CATCH_UP: 'Watch the sequencer and Scan until they have caught up from the other super validators.',
    },
    repairs: {
      ...canton.restore.repairs,
      participant: `${NEW_NODE}. A separate validator recovers the coins with the participant’s identities: docs/protocols/splice-sv.md`,
      sequencer: `${NEW_NODE}, whose sequencer starts from a snapshot of the others`,
    },
  },
};
