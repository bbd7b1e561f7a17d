import { expect, test } from '@jest/globals';
import { type Counter, evaluateInvariants, getReadingIfKnown } from '#core/sets/positions.ts';
import { capRunningLeads } from '#core/sets/running-lead.ts';
import { canton } from '#protocols/canton/canton.ts';

const toReading = (role: string, values: Readonly<Record<string, number>>) => {
  const counters = Object.entries(values).map(
    ([name, value]): Counter => ({ name, value: String(value), unit: 'block', source: '' }),
  );
  return { component: role, role, reading: { status: 'known' as const, role, identity: null, counters } };
};

function record({ orderer = 100, participant = 5 }) {
  const readings = [
    toReading('participant', { 'sequenced-ts': participant }),
    toReading('cantonbft', { 'block-number': orderer }),
    toReading('sequencer', { 'block-height': 100, position: 5 }),
  ];
  const capped = capRunningLeads(readings, canton.laws);

  const recorded = readings.map((each) => ({ ...each, reading: capped.get(each.component) }));
  const { status } = evaluateInvariants({ laws: canton.laws, sameIdentity: [], readings: recorded });
  return { status, orderer: Number(getReadingIfKnown(capped.get('cantonbft'))?.counters[0]?.value) };
}

test.each([
  [99, { status: 'proven', orderer: 99 }],
  [101, { status: 'proven', orderer: 100 }],
  [300, { status: 'proven', orderer: 100 }],
  [301, { status: 'violated', orderer: 301 }],
])('an orderer at block %i beside a sequencer at 100 is recorded as %j', (orderer, expected) => {
  expect(record({ orderer })).toEqual(expected);
});

test('a participant that is ahead of its sequencer is still refused', () => {
  expect(record({ orderer: 101, participant: 6 })).toMatchObject({ status: 'violated' });
});
