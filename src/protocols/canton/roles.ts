import type { Facts } from '#core/sets/facts.ts';
import type { Counter } from '#core/sets/positions.ts';
import {
  readIngestedOffset,
  readLedgerEnd,
  readNewestMigrationId,
  readNewestOrdererBlockCounter,
  readNodeId,
  readSequencedTimestamps,
  readSequencerPosition,
  requireParticipantId,
} from './positions.ts';
import {
  type Relations,
  readAppSourceParticipants,
  readParticipantPruningBound,
  readRecordTime,
  readSequencerRelations,
} from './relations.ts';

/** How to recognise the database of a role, and how to read it. */
export interface RoleReader {
  /** Name for messages, such as `a participant`. */
  readonly title: string;
  /** Tables that have rows only in this role's database, by their name in the facts. */
  readonly marks: readonly string[];
  /** Marker tables of other roles that may also have rows in this role's database. */
  readonly mayHold?: readonly string[];
  /** `refuse`: an empty database is certainly a mistake. `allow`: the node may be new. */
  readonly whenEmpty: 'refuse' | 'allow';
  readonly identity: (facts: Facts) => string | null;
  readonly counters: (facts: Facts) => readonly Counter[];
  readonly relations?: (facts: Facts, identity: string | null, counters: readonly Counter[]) => Relations;
}

export const appReader: RoleReader = {
  title: 'an app of Splice',
  marks: ['store_last_ingested_offsets'],
  whenEmpty: 'allow',
  identity: () => null,
  counters: (facts) => [readIngestedOffset(facts)],
  relations: (facts) => ({ ...readAppSourceParticipants(facts), migration: Number(readNewestMigrationId(facts)) }),
};

/** Reads only the ledger API's position, which is enough to compare a participant with an app. */
export const ledgerReader: RoleReader = {
  title: 'a participant',
  marks: ['lapi_parameters'],
  whenEmpty: 'refuse',
  identity: requireParticipantId,
  counters: (facts) => [readLedgerEnd(facts)],
  relations: (facts) => ({ ...readParticipantPruningBound(facts), ...readRecordTime(facts) }),
};

export const participantReader: RoleReader = {
  ...ledgerReader,
  counters: (facts) => [readLedgerEnd(facts), ...readSequencedTimestamps(facts)],
  relations: readParticipantPruningBound,
};

export const mediatorReader: RoleReader = {
  title: 'a mediator',
  marks: ['med_response_aggregations', 'mediator_synchronizer_configuration'],
  whenEmpty: 'refuse',
  identity: (facts) => readNodeId('MED', facts),
  counters: readSequencedTimestamps,
};

export const sequencerReader: RoleReader = {
  title: 'a sequencer',
  marks: ['seq_block_height', 'sequencer_watermarks', 'sequencer_synchronizer_configuration'],
  mayHold: ['ord_metadata_output_blocks'],
  whenEmpty: 'refuse',
  identity: (facts) => readNodeId('SEQ', facts),
  counters: readSequencerPosition,
  relations: readSequencerRelations,
};

/** An orderer with its own database. Without one, its blocks are in the sequencer's database. */
export const ordererReader: RoleReader = {
  title: 'a BFT orderer',
  marks: ['ord_metadata_output_blocks'],
  whenEmpty: 'allow',
  identity: () => null,
  counters: readNewestOrdererBlockCounter,
};
