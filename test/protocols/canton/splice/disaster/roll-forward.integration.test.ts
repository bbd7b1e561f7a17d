import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import type { Facts } from '#core/sets/facts.ts';
import { rollForward } from '#protocols/canton/splice/disaster/roll-forward.ts';
import { SpliceNode } from '#protocols/canton/splice/schema.ts';
import type { LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { type CommandFixture, createCommandFixture } from '#test/support/command-fixture.ts';
import { captureRejection } from '#test/support/errors.ts';
import { type Loopback, serve } from '#test/support/loopback.ts';
import { buildRows } from '#test/support/sets/canton-facts.ts';

const LOGICAL = `global-domain::1220${'cd'.repeat(32)}`;
const OLD = `${LOGICAL}::35-1`;
const NEW = `${LOGICAL}::36-2`;

/** Validator and Scan of a network; `successor` is what Scan announces, or its status. */
const network = ({ successor, version = '0.6.14' }: { successor?: string | number; version?: string }) =>
  serve((request, response) => {
    const path = request.url ?? '';
    if (path === '/api/validator/version') return response.end(JSON.stringify({ version }));
    if (path.endsWith('/active-synchronizer-serial')) return response.end('{"serial":1}');
    if (!path.endsWith('/roll-forward-lsu')) return response.writeHead(404).end();
    if (typeof successor === 'number') return response.writeHead(successor).end();
    const announced = successor && { upgradeTime: '2026-12-23T20:00:00Z', successorPhysicalSynchronizerId: successor };
    return response.end(JSON.stringify(announced ? { rollForwardLsu: announced } : {}));
  });

const nodeIn = ({ origin }: Loopback): SpliceNode =>
  SpliceNode.parse({
    name: 'validator-1',
    protocol: 'splice',
    scan: origin,
    identities: { url: `${origin}/api/validator`, auth: { unsafe: { user: 'u', audience: 'a' } } },
    components: { participant: { postgres: { url: { env: 'DB' } } } },
  });

/** A participant whose newest events these are, one reading after the other. */
function receiving(...readings: readonly (readonly [synchronizer: string, ts: number])[]): Partial<LedgerCommandPorts> {
  const left = [...readings];
  return {
    queryFacts: async () => {
      const [synchronizer, ts] = left.shift() ?? readings.at(-1) ?? ['', 0];
      const facts: Facts = {
        common_static_strings: buildRows({ id: '1', string: 'other' }, { id: '2', string: synchronizer }),
        common_sequenced_events: buildRows({ physical_synchronizer_idx: '2', ts: String(ts) }),
      };
      return { facts };
    },
  };
}

describe('splice roll-forward', () => {
  let fixture: CommandFixture;
  beforeAll(async () => {
    fixture = await createCommandFixture('splice');
  });
  beforeEach(() => fixture.clear());
  afterAll(async () => {
    await fixture[Symbol.asyncDispose]();
  });
  const T = Date.parse('2026-12-23T19:12:02Z') * 1000;
  const run = async (
    given: Parameters<typeof network>[0],
    more: Partial<LedgerCommandPorts>,
    options: LedgerCommandPorts['options'] = {},
  ) => {
    await using server = await network(given);
    return await rollForward.run(nodeIn(server), fixture.ports({ watch: '0', ...options }, more));
  };

  test('`splice roll-forward` prints the network upgrade command once the node has caught up', async () => {
    const { code, status, data, text } = await run({ successor: NEW }, receiving([OLD, T]));
    expect({ code, status }).toEqual({ code: 'READY', status: undefined });
    expect(data).toMatchObject({ synchronizer: OLD, successor: NEW, serial: '1', caughtUp: 'yes' });
    expect(text.join('\n')).toContain(`PhysicalSynchronizerId.tryFromString("${NEW}")`);
    expect(text.join('\n')).toContain('no new event for 0 seconds, and the newest is from 2026-12-23T19:12:02.000Z');
  });

  test.each([
    ['events are still arriving', { successor: NEW }, receiving([OLD, T], [OLD, T + 1]), 'CATCHING_UP', 'violation'],
    ['the participant has already moved', { successor: NEW }, receiving([NEW, T]), 'ROLLED_FORWARD', undefined],
    ['there is no successor', {}, receiving([OLD, T]), 'NOT_ANNOUNCED', undefined],
    ['Scan is too old to announce a successor', { successor: 404 }, receiving([OLD, T]), 'UNKNOWN', 'unknown'],
    ['the database gives no position', { successor: NEW }, {}, 'UNKNOWN', 'unknown'],
    [
      'the announced id contains injected code',
      { successor: `${NEW}"); sys.exit(` },
      receiving([OLD, T]),
      'UNKNOWN',
      'unknown',
    ],
  ])(
    '`splice roll-forward` reports whether a node can move to the replacement network when %s',
    async (_, given, more, code, status) => {
      expect(await run(given, more)).toMatchObject({ code, ...(status && { status }) });
    },
  );

  test('`splice roll-forward` prints no network upgrade command while the node is catching up', async () => {
    const { data, text } = await run({ successor: NEW }, receiving([OLD, T], [OLD, T + 1]));
    expect(data['steps']).toEqual([]);
    expect(text.join('\n')).not.toContain('perform_manual_lsu');
  });

  test('`splice roll-forward` reports a node as ready even while it gets events from an unrelated network', async () => {
    let busy = T;
    const ask: LedgerCommandPorts['queryFacts'] = async () => {
      busy += 1e6;
      const facts: Facts = {
        common_static_strings: buildRows({ id: '1', string: OLD.replace('global', 'own') }, { id: '2', string: OLD }),
        common_sequenced_events: buildRows(
          { physical_synchronizer_idx: '1', ts: String(busy) },
          { physical_synchronizer_idx: '2', ts: String(T) },
        ),
      };
      return { facts };
    };
    const { code, data } = await run({ successor: NEW }, { queryFacts: ask });
    expect({ code, synchronizer: data['synchronizer'] }).toEqual({ code: 'READY', synchronizer: OLD });
  });

  test('`splice roll-forward` takes the upgrade target from --successor if the network announces none', async () => {
    expect(await run({ successor: 404 }, receiving([OLD, T]), { successor: NEW })).toMatchObject({ code: 'READY' });
  });

  test.each([
    ['an older validator', { successor: NEW, version: '0.5.18' }, {}, 'TooOldToRollForward'],
    ['the successor of another network', {}, { successor: NEW.replace('global', 'other') }, 'SuccessorRefused'],
    ['an invalid synchronizer id', {}, { successor: 'x"y' }, 'SuccessorRefused'],
    ['a watch without end', {}, { watch: 'long' }, 'WatchRefused'],
  ])('splice roll-forward gives a usage error for %s', async (_, given, options, name) => {
    expect(await captureRejection(run(given, receiving([OLD, T]), options))).toMatchObject({ name, kind: 'usage' });
  });
});
