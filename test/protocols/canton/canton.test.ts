import { describe, expect, test } from '@jest/globals';
import type { Facts } from '#core/sets/facts.ts';
import { evaluateInvariants } from '#core/sets/positions.ts';
import { canton } from '#protocols/canton/canton.ts';
import { behavesLikeAProtocol } from '../../conformance/behaves-like-a-protocol.ts';
import {
  buildLedgerFacts,
  buildRows,
  buildSchemaRows,
  CANTON_ROLES,
  loadRecordedFacts,
} from '../../support/sets/canton-facts.ts';

const { participant, mediator, sequencer } = loadRecordedFacts('a');
const empty: Facts = Object.fromEntries(canton.positions.queries.map(({ as, table }) => [as ?? table, buildRows()]));
const orderer: Facts = { ...empty, ord_metadata_output_blocks: buildRows({ block_number: '231' }) };
const app: Facts = {
  ...Object.fromEntries(Object.keys(empty).map((table) => [table, []])),
  store_last_ingested_offsets: buildRows({ migration_id: '0', last_ingested_offset: '0000000000000000e0' }),
};
const read = (role: string, facts: Facts) => canton.positions.read(role, facts);

behavesLikeAProtocol(canton, { app, participant, mediator, sequencer, cantonbft: orderer });

function verdictOf(set: 'a' | 'b') {
  const facts = loadRecordedFacts(set);
  const readings = CANTON_ROLES.flatMap((role) => {
    const reading = read(role, facts[role]);
    return reading.status === 'refused' ? [] : [{ component: role, role, reading }];
  });
  return evaluateInvariants({ laws: canton.laws, sameIdentity: canton.sameIdentity, readings });
}

describe('a recorded Canton network', () => {
  test('Canton dumps verify if taken in the required order: participant and mediator, then sequencer', () => {
    expect(verdictOf('a')).toMatchObject({
      status: 'proven',
      comparisons: [
        {
          law: 'participant-before-sequencer',
          difference: '-1191820',
          scope: expect.stringMatching(/^ledgerhold::.*::35-0$/),
        },
        { law: 'mediator-before-sequencer', difference: '-591416' },
      ],
    });
  });

  test('Canton dumps fail verification if the sequencer was dumped before its participant node', () => {
    const verdict = verdictOf('b');
    expect(verdict).toMatchObject({
      status: 'violated',
      comparisons: [{ difference: '5569876' }, { difference: '5459436' }],
    });
    expect(verdict).toHaveProperty('violations.0', expect.stringContaining('5.569876 s ahead'));
    expect(verdict).toHaveProperty(
      'violations.0',
      expect.stringContaining('sequencing time 2026-11-21T07:26:05.459317Z'),
    );
    expect(verdict).toHaveProperty(
      'violations.0',
      expect.stringContaining('sequencing time 2026-11-21T07:25:59.889441Z'),
    );
  });

  test('each Canton node’s identity is read from its database', () => {
    const identities = CANTON_ROLES.map((role) => read(role, loadRecordedFacts('a')[role])).map((reading) =>
      reading.status === 'known' ? reading.identity?.replace(/::1220[0-9a-f]{64}$/, '') : reading.status,
    );
    expect(identities).toEqual(['PAR::participant1', 'MED::mediator1', 'SEQ::sequencer1']);
  });
});

describe('detecting a database’s role', () => {
  test('a Canton database configured as the wrong kind of node is detected from its rows', () => {
    expect(read('participant', mediator)).toEqual({
      status: 'refused',
      reason: 'the database belongs to a mediator, not to a participant',
    });
    expect(read('cantonbft', sequencer)).toMatchObject({
      status: 'unknown',
      reason: expect.stringContaining('and of a sequencer'),
    });
  });

  test.each(['participant', 'mediator', 'sequencer'])('an empty database is refused as that of a Canton %s', (role) => {
    expect(read(role, empty)).toMatchObject({ status: 'refused', reason: expect.stringContaining('empty') });
    expect(read(role, {})).toMatchObject({
      status: 'refused',
      reason: expect.stringContaining('the database has no table of'),
    });
  });

  test('a Canton database’s node type is unknown if it has rows of two node types', () => {
    const both = { ...participant, med_response_aggregations: buildRows({ request_id: '1' }) };
    expect(read('participant', both)).toEqual({
      status: 'unknown',
      reason: 'the database has rows of a participant and of a mediator',
    });
  });

  test('a Canton app’s position in the ledger is left to the order of capture if it has no table that we know', () => {
    expect(read('app', {})).toMatchObject({ status: 'known', counters: [], orderOnly: true });
  });
});

