import { expect, test } from '@jest/globals';
import type { CheckContext } from '#features/checks/check.ts';
import { machineCheck } from '#features/checks/machine/machine.ts';
import { LEDGERS } from '#ledgers/table.ts';

test('doctor reports a risk once, listing all affected nodes', async () => {
  const nodeNamed = (name: string, host: string) => ({
    node: { name, protocol: 'canton', components: {} },
    components: [],
    protocol: { laws: [] },
    databases: new Map([['participant', { url: `postgres://u@${host}:5432/d` }]]),
  });
  const context = {
    config: { vault: { folder: '/tmp' }, encryption: 'none', timeZone: 'UTC' },
    ledgers: LEDGERS,
    path: (name: string) => name,
    nodes: [nodeNamed('one', 'localhost'), nodeNamed('away', '192.0.2.8'), nodeNamed('two', 'localhost')],
    clock: { now: () => new Date('2026-11-01T00:00:00Z') },
  } as unknown as CheckContext;
  const warnings = (await machineCheck.run(context)).filter(({ level }) => level === 'warn');
  expect(warnings).toEqual([
    {
      level: 'warn',
      problem: 'CONFIG_RISK',
      nodes: ['one', 'two'],
      text: expect.stringMatching(/^one, two: \/tmp is on the node’s own host/),
      remedy: expect.stringMatching(/^Move it/),
    },
  ]);
});
