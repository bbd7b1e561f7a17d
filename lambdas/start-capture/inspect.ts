import type { DatabaseReader } from '#core/aws/probe.ts';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import type { CaptureOrder, Clock } from '#core/ports.ts';
import { getSourceIds } from '#core/restore/source-ids.ts';
import type { Reading } from '#core/sets/positions.ts';
import { BASELINE_SEARCH_BUDGET, PROBE_NOTE, type ProbeResult } from '#core/sets/probed.ts';
import type { Vault } from '#core/vault.ts';
import { NoSuchDatabase } from '#io/postgres/errors.ts';
import { buildSchemaNotes, parseSchemaNotes, SCHEMA_NOTE } from '#protocols/canton/schema.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { createValidatingPositionReader, ForeignDatabase, WrongDatabase } from '#protocols/readers/position-reader.ts';
import { readCommitmentsNote } from '#vault/sets/commitments.ts';
import { findNewestManifest, readManifestsNewestFirst } from '#vault/sets/newest.ts';

export interface InspectPorts {
  readonly reader: Pick<DatabaseReader, 'readPositions' | 'readNotes' | 'readCommitments'>;
  readonly protocol: Protocol;
  /** The node's registered identity. */
  readonly identity: string | undefined;
  /** Nobody has asked for this probe. */
  readonly isAutomatic?: boolean | undefined;
  /** RDS's id of the instance or cluster that has the component's name now. */
  readonly readResourceId: () => Promise<string | undefined>;
  readonly vault: Vault;
  readonly clock: Clock;
}

type Part = Pick<CaptureOrder, 'node' | 'component' | 'role'>;

/**
 * Looks into a database before its snapshot. Rejects, as a dump does, if the database is empty, is another node's, or
 * was dropped, unless its instance is a replacement. Any other failure is only noted, because a failing probe must never prevent a snapshot.
 * An automatic probe may look at the wrong database, so it only notes what it finds until it has read the positions.
 */
export async function inspectDatabase(part: Part, ports: InspectPorts): Promise<ProbeResult> {
  const { reader, protocol, identity, vault, clock } = ports;
  // A user that may read the positions but no other table still checks the backup.
  const inventory = readInventoryNotes(reader);
  const commitments = readCommitmentsNote(part, reader.readCommitments, vault, clock.now());
  const isUnproven = async () => ports.isAutomatic === true && !(await wasProbedBefore(vault, part));
  try {
    const reading = await createValidatingPositionReader(protocol, part, identity)(reader.readPositions);
    const result = recordReading(reading, protocol, clock.now());
    const found = await inventory;
    if (result.reading !== undefined && (await isUnproven())) {
      await commitments;
      const why = reading.status === 'unknown' ? reading.reason : 'its database has no position';
      return { notes: { [PROBE_NOTE.failure]: `${why}. ${UNPROVEN_REMEDY}` } };
    }
    return { ...result, ...found, notes: { ...result.notes, ...found.notes, ...(await commitments) } };
  } catch (error) {
    await Promise.all([inventory, commitments]);
    const loss = (await isUnproven()) ? undefined : await toLoss(error, part, vault);
    // Only a stored backup records a replacement, which pages at once.
    if (loss !== undefined && !(await isReplaced(part, ports))) throw loss;
    const why = error instanceof LedgerholdError ? `${error.message}. ${error.remedy}` : getErrorMessage(error);
    const notes = { [PROBE_NOTE.failure]: why, ...(await commitments) };
    return loss === undefined ? { notes } : { notes, reading: { status: 'unknown', reason: loss.message } };
  }
}

/** The notes about the schema also hold for a component that shares an earlier snapshot, and so loses its inventory. */
async function readInventoryNotes(reader: InspectPorts['reader']): Promise<ProbeResult> {
  try {
    const inventory = await reader.readNotes();
    return { inventory, notes: buildSchemaNotes(parseSchemaNotes(inventory)) };
  } catch (error) {
    return { notes: { [SCHEMA_NOTE.unread]: getErrorMessage(error) } };
  }
}

const UNPROVEN_REMEDY = 'If the node runs, name its database in `positions.databaseName`, and deploy.';

const DROPPED_REMEDY =
  'An earlier backup has read it. If it was dropped, recover the node with `ledgerhold restore run`. If it was renamed, correct `positions.databaseName`.';

/** Undefined if the failure says nothing about the data. */
async function toLoss(error: unknown, part: Part, vault: Vault): Promise<Error | undefined> {
  if (error instanceof WrongDatabase || error instanceof ForeignDatabase) return error;
  // A database that the probe has never seen may just be misnamed in the config.
  const isDropped = error instanceof NoSuchDatabase && (await wasProbedBefore(vault, part));
  return isDropped ? new NoSuchDatabase(error.message, DROPPED_REMEDY, { cause: error }) : undefined;
}

async function isReplaced({ node, component }: Part, { vault, readResourceId }: InspectPorts): Promise<boolean> {
  const newest = await findNewestManifest(vault, node);
  const before = newest && getSourceIds(newest).get(component);
  return before !== undefined && before !== ((await readResourceId()) ?? before);
}

function recordReading(reading: Reading, { laws }: Protocol, now: Date): ProbeResult {
  const notes: Record<string, string> = { [PROBE_NOTE.readAt]: toInstant(now) };
  if (reading.status === 'unknown') return { notes, reading };
  if (reading.orderOnly && laws.some(({ needsPosition }) => needsPosition)) return { notes, reading };
  // The result passes through the state machine, and a sequencer may have a thousand members.
  notes[PROBE_NOTE.reading] = JSON.stringify({ ...reading, members: undefined });
  if (reading.identity !== null) notes['identity'] = reading.identity;
  return { notes };
}

async function wasProbedBefore(vault: Vault, { node, component }: Part): Promise<boolean> {
  let remaining = BASELINE_SEARCH_BUDGET;
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    if (`${component}.${PROBE_NOTE.readAt}` in value.facts) return true;
    if (!(`${component}.${PROBE_NOTE.failure}` in value.facts) || --remaining === 0) break;
  }
  return false;
}
