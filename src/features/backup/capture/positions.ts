import type { ReadPositions } from '../../../core/ports.ts';
import { defineCaptureFailure } from '../../../core/sets/receipts.ts';
import type { Protocol } from '../../../protocols/protocol.ts';

/** The database is empty, or has the schema of another role. */
export const WrongDatabase = defineCaptureFailure('WrongDatabase', 'violation');

/** The database belongs to another participant than the registered one. */
export const ForeignDatabase = defineCaptureFailure('ForeignDatabase', 'violation');

/**
 * Reads the positions of a database. Rejects if it is surely not the component's database. `registered` is compared for the
 * roles that have an identity in the protocol.
 */
export function positionsOf(
  protocol: Protocol,
  { component, role }: { readonly component: string; readonly role: string },
  registered: string | undefined,
): ReadPositions {
  return async (ask) => {
    const reading = protocol.positions.read(role, await ask(protocol.positions.queries));
    if (reading.status === 'refused') {
      const remedy = 'Name the database that the node really uses: its own settings say which one that is.';
      throw new WrongDatabase(`the database of ${component} is not that of a ${role}: ${reading.reason}`, remedy);
    }
    if (reading.status === 'unknown' || registered === undefined || reading.identity === null) return reading;
    if (!protocol.sameIdentity.flat().includes(role) || reading.identity === registered) return reading;
    throw new ForeignDatabase(
      `the database of ${component} is that of ${reading.identity}, and ${registered} is registered`,
      'Name the database of the registered participant, or correct `participant` if the node was re-onboarded.',
    );
  };
}
