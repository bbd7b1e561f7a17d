import { expect, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import { listGenerations } from '#core/sets/generations.ts';
import { findStandstill } from '#core/sets/ledger-time.ts';
import { findUncomparedMembersOfRestoredSources } from '#core/sets/outside-members.ts';
import type { Counter, KnownReading } from '#core/sets/positions.ts';
import { listDropsAcrossGenerations } from '#core/sets/rollback.ts';
import { canton } from '#protocols/canton/canton.ts';

const NOW = new Date('2026-12-30T12:00:00Z');
const OLD = 'net::1220::35-9';
const NEW = 'net::1220::34-10';

/** `ages`: the hours since the newest event, by scope. */
function buildReading(role: string, ages: Readonly<Record<string, number>>, height = 1): KnownReading {
  const times = Object.entries(ages).map(([scope, hours]): Counter => {
    const value = String((NOW.getTime() - hours * 3_600_000) * 1000);
    return { name: 'time', scope, value, unit: 'microseconds', source: 'test' };
  });
  const unscoped: Counter = { name: 'height', value: String(height), unit: 'block', source: 'test' };
  return { status: 'known', role, identity: role, counters: [...times, unscoped] };
}

const sequencer = (scope: string, hours: number, height?: number) =>
  buildReading('sequencer', { [scope]: hours }, height);
const waiting = buildReading('participant', { [OLD]: 0 }, 5);
const upgraded = buildReading('participant', { [OLD]: 48, [NEW]: 0 });

test.each([
  ['a predecessor beside its successor', false, sequencer(OLD, 48), [sequencer(NEW, 0), upgraded]],
  ['a predecessor in a node without a participant', false, sequencer(OLD, 48), [sequencer(NEW, 0)]],
  ['the successor of a cancelled upgrade', false, sequencer(NEW, 48), [sequencer(OLD, 0), waiting]],
  ['a predecessor without its successor', true, sequencer(OLD, 48), [upgraded]],
  ['the live successor', true, sequencer(NEW, 40), [sequencer(OLD, 48), upgraded]],
  ['the live sequencer while its successor is tested', true, sequencer(OLD, 48), [sequencer(NEW, 0), waiting]],
  ['a sequencer beside another synchronizer', true, sequencer(OLD, 48), [sequencer('other::1220::35-11', 0)]],
  ['a sequencer of unknown generation', true, sequencer('net::1220', 48), [sequencer(NEW, 0), upgraded]],
])('without recent events, %s stands still: %s', (_, standsStill, own, others) => {
  const toCapture = (reading: KnownReading) => ({ startedAt: toInstant(NOW), reading });

  expect(findStandstill(toCapture(own), [own, ...others].map(toCapture)) !== undefined).toBe(standsStill);
});

test.each([
  ['a successor with fewer blocks', [], sequencer(OLD, 1, 900), sequencer(NEW, 0, 3)],
  ['a lower generation with more blocks', ['serial'], sequencer(NEW, 0, 3), sequencer(OLD, 1, 900)],
  ['the same generation with fewer blocks', ['height'], sequencer(NEW, 0, 3), sequencer(NEW, 0, 2)],
  ['an unknown generation with fewer blocks', ['height'], sequencer(OLD, 1, 900), sequencer('net', 0, 3)],
  ['an upgraded participant with lower counters', ['time', 'height'], waiting, upgraded],
])('%s has the drops %j', (_, counters, earlier, later) => {
  const toPosition = (reading: KnownReading) => ({ reading, generations: listGenerations(reading) });
  const drops = listDropsAcrossGenerations('part', toPosition(earlier), toPosition(later));

  expect(drops.map(({ counter }) => counter)).toEqual(counters);
});

test.each([
  ['from after the upgrade', 0, sequencer(OLD, 48), 0],
  ['from before the upgrade', 1, sequencer(OLD, 48), 47],
  ['that lacks its last events', 1, sequencer(OLD, 49), 0],
  ['of the live generation', 1, sequencer(NEW, 0), 0],
])('restoring a sequencer’s state %s gives %i notices to outside members', (_, count, reading, ageHours) => {
  const backTo = { at: NOW.getTime() - ageHours * 3_600_000, reading };
  const parts = [
    { id: 'node/sequencer', role: 'sequencer', readings: [], backTo },
    { id: 'node/participant', role: 'participant', readings: [upgraded] },
  ];

  expect(findUncomparedMembersOfRestoredSources(parts, canton.laws)).toHaveLength(count);
});
