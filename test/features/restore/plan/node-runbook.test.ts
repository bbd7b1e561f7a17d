import { expect, test } from '@jest/globals';
import { Instant } from '#core/names.ts';
import { RestorePlan } from '#core/restore/plan.ts';
import { DrillRecord } from '#core/sets/drill.ts';
import type { PlannedNode } from '#features/restore/plan/node/planned.ts';
import { outlineNodePlan } from '#features/restore/plan/outline/node.ts';
import { formatRunbook } from '#features/restore/plan/runbooks/runbook.ts';

const digest = '0'.repeat(64);
const at = '2026-11-21T08:00:00.000Z';
const artifact = {
  key: 'sets/bank/runs/daily/1/app.dump',
  content: 'pg_dump/custom',
  encodings: [],
  size: 1,
  sha256: digest,
  plain: { size: 1, sha256: digest },
};
const database = {
  kind: 'database',
  server: 'db:5432',
  database: 'app',
  beside: 'app_bank-4',
  keptAs: 'app_before_bank-4',
};
const plan = RestorePlan.parse({
  format: 'ledgerhold/restore-plan/1',
  id: 'plan',
  createdAt: at,
  vault: 'file:///vault',
  network: 'acme',
  node: 'bank',
  protocol: 'canton',
  set: 'bank/4',
  seq: 4,
  slot: 'daily',
  sealedAt: at,
  manifest: digest,
  accepted: [],
  components: [{ component: 'app', role: 'app', artifact, target: database }],
  deployment: {
    kind: 'compose',
    stop: [{ run: 'docker compose stop participant', why: 'stop the node' }],
    start: [{ run: '# start the node', why: 'as usual' }],
  },
  loses: ['users since then'],
  losses: [{ code: 'SINCE_BACKUP', message: 'users since then' }],
  after: ['Send a ping.'],
  advice: [{ code: 'SEND_TEST', message: 'Send a ping.' }],
});
const planned = {
  plan,
  steps: [
    { id: 'stop', title: 'Stop bank', by: 'commands' as const, directions: plan.deployment.stop },
    { id: 'start', title: 'Start bank', by: 'person' as const, directions: plan.deployment.start },
  ],
  facts: [],
  run: 'ledgerhold restore run plan.json',
  names: new Map(),
  file: 'plan.json',
  recoveryPoint: at,
  conflicts: [],
  otherNodes: [],
  passedOver: [],
  full: false,
  now: new Date(at),
  until: Instant.parse(at),
  drill: undefined,
  apply: 'ledgerhold restore apply plan.json --fenced',
  preview: 'ledgerhold restore apply plan.json --dry-run',
};
const formatCommand = (words: readonly string[]) => `ledgerhold ${words.join(' ')}`;
const formatNodeRunbook = (node: PlannedNode) => formatRunbook(outlineNodePlan({ formatCommand }, node));
const titles = (lines: readonly string[]) => lines.filter((line) => line.startsWith('## '));

test('a node’s restore runbook lists its commands in order, and how long the last restore test took', () => {
  const drill = DrillRecord.parse({
    format: 'ledgerhold/drill/1',
    network: 'acme',
    node: 'bank',
    set: 'bank/3',
    manifest: digest,
    signer: digest,
    startedAt: at,
    endedAt: at,
    outcome: 'passed',
    rtoMilliseconds: 720_000,
    steps: [{ name: 'restore app', milliseconds: 720_000, outcome: 'passed', text: '9 GB' }],
  });
  const undo = 'ledgerhold restore apply plan.json --fenced --undo';
  const lines = formatNodeRunbook({ ...planned, drill });
  const commands = lines.filter((_, index) => lines[index - 1] === '```sh');
  expect(commands).toEqual(['docker compose stop participant', undo]);
  expect(titles(lines)).toEqual([
    '## Do not',
    '## How long it takes',
    '## What comes back',
    '## With one command',
    '## 1. Stop bank',
    '## 2. Start bank (you)',
    '## Afterwards',
    '## If it does not run well',
    '## What is lost',
  ]);
  expect(lines).toContain('| restore app | 12 min |');
});

test('a runbook puts warnings about forking the network first', () => {
  const misfits = ['sync/sequencer: it is 3 s behind bank/participant'];
  const lines = formatNodeRunbook({ ...planned, conflicts: misfits });
  const [title, warning, ...rest] = lines.slice(lines.indexOf('## Do not')).filter((line) => line !== '');
  expect([title, rest[0]]).toEqual(['## Do not', `- ${misfits[0]}`]);
  expect(warning).toContain('--lost bank');
});

test('a restore runbook says if no restore test has passed', () => {
  const lines = formatNodeRunbook(planned);
  expect(lines.join('\n')).toContain('No restore test has passed yet');
});
