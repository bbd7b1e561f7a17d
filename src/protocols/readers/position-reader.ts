import type { ReadPositions } from '#core/ports.ts';
import { GENERATION_ROLES } from '#core/sets/generations.ts';
import { defineCaptureFailure } from '#core/sets/receipts.ts';
import type { Protocol } from '../protocol.ts';

/** The database is empty, or has the schema of another role. */
export const WrongDatabase = defineCaptureFailure('WrongDatabase', 'violation');

/** The database belongs to another participant than the registered one. */
export const ForeignDatabase = defineCaptureFailure('ForeignDatabase', 'violation');

const NAME_REMEDY =
  'If the database has lost its data, run `ledgerhold restore run`. Otherwise name the database that the node really uses: its own settings say which one that is.';
const SUCCESSOR_REMEDY =
  'If it belongs to a successor synchronizer that has not started, add it to the config after the upgrade.';

/**
 * Creates a function that reads a database's positions, and rejects if the database cannot be the component's. For
 * roles that have an identity in the protocol, that identity must equal `registeredIdentity`.
 */
export function createValidatingPositionReader(
  protocol: Protocol,
  { component, role }: { readonly component: string; readonly role: string },
  registeredIdentity: string | undefined,
): ReadPositions {
  return async (query) => {
    const reading = protocol.positions.read(role, await query(protocol.positions.queries));
    if (reading.status === 'refused') {
      const remedy = GENERATION_ROLES.includes(role) ? `${NAME_REMEDY} ${SUCCESSOR_REMEDY}` : NAME_REMEDY;
      throw new WrongDatabase(`the database of ${component} is not that of a ${role}: ${reading.reason}`, remedy);
    }
    if (reading.status === 'unknown' || registeredIdentity === undefined || reading.identity === null) return reading;
    if (!protocol.sameIdentity.flat().includes(role) || reading.identity === registeredIdentity) return reading;
    throw new ForeignDatabase(
      `the database of ${component} is that of ${reading.identity}, and ${registeredIdentity} is registered`,
      'Name the database of the registered participant. After a network reset or a new onboarding, correct `participant`, and run `ledgerhold backup --reason config-change`.',
    );
  };
}
