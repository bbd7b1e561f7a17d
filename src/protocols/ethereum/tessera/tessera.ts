import type { Facts } from '#core/sets/facts.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Protocol } from '../../protocol.ts';
import {
  convertPositionErrorsToResult,
  hasTable,
  PositionUnclear,
  requireInteger,
  requireTableRows,
  WrongDatabase,
} from '../../shared/tables.ts';
import { tesseraOrdering } from './ordering.ts';

/**
 * These tables exist in every Tessera version that supports externally signed transactions. PostgreSQL lowercases them.
 */
const PAYLOADS = 'encrypted_transaction';
const RAW_PAYLOADS = 'encrypted_raw_transaction';

/**
 * The private transaction manager of a GoQuorum node. Its database has no block numbers, so no invariant relates it to
 * the chain. The notes of a set say which blocks it covers, by the time of the capture.
 */
export const tessera: Protocol = {
  ...tesseraOrdering,
  laws: [],
  positions: {
    queries: [
      { table: PAYLOADS, columns: [], max: 'timestamp' },
      { table: RAW_PAYLOADS, columns: [], max: 'timestamp' },
    ],
    read: (role, facts) => convertPositionErrorsToResult(() => readNewestPayloadTimestamp(role, facts)),
  },
  sameIdentity: [],
  restore: {
    maxAgeDays: 365,
    maxAgeReason: 'only advice: Tessera deletes nothing, but newer payloads can come only from the other parties',
    loses: [
      'payloads that arrived after the backup: the other parties still have theirs',
      'deletions since the backup: payloads that were deleted on purpose exist again',
      'Tessera’s keys, which are in its configuration or a key vault: without them no payload can be read',
    ],
    after: {
      START_TESSERA_FIRST:
        'Put Tessera’s keys and configuration into place, and start it before the node, which needs it during the import.',
      SET_PRIVATE_CONFIG:
        'Set PRIVATE_CONFIG to its socket for the import of the chain. With PRIVATE_CONFIG=ignore there is no private state.',
      REDO_DELETIONS: 'Delete again what was deleted on purpose since the backup.',
      RECOVER_PAYLOADS:
        'For blocks after those that the backup covers, let Tessera get its payloads from the other parties (its recovery mode).',
    },
  },
  everyHours: 6,
};

function readNewestPayloadTimestamp(role: string, facts: Facts): Reading {
  if (role !== 'tessera') throw new PositionUnclear(`nothing is known about databases of the role ${role}`);
  if (![PAYLOADS, RAW_PAYLOADS].some((table) => hasTable(facts, table))) {
    throw new WrongDatabase('the database has no table of Tessera: it is empty, or belongs to something else');
  }
  // Called only to check the table's columns: throws `PositionUnclear` if they differ.
  requireTableRows(facts, RAW_PAYLOADS);
  const [newest] = requireTableRows(facts, PAYLOADS);
  if (newest === undefined) throw new PositionUnclear(`${PAYLOADS} has no row with a timestamp, so it has no payload`);
  // Milliseconds since 1970, by Tessera's clock. No invariant uses the value, but deep verification compares it with
  // the dump.
  const value = requireInteger(newest, PAYLOADS, 'timestamp');
  const source = `${PAYLOADS}.timestamp`;
  return {
    status: 'known',
    role,
    identity: null,
    counters: [{ name: 'newest-payload', unit: 'offset', value, source }],
  };
}
