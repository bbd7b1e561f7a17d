import { expect, test } from '@jest/globals';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Planning } from '#features/restore/contracts/kind.ts';
import type { ConfiguredPart } from '#features/restore/survey/parts.ts';
import { DatabaseUnavailable, WrongPassword } from '#io/postgres/errors.ts';
import { WrongDatabase } from '#protocols/readers/position-reader.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

const ROLES = ['app', 'participant', 'mediator', 'sequencer'];
await replaceExports('features/restore/survey/parts', {
  readCurrentPosition: async (
    { component, config }: ConfiguredPart,
    node: { databases: Map<string, { state: string }> },
  ) => {
    const state = node.databases.get(component)?.state ?? config.components[component]?.positions?.url;
    if (state === 'away' || state === 'deleted') throw new DatabaseUnavailable('connect ECONNREFUSED', 'Start it.');
    if (state === 'locked') throw new WrongPassword('password authentication failed', 'Correct it.');
    if (state === 'foreign') throw new WrongDatabase('it has no tables', 'Restore it.');
    return { status: state === 'empty' ? 'unknown' : 'known' };
  },
});
await replaceExports('features/shared/databases/database-readers', { openDatabase: () => ({}) });
const { describeSurvivors } = await import('#features/restore/plan/losses.ts');

interface Setup {
  /** The server of each database that is on a volume. */
  readonly volumes?: Record<string, string>;
  readonly rds?: 'with logins' | 'without logins';
  readonly usesLogs?: boolean;
}

function describe(states: Record<string, string>, { volumes = {}, rds, usesLogs }: Setup = {}): Promise<string[]> {
  const toConfig = (role: string) => (rds === 'with logins' ? { positions: { url: states[role] } } : {});
  const components = Object.fromEntries(ROLES.map((role) => [role, toConfig(role)]));
  const planning = {
    ctx: { formatCommand: (words: string[]) => words.join(' ') },
    configured: { config: { nodes: [{ name: 'net', protocol: 'canton', components }] }, report: () => {} },
    node: { databases: new Map(rds ? [] : ROLES.map((role) => [role, { state: states[role] }])) },
    usesLogs,
  };
  const toTarget = (role: string) =>
    rds ? { kind: 'rds' } : { kind: role in volumes ? 'volume' : 'database', server: volumes[role] ?? 'main' };
  const plan = { node: 'net', components: ROLES.map((component) => ({ component, target: toTarget(component) })) };
  return describeSurvivors(planning as unknown as Planning, plan as unknown as RestorePlan);
}

test.each(['away', 'empty', 'foreign'])(
  'if only the participant’s database is %s, the plan offers to keep its sources',
  async (state) => {
    expect(await describe({ participant: state })).toEqual([
      expect.stringMatching(/^what mediator and sequencer stored .*`restore run --lost net\/participant`$/),
    ]);
  },
);

test.each(['away', 'deleted'])('the same holds in RDS if it is %s', async (state) => {
  expect(await describe({ participant: state }, { rds: 'with logins' })).toEqual([
    expect.stringMatching(/^what mediator and sequencer stored .*`restore run --lost net\/participant`$/),
  ]);
});

test('the offer names all databases on the volumes that go back, and keeps those on others', async () => {
  const volumes = { app: 'a', participant: 'b', mediator: 'a', sequencer: 'c' };
  expect(await describe({ participant: 'away' }, { volumes })).toEqual([
    expect.stringMatching(/^what sequencer stored .*`restore run --lost net\/app net\/participant net\/mediator`$/),
  ]);
});

test('nothing is offered if no database is lost, or if all must go back', async () => {
  expect(await describe({})).toEqual([]);
  expect(await describe({ sequencer: 'away' })).toEqual([]);
  const volumes = Object.fromEntries(ROLES.map((role) => [role, 'main']));
  expect(await describe({ participant: 'away' }, { volumes })).toEqual([]);
});

test('a database that refuses the login is not called lost', async () => {
  expect(await describe({ participant: 'locked' })).toEqual([]);
});

test('nothing is offered for databases in RDS that cannot be asked, or that come back by their logs', async () => {
  expect(await describe({ participant: 'away' }, { rds: 'without logins' })).toEqual([]);
  expect(await describe({ participant: 'away' }, { rds: 'with logins', usesLogs: true })).toEqual([]);
});
