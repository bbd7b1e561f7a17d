import type { HealthRequest } from '../protocol.ts';
import { isCanton37OrLater, SCHEMA_NOTE } from './schema.ts';

/** A line of the answer of Canton's `/health`, for a part that does not work. `Degraded` still works. */
const BROKEN_PART = /^(?:\S+|ledger api indexer) : (?:Not Initialized|Failed|Fatal)\b/;
const WORKING_PART = /^(.+?) : (?:Ok|Degraded)\b/;

/** A node may have more connections to sequencers than it needs. Their pools say whether enough of them work. */
const SINGLE_CONNECTION = /^(?:internal|subscription)-sequencer-connection-/;

/** Canton's readiness endpoint and its aliases. The liveness endpoint lists other parts. */
const READINESS_PATH = /\/health(?:\/ready|\/readiness)?\/?$/;

/** Each shows that a node takes part in a synchronizer. Early mediators of 3.5 list only their pools. */
const CONNECTED_PARTS = ['connected-synchronizer', 'sequencer-client', 'sequencer-subscription-pool', 'sequencer'];

/**
 * Returns the first part that does not work or the missing connection, or else undefined. Canton answers with 200 as soon
 * as a node has its database, also if it never finishes its start or has lost its synchronizer.
 */
export function findHealthProblem(body: string, request?: HealthRequest): string | undefined {
  const lines = body.split('\n').map((line) => line.trim());
  const broken = lines.find((line) => BROKEN_PART.test(line) && !SINGLE_CONNECTION.test(line));
  if (broken !== undefined) return broken;

  const isOtherEndpoint = request !== undefined && !READINESS_PATH.test(new URL(request.url).pathname);
  if (isOtherEndpoint) return undefined;

  const working = new Set(lines.flatMap((line) => WORKING_PART.exec(line)?.[1] ?? []));
  return lacksConnection(working, request?.backup) ? 'no connection to a synchronizer' : undefined;
}

function lacksConnection(working: ReadonlySet<string>, backup: HealthRequest['backup'] | undefined): boolean {
  // A participant of 3.7 lists a synchronizer's parts only while it is connected.
  const isParticipant = working.has('ledger api indexer');
  if (isParticipant) return !working.has('connected-synchronizer');

  const isCanton = working.has('db-storage') || working.has('memory_storage');
  if (!isCanton || CONNECTED_PARTS.some((part) => working.has(part))) return false;

  // Early sequencers of 3.5 list only their database.
  const mayBeOlderSequencer = backup?.components.some(
    ({ role, component }) =>
      role === 'sequencer' && !isCanton37OrLater(backup.facts[`${component}.${SCHEMA_NOTE.version}`]),
  );
  return mayBeOlderSequencer !== true;
}
