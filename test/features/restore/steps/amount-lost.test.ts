import { expect, test } from '@jest/globals';
import type { Recovering } from '#features/restore/contracts/kind.ts';
import { summarizeRecovery } from '#features/restore/steps/summary.ts';
import { splice } from '#protocols/canton/splice/splice.ts';

const BACKUP_AT = '2026-11-01T00:00:00Z';
const LOG_AT = '2026-11-01T03:00:00Z';
const LATER = '2026-11-01T03:01:00Z';
const FROM_BACKUP = { kind: 'set', set: 'validator/1' };
const byLog = (at: string) => ({ kind: 'time', at });

/** `choices`: by role. `node`: set for the plan of one node. */
function readOverview(choices: Record<string, object>, node?: string): string {
  const parts = Object.entries(choices).map(([role, choice]) => ({ node: 'validator', component: role, role, choice }));
  return summarizeRecovery({
    source: { ctx: { clock: { now: () => new Date('2026-11-01T03:10:00Z') } } },
    plan: { node, parts, cautions: [], loses: [] },
    sets: [{ plan: { node: 'validator', set: 'validator/1', components: [] }, recoveryPoint: BACKUP_AT }],
    nodes: [{ name: 'validator', protocol: splice }],
  } as unknown as Recovering).overview;
}

test.each([
  ['the log', byLog(LOG_AT), LOG_AT],
  ['the backup', FROM_BACKUP, BACKUP_AT],
])(
  'a validator whose database comes from %s loses the changes since then, whatever the age of its identities',
  (_, participant, since) => {
    expect(readOverview({ identities: FROM_BACKUP, participant })).toContain(`the changes after ${since}`);
  },
);

test.each([
  ['a node', 'validator', byLog(LOG_AT), LOG_AT],
  ['a network', undefined, byLog(LOG_AT), LOG_AT],
  ['a network with an app from a backup', undefined, FROM_BACKUP, BACKUP_AT],
])('the loss of %s begins at the time that it is restored to, and an earlier app is named', (_, node, app, appAt) => {
  const overview = readOverview({ participant: byLog(LATER), 'validator-app': app }, node);

  expect(overview).toContain(`logs, to ${LATER}`);
  expect(overview).toContain(`It loses the changes after ${LATER}`);
  expect(overview).toContain(`validator/validator-app goes back to ${appAt} and catches up`);
});

test('of logs that end apart and do not read from each other, the earlier one gives both times', () => {
  const overview = readOverview({ app: byLog(LATER), 'validator-app': byLog(LOG_AT) });

  expect(overview).toContain(`logs, to ${LOG_AT}`);
  expect(overview).toContain(`It loses the changes after ${LOG_AT}`);
});
