import { expect, test } from '@jest/globals';
import { findNodeListProblems, getComponents } from '#config/order.ts';
import { getLayout } from '#config/sections/layout.ts';
import { assertSharedBackupsKeepOrder, sortIntoWaves } from '#core/sets/waves.ts';
import { canton } from '#protocols/canton/canton.ts';
import { listLayoutWarnings, listPairedDumps } from '#protocols/canton/orderer/layout.ts';
import { CantonNode } from '#protocols/canton/quiesce.ts';

/** Each gives a component on the server with this name. */
const KINDS = {
  dump: (name: string) => ({ postgres: { url: `postgres://db/${name}` } }),
  rds: (_: string, server: string) => ({ rds: server }),
  volume: (name: string, claim: string) => ({
    postgres: { url: `postgres://${claim}/${name}`, volume: { claim, namespace: 'canton' } },
  }),
  pgbackrest: (name: string, stanza: string) => ({
    postgres: { url: `postgres://${stanza}/${name}`, pgbackrest: { stanza, data: '/data', backup: true } },
  }),
};
type Kind = keyof typeof KINDS;
const SNAPSHOT_KINDS = ['rds', 'volume', 'pgbackrest'] as const;

function buildNode(kind: Kind, servers: Readonly<Record<string, string>>, more: object = {}) {
  const components = Object.entries(servers).map(([name, server]) => [name, KINDS[kind](name, server)]);
  return CantonNode.parse({ name: 'net', protocol: 'canton', components: Object.fromEntries(components), ...more });
}

function planWaves(node: CantonNode) {
  const plan = sortIntoWaves(getComponents(node, []), canton);
  assertSharedBackupsKeepOrder(plan, getLayout(node).servers);
  return plan.waves;
}

const TOGETHER = { participant: 'bank', cantonbft: 'sync', sequencer: 'sync' };
const APART = { participant: 'bank', cantonbft: 'orderer', sequencer: 'sync' };

test.each(SNAPSHOT_KINDS)('%s: one server with an orderer and its sequencer is captured last', (kind) => {
  const node = buildNode(kind, TOGETHER);
  expect(planWaves(node)).toEqual([['participant'], ['cantonbft'], ['sequencer']]);
  expect(listLayoutWarnings(getLayout(node), true)).toEqual([]);
});

test.each(SNAPSHOT_KINDS)('%s: separate servers keep their order, and get a warning', (kind) => {
  const node = buildNode(kind, APART);
  expect(planWaves(node)).toEqual([['participant', 'cantonbft'], ['sequencer']]);
  expect(listLayoutWarnings(getLayout(node), true)).toEqual([expect.stringContaining('drops every request')]);
});

test('dumps get a warning only if separate tasks take them', () => {
  const layout = getLayout(buildNode('dump', APART));
  expect(listLayoutWarnings(layout, true)).toEqual([]);
  expect(listLayoutWarnings(layout, false)).toHaveLength(1);
});

test('an orderer that a delayed member waits for is not paired, and gets a warning', () => {
  const old = Object.entries({ mediator: 'sync', ...TOGETHER }).map(([name, server]) => [
    name,
    KINDS.pgbackrest(name, server),
  ]);
  const components = Object.fromEntries(old);
  components['cantonbft'] = { ...components['cantonbft'], reads: 'sequencer' };
  components['cantonbft-1'] = { role: 'cantonbft', reads: 'sequencer-1', ...KINDS.dump('cantonbft-1') };
  components['sequencer-1'] = { role: 'sequencer', ...KINDS.dump('sequencer-1') };
  const layout = getLayout(CantonNode.parse({ name: 'net', protocol: 'canton', components }));

  expect(listPairedDumps(layout)).toEqual([]);
  expect(listLayoutWarnings(layout, true)).toEqual([expect.stringMatching(/^cantonbft-1 is captured before/)]);
});

test('an app on that server cannot wait for its own participant', () => {
  expect(() => planWaves(buildNode('rds', { app: 'sync', ...TOGETHER }))).toThrow(/on the same instance/);
});

test('two instances that each have an orderer and its sequencer are told to be separate nodes', () => {
  const buildPair = (serial: number) => ({
    [`cantonbft-${serial}`]: { role: 'cantonbft', reads: `sequencer-${serial}`, rds: `sync-${serial}` },
    [`sequencer-${serial}`]: { role: 'sequencer', rds: `sync-${serial}` },
  });
  const listProblems = (...nodes: readonly object[]) => {
    const parse = (components: object, index: number) =>
      CantonNode.parse({ name: `net-${index}`, protocol: 'canton', components });
    return Array.from(findNodeListProblems({ nodes: nodes.map(parse) }), ([, message]) => message);
  };
  const withParticipant = { participant: { rds: 'bank' }, ...buildPair(0) };

  const refusals = listProblems({ ...withParticipant, ...buildPair(1) });
  expect(refusals).toEqual([expect.stringContaining('as a separate node')]);
  expect(refusals[0]).not.toContain('each on its own');
  expect(listProblems(withParticipant, buildPair(1))).toEqual([]);
});

test('with `quiesce`, the order stays that of 0.9.0', () => {
  const node = buildNode('volume', TOGETHER, { quiesce: { stop: 'a', start: 'b' } });
  expect(getComponents(node, []).filter(({ after }) => after !== undefined)).toEqual([]);
});
