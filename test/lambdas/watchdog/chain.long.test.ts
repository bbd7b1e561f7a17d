import { afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { Config } from '#config/schema.ts';
import { WatchedNode } from '#core/checks/watched-node.ts';
import { NetworkName } from '#core/names.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { updateChainSettings } from '#vault/chain/settings.ts';
import { type AlarmProperties, type Datapoint, evaluateAlarm } from '../../support/alarms/cloudwatch.ts';
import { startWatchdogFixture, type WatchdogFixture } from '../../support/alarms/watchdog-fixture.ts';
import { CHAIN_NODE, createHistoryRunner } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import '../../support/no-pauses.ts';

const watched = WatchedNode.parse({
  node: CHAIN_NODE,
  everySeconds: 21_600,
  timeZone: 'UTC',
  components: ['chain'],
  credentials: [],
  chain: { enabled: true, timesADay: 4 },
});
const PREFIX = `ledgerhold-toy-net_${CHAIN_NODE}_`;
let alarms: readonly AlarmProperties[];

beforeAll(() => {
  const rpc = 'https://rpc.example.com';
  const node = { name: CHAIN_NODE, protocol: 'ethereum', client: 'geth', enabled: true, timesADay: 4 };
  const parts = { network: 'toy-net', vault: { folder: 'v' }, encryption: 'none', signing: { kms: 'k' } };
  const nodes = [{ ...node, monitor: { rpc }, validators: [{ name: 'bank-a', rpc }] }];
  const app = new App({ context: { [UNBUNDLED]: true } });
  const [, stack] = createBackupStacks(app, Config.parse({ ...parts, nodes }));
  if (stack === undefined) throw new Error('there is no stack of a chain');
  const found = Template.fromStack(stack).findResources('AWS::CloudWatch::Alarm');
  alarms = Object.values(found)
    .map(({ Properties }) => Properties as AlarmProperties)
    // Those that are about what AWS counts have no value of ours.
    .filter(({ Namespace }) => Namespace === 'Ledgerhold');
});

let fixture: WatchdogFixture;
let history: Awaited<ReturnType<typeof createHistoryRunner>>;
beforeEach(async () => {
  fixture = await startWatchdogFixture([watched]);
  const place = { vault: fixture.vault, keys: fixture.keys, network: 'toy-net', now: () => fixture.now };
  history = await createHistoryRunner(place, 10);
  await history.run('2026-11-01T08:00:00Z');
});
afterEach(() => fixture.stop());

const raisedBy = (metrics: readonly Datapoint[]): string[] =>
  alarms
    .filter((alarm) => evaluateAlarm(alarm, Array(alarm.EvaluationPeriods).fill(metrics)) === 'ALARM')
    .map(({ AlarmName }) => AlarmName.slice(PREFIX.length))
    .sort();

/** As the operator does, at `at`. */
const set = (change: { readonly enabled?: boolean; readonly timesADay?: 1 | 2 | 3 | 4 }, at: string) => {
  const ports = {
    vault: fixture.vault,
    clock: { now: () => new Date(at) },
    network: NetworkName.parse('toy-net'),
    by: 'ann',
  };
  return updateChainSettings(ports, CHAIN_NODE, { enabled: true, timesADay: 4 }, change);
};

const remove = (part: string) => {
  for (const key of fixture.s3.memory.objects.keys()) if (key.includes(part)) fixture.s3.memory.objects.delete(key);
};

/** Each fault, by what it is, with every alarm that it raises and no other. */
const faults: readonly (readonly [string, readonly string[], () => Promise<unknown> | void])[] = [
  ['nothing is wrong', [], () => {}],
  ['the chain has not grown, and the run says so', [], () => history.run('2026-11-01T08:05:00Z')],
  [
    'the validators agree on nothing',
    ['CONSENSUS_STALLED'],
    async () => {
      history.stall();
      fixture.now = new Date('2026-11-01T12:01:00Z');
      await history.run('2026-11-01T12:00:00Z').catch(() => {});
      fixture.now = new Date('2026-11-01T12:17:00Z');
    },
  ],
  [
    'final blocks were replaced, and another run has followed',
    ['BLOCKS_REPLACED'],
    async () => {
      history.node.fetchFinalized = history.node.fetchHead;
      history.node.chain = await extendChain(history.node.chain, 6, buildBranch(6, 2));
      await history.run('2026-11-01T08:02:00Z');
      await history.run('2026-11-01T08:04:00Z');
    },
  ],
  [
    'blocks that were not final were replaced',
    [],
    async () => {
      history.node.chain = await extendChain(history.node.chain, 6, buildBranch(6, 2));
      await history.run('2026-11-01T08:02:00Z');
    },
  ],
  [
    'a backup has just finished, but left old blocks unsaved',
    ['chain_RPO_EXCEEDED'],
    async () => {
      history.node.chain = await extendChain(history.node.chain, 10, buildBranch(5, 1));
      history.freezeValidator(11);
      await history.run('2026-11-01T08:02:00Z');
    },
  ],
  [
    'a validator is stuck at the last backed-up block',
    ['CONSENSUS_STALLED'],
    async () => {
      history.node.chain = await extendChain(history.node.chain, 10, buildBranch(5, 1));
      history.freezeValidator(9);
      fixture.now = new Date('2026-11-01T12:01:00Z');
      await history.run('2026-11-01T12:00:00Z').catch(() => {});
      fixture.now = new Date('2026-11-01T12:17:00Z');
    },
  ],
  [
    'a scheduled backup is 20 minutes late to start',
    ['SCHEDULE_SILENT'],
    () => {
      fixture.now = new Date('2026-11-01T12:20:00Z');
    },
  ],
  [
    'no backup has finished for over one and a half intervals',
    ['SCHEDULE_SILENT', 'chain_RPO_EXCEEDED'],
    () => {
      fixture.now = new Date('2026-11-01T17:30:00Z');
    },
  ],
  [
    'a disabled chain has no backup for a day',
    [],
    async () => {
      await set({ enabled: false }, '2026-11-01T09:00:00Z');
      fixture.now = new Date('2026-11-02T09:30:00Z');
    },
  ],
  [
    'a chain with daily backups has none for nine and a half hours',
    [],
    async () => {
      await set({ timesADay: 1 }, '2026-11-01T09:00:00Z');
      fixture.now = new Date('2026-11-01T17:30:00Z');
    },
  ],
  [
    'a chain misses two daily backups in a row',
    ['SCHEDULE_SILENT', 'chain_RPO_EXCEEDED'],
    async () => {
      await set({ timesADay: 1 }, '2026-11-01T09:00:00Z');
      fixture.now = new Date('2026-11-02T21:30:00Z');
    },
  ],
  [
    'a chain re-enabled an hour ago has no new backup yet',
    [],
    async () => {
      await set({ enabled: false }, '2026-11-01T09:00:00Z');
      await set({ enabled: true }, '2026-11-08T09:00:00Z');
      fixture.now = new Date('2026-11-08T10:00:00Z');
    },
  ],
  [
    'a chain enabled ten hours ago has no backup since',
    ['SCHEDULE_SILENT', 'chain_RPO_EXCEEDED'],
    async () => {
      await set({ enabled: false }, '2026-11-01T09:00:00Z');
      await set({ enabled: true }, '2026-11-08T09:00:00Z');
      fixture.now = new Date('2026-11-08T19:00:00Z');
    },
  ],
  ['a file that the newest run has stored is gone', ['SET_DAMAGED'], () => remove('block-4-7.rlp')],
  [
    'a metadata record of the newest run is gone',
    ['SET_DAMAGED'],
    () => remove('records/2026-11-01T08:00:00Z-block-8-9'),
  ],
  ['no manifest is signed by our key', ['SET_DAMAGED'], () => remove('.sig')],
];

describe('monitoring a chain’s backups', () => {
  test.each(faults)('if %s, monitoring of a chain’s backups on AWS raises the alarms %j', async (_, expected, act) => {
    await act();
    const { metrics } = await fixture.turn();
    expect(raisedBy(metrics)).toEqual([...expected].sort());
    expect(await fixture.listWithoutMessage(expected)).toEqual([]);
  });

  test('a watchdog that does not run for a chain raises one alarm', () => {
    expect(raisedBy([])).toEqual(['WATCHDOG_SILENT']);
  });

  test('the alarm for a chain that stopped producing blocks clears with the next finished backup', async () => {
    history.stall();
    await history.run('2026-11-01T08:02:00Z').catch(() => {});
    history = await createHistoryRunner({ ...history, network: 'toy-net', now: () => fixture.now }, 10);
    history.node.chain = await extendChain(history.node.chain, 10, buildBranch(3, 1));
    fixture.now = new Date('2026-11-01T12:01:00Z');
    await history.run('2026-11-01T12:00:00Z');
    expect(raisedBy((await fixture.turn()).metrics)).toEqual([]);
  });
});
