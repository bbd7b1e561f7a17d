import type { FactQuery } from '#core/sets/facts.ts';
import type { Invariant } from '#core/sets/positions.ts';
import type { Protocol } from '../protocol.ts';
import { VOLUME_CONTENTS } from '../schema/volumes.ts';
import { anyAppReader, PQS_QUERY } from './apps.ts';
import { findHealthProblem } from './health.ts';
import { cantonOrdering } from './ordering.ts';
import { NODE_TABLE, OFFSETS_QUERY, SEQUENCER_HEIGHT, SEQUENCER_INSTANCES } from './positions.ts';
import { createPositionReader } from './read.ts';
import { findRefusal } from './refusals.ts';
import { LEDGER_RELATION_QUERIES, RECORD_TIME_QUERY, readRecordTime, SEQUENCER_RELATION_QUERIES } from './relations.ts';
import { mediatorReader, ordererReader, participantReader, sequencerReader } from './roles.ts';
import { SEQUENCED_EVENT_QUERIES } from './synchronizers.ts';
import { describeSynchronizerUpgradeSinceSet, toLogicalSynchronizerId } from './upgrades.ts';
import { deduplicationWaits } from './waits.ts';

/** Queries for the position of a participant's ledger, and of an app that reads from it. */
export const LEDGER_QUERIES: readonly FactQuery[] = [
  { table: NODE_TABLE, columns: ['identifier', 'namespace'] },
  { table: 'lapi_parameters', columns: ['ledger_end', 'participant_id'] },
  OFFSETS_QUERY,
  PQS_QUERY,
  ...LEDGER_RELATION_QUERIES,
];

const SYNCHRONIZER_QUERIES: readonly FactQuery[] = [
  ...SEQUENCED_EVENT_QUERIES,
  { table: 'med_response_aggregations', columns: [], max: 'request_id' },
  { table: 'mediator_synchronizer_configuration', columns: ['physical_synchronizer_id'] },
  { table: 'sequencer_synchronizer_configuration', columns: ['physical_synchronizer_id'] },
  { table: 'seq_block_height', columns: [], max: 'latest_event_ts' },
  { table: 'seq_block_height', as: SEQUENCER_HEIGHT, columns: [], max: 'height' },
  { table: 'sequencer_watermarks', columns: [], max: 'watermark_ts' },
  { table: 'sequencer_watermarks', as: SEQUENCER_INSTANCES, columns: ['watermark_ts', 'sequencer_online'] },
  { table: 'ord_metadata_output_blocks', columns: [], max: 'block_number' },
  ...SEQUENCER_RELATION_QUERIES,
];

/** An app must not have data that its restored participant does not have. */
export const createIngestedOffsetInvariant = (app: string): Invariant => ({
  id: 'ingested-before-ledger-end',
  lower: { role: app, counter: 'ingested-offset' },
  upper: { role: 'participant', counter: 'ledger-end' },
  withinNode: true,
  broken: 'a restored node starts and looks healthy, but its app has data that its participant does not have',
});

/** Restore warning for applications outside the config that also read from the participant. */
export const OUTSIDE_READER = {
  role: 'participant',
  counter: 'ledger-end',
  text: 'applications that are not in the config and have read past this offset must reset their state',
} as const;

const createSequencedTimeInvariant = (role: string): Invariant => ({
  id: `${role}-before-sequencer`,
  lower: { role, counter: 'sequenced-ts' },
  upper: { role: 'sequencer', counter: 'position' },
  lineage: toLogicalSynchronizerId,
  broken:
    'a restored sequencer would put other events at the same position, and its members stop: the network has forked',
});

export const RETIRE_OLD_NODE =
  'Never start the old node again: the network does not reliably refuse a second copy of a running node.';
export const HOLD_APPS =
  'Let no app submit commands until the node has caught up past its stop time plus the ledger-time tolerance (usually a minute): it could accept duplicates.';
const REDO_SETTINGS = 'Redo what you changed since the backup: users and synchronizer connections.';
export const RESTART_APPS =
  'If an app outside the config reads the ledger, restart it from the restored offset, or by record time for each synchronizer: offsets may have changed.';
export const SEND_TEST =
  'Send a test transaction (health.ping in Canton’s console), and read what /health says: a forked node still answers HTTP 200 for some seconds before it crashes.';

export const canton: Protocol = {
  ...cantonOrdering,
  laws: [
    createIngestedOffsetInvariant('app'),
    createSequencedTimeInvariant('participant'),
    createSequencedTimeInvariant('mediator'),
    {
      id: 'orderer-before-sequencer',
      lower: { role: 'cantonbft', counter: 'block-number' },
      upper: { role: 'sequencer', counter: 'block-height' },
      withinNode: true,
      // An orderer stores each block before its sequencer gets it, and replays such blocks when it starts.
      runningLead: 200,
      broken: 'the orderer was backed up after its sequencer, but the operators’ manual demands the other order',
    },
  ],
  positions: {
    ...createPositionReader([...LEDGER_QUERIES, ...SYNCHRONIZER_QUERIES], {
      app: anyAppReader,
      participant: participantReader,
      mediator: mediatorReader,
      sequencer: sequencerReader,
      cantonbft: ordererReader,
    }),
    // A participant that lacks a package goes on receiving events, and calls itself healthy, but processes none.
    processed: { role: 'participant', query: RECORD_TIME_QUERY, read: (facts) => readRecordTime(facts).eventTime },
  },
  contents: VOLUME_CONTENTS,
  sameIdentity: [],
  refusals: { role: 'sequencer', find: findRefusal },
  restore: {
    maxAgeDays: 30,
    maxAgeReason:
      'stated policy: synchronizers usually prune their sequencers after 30 days, and a node that is further behind cannot ' +
      'catch up (no API shows the real limit)',
    loses: [
      'transactions that the synchronizer can no longer send. If all its sequencers go back, that is every transaction after their restored state',
      'local configuration since the backup: synchronizer connections, users, uploaded packages, repairs, party replication',
      'credits to traffic accounts since the backup, if a participant enforces traffic: enter them again, or those parties’ commands may be rejected',
      'the errors of rejected commands that no app has read yet',
    ],
    findHealthProblem,
    waits: deduplicationWaits,
    outsideReader: OUTSIDE_READER,
    upgraded: describeSynchronizerUpgradeSinceSet,
    repairs: {
      app: 'reset its state, so that it reads its participant again',
      mediator: 'onboard a new mediator to the synchronizer',
      cantonbft: 'onboard a new orderer to the synchronizer',
      participant:
        'restore a state of it that fits its sequencer, also from its operator’s own backups, or onboard it again from its identities, or keep the participants as they are and move them to a new synchronizer (docs/protocols/canton.md#move-to-a-new-synchronizer)',
      sequencer:
        'set up a new synchronizer, and move the participants’ contracts to it (docs/protocols/canton.md#move-to-a-new-synchronizer)',
    },
    after: {
      RETIRE_OLD_NODE,
      HOLD_APPS,
      REDO_SETTINGS,
      RESTART_APPS,
      SEND_TEST,
    },
    scopes: {
      HOLD_APPS: { role: 'participant', settledBy: 'catch-up' },
      REDO_SETTINGS: { role: 'participant' },
      RESTART_APPS: { role: 'participant' },
      SEND_TEST: { settledBy: 'moving' },
    },
  },
  everyHours: 4,
};
