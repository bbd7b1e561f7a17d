import { describe, expect, test } from '@jest/globals';
import { getComponents, isSetNode } from '#config/order.ts';
import { ConfigInvalid, parseConfig } from '#config/parse.ts';
import { getTopologyWarnings } from '#config/sections/topology.ts';
import { canton } from '#protocols/canton/canton.ts';

function parsed(components: string, more = '') {
  const text = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes: [{ name: sync, protocol: canton, ${more}components: { ${components} } }]
`;
  return parseConfig('ledgerhold.yaml', text).nodes[0];
}

function problemsOf(components: string, more?: string): string[] {
  try {
    parsed(components, more);
  } catch (error) {
    if (error instanceof ConfigInvalid) return error.problems.map(({ path, message }) => `${path}: ${message}`);
    throw error;
  }
  return [];
}

const at = 'nodes[0].components';

test('one config can mix RDS instances, clusters and dumps', () => {
  const mixed = `app: { reads: p-1, rds: apps }, p-1: { role: participant, rdsCluster: aurora }, p-2: { role: participant, rds: p },
    s-1: { role: sequencer, rds: s-1 }, s-2: { role: sequencer, postgres: { url: "postgres://c@db/s" } }`;
  expect(problemsOf(mixed)).toEqual([]);
});

test.each([
  [
    'a cycle',
    'a: { role: app, reads: b, rds: a }, b: { role: app, reads: a, rds: b }',
    [
      `${at}.a.reads: the components read from each other: a → b → a. Remove one \`reads\``,
      `${at}.b.reads: the components read from each other: b → a → b. Remove one \`reads\``,
    ],
  ],
  [
    'an app that reads from an unknown component',
    'app: { reads: participant-2, rds: a }, participant-1: { role: participant, rds: b }',
    [`${at}.app.reads: this node has no component "participant-2". Did you mean "participant-1"?`],
  ],
  [
    'an app that reads from a mediator',
    'app: { reads: mediator, rds: a }, mediator: { rds: b }',
    [
      `${at}.app.reads: mediator has the role mediator, and is not what this app reads from. Name a component with the role participant`,
    ],
  ],
  [
    'two sequencers on one instance',
    's-1: { role: sequencer, rds: db }, s-2: { role: sequencer, rds: db }',
    [
      `${at}.s-2: s-1 and s-2 are on the same instance, db: both would be lost together. Give each sequencer an instance of its own`,
    ],
  ],
  [
    'one member of the sequencer on its instance, and another one elsewhere',
    'mediator: { rds: db }, participant: { rds: other }, sequencer: { rds: db }',
    [expect.stringContaining('mediator and sequencer are on the same instance, db: its one snapshot is taken for')],
  ],
])('an invalid database layout is refused with a named error: %s', (_what, components, problems) => {
  expect(problemsOf(components)).toEqual(problems);
});

test.each([
  ['app: { rds: a }, participant: { rds: b }, sequencer: { rds: c }', []],
  ['participant: { rds: a }', []],
  ['app: { reads: p-1, rds: a }, p-1: { role: participant, rds: b }, p-2: { role: participant, rds: c }', []],
  [
    'app: { rds: a }, p-1: { role: participant, rds: b }, p-2: { role: participant, rds: c }',
    ['app: compared with every participant (p-1, p-2), which can refuse good backups. Write `reads: NAME`.'],
  ],
  ['app: { rds: a }', ['app: no participant is in this node, so no backup can verify that they are consistent.']],
  [
    'cantonbft: { rds: a }',
    ['cantonbft: no sequencer is in this node, so no backup can verify that they are consistent.'],
  ],
])('a node with the databases %s gets a warning for each consistency check that cannot run', (components, warnings) => {
  const node = parsed(components);
  if (node === undefined || !isSetNode(node)) throw new Error('no node');
  expect(getTopologyWarnings(getComponents(node, []), canton)).toEqual(warnings);
});

describe('a node whose writers are stopped', () => {
  const quiesce = 'quiesce: { stop: stop-all, start: start-all }, ';
  const db = 'rds: db, positions: { url: "postgres://reader@db/name" }';

  test('if a node is stopped during backups, any of its databases may share an RDS instance', () => {
    const shared = `participant: { ${db} }, mediator: { ${db} }, sequencer: { ${db} }`;
    expect(problemsOf(shared)).toEqual([]);
    const components = shared.replace('mediator: { rds: db', 'mediator: { rds: other');
    expect(problemsOf(components, quiesce)).toEqual([]);
    expect(problemsOf(components)).toEqual([expect.stringContaining('stop what writes to them with `quiesce`')]);
  });

  test('backing up a stopped node’s RDS database needs its URL, to check that nothing writes to it', () => {
    const components = `participant: { rds: db }, sequencer: { ${db} }`;
    expect(problemsOf(components, quiesce)).toEqual([
      `${at}.participant: with \`quiesce\`, a run checks that nothing writes to this database. Give its user and name: positions: { url: … }`,
    ]);
  });

  test('a config with two Canton sequencers on one RDS instance is refused, as both would be lost together', () => {
    const components = `s-1: { role: sequencer, ${db} }, s-2: { role: sequencer, ${db} }`;
    expect(problemsOf(components, quiesce)).toEqual([expect.stringContaining('both would be lost together')]);
  });
});