describe('a Canton node’s ledger position', () => {
  test('if a Canton sequencer has no blocks, its ledger position is read from the table sequencer_watermarks', () => {
    const facts = {
      ...sequencer,
      seq_block_height: buildRows(),
      'seq_block_height.height': buildRows({ height: null }),
    };
    expect(read('sequencer', facts)).toMatchObject({
      status: 'known',
      counters: [{ name: 'position', value: '1795245951542327', source: 'sequencer_watermarks.watermark_ts' }],
    });
  });

  const instances = (...all: [watermark: string, isOnline: string][]) => ({
    sequencer_watermarks: buildRows({
      watermark_ts:
        all
          .map(([at]) => at)
          .sort()
          .at(-1) ?? null,
    }),
    'sequencer_watermarks.sequencer_online': buildRows(
      ...all.map(([watermark_ts, sequencer_online]) => ({ watermark_ts, sequencer_online })),
    ),
  });

  test.each([
    ['the lowest watermark of its online instances', instances(['190', 't'], ['180', 't'], ['110', 'f']), '180'],
    ['the highest watermark after a clean stop', instances(['190', 'f'], ['180', 'f']), '190'],
    ['its newest block, where nothing is behind it', instances(['1795245951542327', 't']), '1795245951542327'],
  ])('the time up to which a Canton sequencer’s database has events is taken from %s', (_, facts, value) => {
    const blocks = value === '190' ? { seq_block_height: buildRows() } : {};
    const counters = expect.arrayContaining([expect.objectContaining({ name: 'position', value })]);
    expect(read('sequencer', { ...sequencer, ...blocks, ...facts })).toMatchObject({ status: 'known', counters });
  });

  // Without its watermark, a sequencer's newest block would count as delivered, although it may not be.
  test.each([
    ['participant', 'common_sequenced_events', 'ts'],
    ['mediator', 'common_sequenced_events', 'ts'],
    ['sequencer', 'seq_block_height', 'latest_event_ts'],
    ['sequencer', 'sequencer_watermarks', 'watermark_ts'],
  ] as const)(
    'a Canton %s’s ledger position is unknown without the table %s or its column %s',
    (role, table, column) => {
      const facts = loadRecordedFacts('a')[role];
      expect(read(role, { ...facts, [table]: [] })).toEqual({
        status: 'unknown',
        reason: `no schema has a table ${table}`,
      });
      expect(read(role, { ...facts, [table]: [{ schema: 'public', status: 'no-such-column', column }] })).toEqual({
        status: 'unknown',
        reason: `table public.${table} has no column ${column}`,
      });
    },
  );

  test('how far a Canton dump got in the ledger is unknown if its network’s id is missing or listed twice', () => {
    const strings = (...ids: string[]) => buildRows(...ids.map((id) => ({ id, string: 'sync::1220ab::35-0' })));
    const events = buildRows({ physical_synchronizer_idx: '2', ts: '5' }, { physical_synchronizer_idx: '3', ts: '6' });
    const unclear = (facts: Facts, reason: string) =>
      expect(read('participant', { ...participant, ...facts })).toMatchObject({ status: 'unknown', reason });
    unclear({ common_static_strings: strings('1') }, 'common_static_strings has no name for synchronizer 2');
    unclear(
      { common_static_strings: strings('2', '3'), common_sequenced_events: events },
      'common_sequenced_events counts events of sync::1220ab::35-0 twice',
    );
    expect(read('sequencer', { ...sequencer, sequencer_synchronizer_configuration: buildRows() })).toMatchObject({
      status: 'unknown',
      reason: 'table sequencer_synchronizer_configuration is empty',
    });
  });

  test('a Canton node’s ledger position is unknown if it is not a number or differs between SQL schemas', () => {
    expect(read('participant', buildLedgerFacts('12e3'))).toMatchObject({
      status: 'unknown',
      reason: 'lapi_parameters.ledger_end is "12e3", not a whole number',
    });
    const mine = buildLedgerFacts('7')['lapi_parameters'] ?? [];
    const other = buildLedgerFacts('8')['lapi_parameters'] ?? [];
    const elsewhere = buildSchemaRows(
      'old',
      ...other.flatMap((answer) => (answer.status === 'rows' ? answer.rows : [])),
    );
    expect(read('participant', buildLedgerFacts('7', { lapi_parameters: [...mine, ...elsewhere] }))).toMatchObject({
      status: 'unknown',
      reason: 'schemas public and old disagree about lapi_parameters',
    });
  });

  test('a Canton node’s position in the ledger is unknown if its database has two different node ids', () => {
    const facts = buildLedgerFacts('7', {
      common_node_id: buildRows({ identifier: 'other', namespace: `1220${'ab'.repeat(32)}` }),
    });
    expect(read('participant', facts)).toMatchObject({
      status: 'unknown',
      reason: expect.stringContaining('PAR::other'),
    });
  });
});
