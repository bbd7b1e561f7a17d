import { describe, expect, test } from '@jest/globals';
import type { Facts } from '#core/sets/facts.ts';
import { evaluateInvariants, type KnownReading, matchesRecordedReading } from '#core/sets/positions.ts';
import { checkDumpsRestorableTogether } from '#features/verify/check-dumps.ts';
import { canton } from '#protocols/canton/canton.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import type { Protocol } from '#protocols/protocol.ts';
import {
  buildAppFacts,
  buildLedgerFacts,
  buildRows,
  formatStoreOffset,
  loadRecordedFacts,
  VALIDATOR_ID,
} from '../../support/sets/canton-facts.ts';

const OTHER_ID = `PAR::other::1220${'cd'.repeat(32)}`;

function read(role: string, facts: Facts, protocol: Protocol = canton): KnownReading {
  const reading = protocol.positions.read(role, facts);
  if (reading.status !== 'known') throw new Error(reading.reason);
  return reading;
}

const judgeReadings = (protocol: Protocol, ...readings: KnownReading[]) =>
  evaluateInvariants({
    laws: protocol.laws,
    sameIdentity: [],
    readings: readings.map((reading, index) => ({
      component: `${reading.role}-${index}`,
      role: reading.role,
      reading,
    })),
  });

const judgeAsDumps = (...readings: KnownReading[]) =>
  checkDumpsRestorableTogether(
    readings.map((reading, index) => ({ about: `dump-${index}`, reading })),
    canton.laws,
  );

const descriptor = (participant: string) =>
  buildRows({ descriptor: `{"name": "DbValidatorStore", "participant": "${participant}"}` });
const app = (offset: bigint, more: Facts = {}): Facts => ({
  ...buildAppFacts(['0', formatStoreOffset(offset)]),
  ...more,
});

describe('a validator app’s dump', () => {
  const participant = read('participant', buildLedgerFacts('500'), splice);

  test.each<[string, (id: string) => Facts]>([
    ['its history', (id) => ({ update_history_descriptors: buildRows({ participant_id: id, id: '1' }) })],
    ['its stores', (id) => ({ store_descriptors: descriptor(id) })],
    [
      'one of very many stores',
      (id) => ({
        store_descriptors: [{ schema: 'public', status: 'too-many-rows' }],
        'store_descriptors.descriptor': descriptor(id),
      }),
    ],
  ])('a Splice app’s dump fails verification if the Canton node id in %s is another node’s', (_, naming) => {
    const judgeApp = (id: string) =>
      judgeReadings(splice, read('validator-app', app(200n, naming(id)), splice), participant);
    expect(judgeApp(VALIDATOR_ID).status).toBe('proven');
    expect(judgeApp(OTHER_ID)).toEqual({
      status: 'violated',
      comparisons: [],
      violations: [`validator-app-0 belongs to ${OTHER_ID}, but participant-1 is ${VALIDATOR_ID}`],
    });
  });

  test('an app’s backup is checked against the Canton node that it reads from, and fails without that node', () => {
    const own = read('app', app(200n, { store_descriptors: descriptor(VALIDATOR_ID) }));
    const behind = { ...read('participant', buildLedgerFacts('100'), splice), identity: OTHER_ID };
    expect(judgeAsDumps(own, participant, behind)).toMatchObject({
      status: 'proven',
      comparisons: [{ difference: '-300' }],
    });
    expect(judgeAsDumps(own, behind)).toMatchObject({ status: 'violated', findings: [{ code: 'OTHER_PARTICIPANT' }] });
  });

  test('a Canton app’s dump does not verify if its node has pruned events that the app has yet to read', () => {
    const bound = {
      'lapi_parameters.participant_pruned_up_to_inclusive': buildRows({ participant_pruned_up_to_inclusive: '400' }),
    };
    const pruned = read('participant', buildLedgerFacts('500', bound), splice);
    expect(judgeReadings(canton, read('app', app(400n)), pruned).status).toBe('proven');
    expect(judgeReadings(canton, read('app', app(399n)), pruned)).toMatchObject({
      status: 'unknown',
      reasons: [expect.stringMatching(/^app-0 .* cannot catch up: participant-1 has pruned .* at least 400$/)],
    });
    expect(judgeAsDumps(read('app', app(399n)), pruned)).toMatchObject({
      status: 'violated',
      findings: [{ code: 'READER_PRUNED' }],
    });
  });
});

describe('the recorded sequencer', () => {
  const facts = loadRecordedFacts('a');
  const participant = read('participant', facts.participant);
  const newest = BigInt(participant.counters.find(({ name }) => name === 'sequenced-ts')?.value ?? '');
  const prunedTo = (ts: bigint) =>
    read('sequencer', { ...facts.sequencer, sequencer_lower_bound: buildRows({ ts: String(ts) }) });

  test('a real Canton sequencer’s database shows which nodes it serves, and that it has deleted no events', () => {
    const { members, peers, servesFrom } = read('sequencer', facts.sequencer);
    expect({ members, peers, servesFrom }).toEqual({
      members: [read('mediator', facts.mediator).identity, participant.identity],
      servesFrom: [],
    });
  });

  test('a Canton sequencer’s list of client nodes excludes disabled nodes and other sequencers', () => {
    const members = buildRows(
      { member: 'SEQ::b', enabled: 't' },
      { member: 'PAR::a', enabled: 't' },
      { member: 'PAR::b', enabled: 'f' },
    );
    expect(read('sequencer', { ...facts.sequencer, sequencer_members: members })).toMatchObject({
      members: ['PAR::a'],
      peers: ['SEQ::b'],
    });
  });

  test('a Canton participant’s dump verifies only if a sequencer has not pruned the events that follow it', () => {
    expect(judgeReadings(canton, participant, prunedTo(newest - 1n)).status).toBe('proven');
    expect(judgeReadings(canton, participant, prunedTo(newest)).status).toBe('unknown');
    expect(judgeReadings(canton, participant, prunedTo(newest), prunedTo(1n)).status).toBe('proven');
  });

  test('a Canton sequencer’s dump fails to match its metadata if the metadata lists different client nodes', () => {
    const now = read('sequencer', facts.sequencer);
    const { members: _members, servesFrom: _servesFrom, ...positions } = now;
    expect(matchesRecordedReading(positions, now)).toBe(true);
    expect(matchesRecordedReading({ ...now, members: [OTHER_ID] }, now)).toBe(false);
    expect(matchesRecordedReading(now, positions)).toBe(false);
  });
});
