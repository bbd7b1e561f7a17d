import { expect, test } from '@jest/globals';
import { formatNetworkPlan } from '../../../../src/cli/render/restore/network-plan.ts';
import { NetworkPlan } from '../../../../src/core/restore/network-plan.ts';
import { formatNetworkRunbook } from '../../../../src/features/restore/plan/runbooks/network.ts';

const at = '2026-12-24T00:00:00.000Z';
const restore = (node: string) => ({
  file: `${node}-1.json`,
  node,
  set: `${node}/1`,
  sealedAt: at,
  components: ['db'],
  usableUntil: at,
  approve: `ledgerhold restore approve ${node}-1.json`,
  apply: `ledgerhold restore apply ${node}-1.json --fenced`,
});
const plan = NetworkPlan.parse({
  format: 'ledgerhold/network-restore-plan/1',
  createdAt: at,
  vault: 'file:///vault',
  network: 'acme',
  parts: [{ node: 'sync', component: 'db', role: 'sequencer', lost: true, choice: { kind: 'stay' }, rejected: [] }],
  restores: [restore('sync'), restore('bank')],
  check: 'ledgerhold restore check network.json',
  stop: [],
  start: [],
  waits: [],
  loses: [],
  after: [],
  cautions: [],
});

test.each([
  ['a restore plan', formatNetworkPlan(plan, 'plans', new Date(at))],
  ['a restore runbook', formatNetworkRunbook(plan)],
])('in %s, the command that approves a restore comes before the command that runs it', (_, lines) => {
  for (const { approve = '', apply } of plan.restores) {
    const [first, then] = [approve, apply].map((run) => lines.findIndex((line) => line.trim() === run));
    expect(first).toBeGreaterThan(0);
    expect(then).toBeGreaterThan(first ?? 0);
  }
});
