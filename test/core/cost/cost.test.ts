import { describe, expect, test } from '@jest/globals';
import { parseAllowedMachine } from '#core/aws/allowed-asl.ts';
import { countPolls, estimateMonthlyCost, type Load, type NodeLoad } from '#core/cost/cost.ts';
import { getRegionPrices, PRICES, Prices } from '#core/cost/prices.ts';
import { type BackupShape, countVaultRequests, listStatesEnteredByBackup } from '#core/cost/run-calls.ts';
import type { Vault } from '#core/vault.ts';
import type { LocalCaptures } from '#features/backup/capture/captures.ts';
import { createBackupRuntime } from '#features/backup/runtime/backup.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, createToyCaptures, generateKeys, healthy, toyProtocol } from '../../support/sets/toy-sets.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const definition = parseAllowedMachine(loadBuiltWorkflow('backup'));
const { prices } = getRegionPrices('eu-central-1');

/** The ages of so many snapshots that are taken at this interval. */
const listAges = (count: number, hours = 4): number[] => Array.from({ length: count }, (_, n) => n * hours * 3600);

const validator: NodeLoad = {
  onAws: true,
  everySeconds: 4 * 3600,
  waves: [1, 1, 1],
  edges: 3,
  hasSecrets: true,
  storedBytes: 1e6,
  snapshotGibibytes: [20, 50],
  setsKept: 30,
  setsStored: 30,
  snapshotAges: listAges(30),
  copyAges: listAges(11),
  second: { setsStored: 10 },
};
const deployed = { alarms: 20, metrics: 30, keys: 5, secrets: 1 };
const load = (...nodes: NodeLoad[]): Load => ({ nodes, deployed, s3: true, days: 30 });

const priceLine = (name: string, given: Load, own = prices): number =>
  estimateMonthlyCost({ backup: definition }, given, own).lines.find(({ what }) => what === name)?.dollars ?? NaN;

const COUNTED = { get: 'reads', stat: 'reads', read: 'reads', list: 'writes', putOnce: 'writes', writeOnce: 'writes' };

/** Real runs in this process: the steps that they called, and what the newest asked of the vault. */
async function counted(extra: number, polls: number) {
  const requests = { reads: 0, writes: 0 };
  const vault = new Proxy(new MemoryVault(), {
    get: (target, name: keyof typeof COUNTED) => {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function' || !(name in COUNTED)) return value;
      return (...args: unknown[]) => {
        requests[COUNTED[name] as 'reads' | 'writes'] += 1;
        return value.apply(target, args);
      };
    },
  }) as Vault;
  const names = Array.from({ length: extra }, (_, n) => `part-${n}`);
  const role = { kind: 'database', holds: 'a part', required: false } as const;
  const protocol: Protocol = {
    ...toyProtocol,
    roles: { ...toyProtocol.roles, ...Object.fromEntries(names.map((name) => [name, role])) },
    order: [...toyProtocol.order, ...names.map((name) => [name, 'ledger'] as const)],
  };
  const now = () => new Date('2026-11-01T00:00:00Z');
  const steps = new Map<string, number>();
  for (const slot of ['first', 'second', 'third']) {
    steps.clear();
    Object.assign(requests, { reads: 0, writes: 0 });
    const looks = new Map<string, number>();
    const captures: LocalCaptures = {
      ...createToyCaptures(vault, healthy, now),
      poll: async (handle) => {
        looks.set(handle, (looks.get(handle) ?? 0) + 1);
        return { ended: looks.get(handle) === polls, progress: { bytes: 0 } };
      },
      stop: async () => {},
    };
    const keys = { signer: KEYS.signer, isHolderGone: () => false, lookupProtocol: () => protocol };
    const runtime = createBackupRuntime(
      loadBuiltWorkflow('backup'),
      { vault, clock: { now }, captures, ...keys },
      ({ kind, step }) => {
        if (kind === 'started') steps.set(step, (steps.get(step) ?? 0) + 1);
      },
    );
    const components = [...names, 'app', 'ledger'].map((component) => ({ component, role: component }));
    await runtime.backup(buildToyRun(slot, { components, reason: 'manual' } as never), { executionId: slot });
  }
  return { steps, requests, shape: { waves: [extra + 1, 1], polls }, edges: extra + 1 };
}
const KEYS = generateKeys();

function callsByStep(shape: BackupShape): Record<string, number> {
  const called = listStatesEnteredByBackup(definition, shape).flatMap((state) =>
    state.Type === 'Task' ? [state.Resource] : [],
  );
  const byResource = Object.groupBy(called, (resource) => resource.replace(/^\$\{(\w+)\}$/, '$1'));
  return Object.fromEntries(Object.entries(byResource).map(([step, calls = []]) => [step, calls.length]));
}

describe('the cost estimate’s request counts', () => {
  test.each([
    [0, 1],
    [1, 1],
    [1, 3],
    [4, 2],
  ])(
    'the cost estimate counts as many workflow steps as a real backup runs (%i extra databases, %i polls)',
    async (extra, polls) => {
      const { steps, shape } = await counted(extra, polls);
      // One machine promotes nothing, and asks nothing of the vault for it; the step is called all the same.
      expect(callsByStep(shape)).toEqual(Object.fromEntries(steps));
    },
  );

  test.each([
    [0, 1],
    [3, 2],
  ])('the estimated S3 request counts match a real backup: %i extra databases, %i polls', async (extra, polls) => {
    const { requests, shape, edges } = await counted(extra, polls);
    const expected = countVaultRequests(shape, edges);
    // What the promotion reads on AWS: the manifest and each end receipt.
    const promoted = 1 + extra + 2;
    expect({ ...requests, reads: requests.reads + promoted }).toEqual(expected);
  });
});

describe('the monthly cost estimate', () => {
  test('the cost estimate charges for restore tests per database, and only for nodes that have them', () => {
    const costOf = (...nodes: NodeLoad[]) =>
      estimateMonthlyCost({ backup: definition }, load(...nodes), prices).lines.find(({ what }) => what === 'Drills');
    expect(costOf(validator)).toBeUndefined();
    const monthly = costOf({ ...validator, drillDays: 30 }, validator);
    // Two databases for two hours, and 70 GiB.
    const storage = (70 * prices.rdsStoragePerGibibyteMonth * 2) / 720;
    expect(monthly?.dollars).toBeCloseTo(4 * prices.rdsInstancePerHour + storage, 6);
    expect(costOf({ ...validator, drillDays: 15 })?.dollars).toBeCloseTo(2 * (monthly?.dollars ?? 0), 6);
    expect(costOf({ ...validator, copyDrillDays: 30 })).toEqual(monthly);
  });

  test('a monthly restore test in Fargate costs two hours of its task, and one for the daily starts', () => {
    const drillTasks = [{ everyDays: 30, size: { cpu: 2048, memory: 8192, disk: 120 } }] as const;
    const round = { ...prices, fargatePerCpuHour: 10, fargatePerGibibyteHour: 1, fargateDiskPerGibibyteHour: 0.5 };
    const { lines } = estimateMonthlyCost({ backup: definition }, { ...load(validator), drillTasks }, round);
    expect(lines.find(({ what }) => what === 'Tests in Fargate')?.dollars).toBe(3 * (20 + 8 + 50));
  });

  test.each([
    ['an hour of Fargate for each small dump', 1e9, 20],
    ['the hours that its large dumps take', 720e9, 50],
  ])('an archive costs %s', (_, storedBytes, hours) => {
    const archive = {
      ...validator,
      storedBytes,
      everySeconds: 3 * 86_400,
      dumpTasks: { count: 2, cpu: 1024, memory: 2048 },
    };
    const round = { ...prices, fargatePerCpuHour: 10, fargatePerGibibyteHour: 1 };
    const { lines } = estimateMonthlyCost({ backup: definition }, load(archive), round);
    expect(lines.find(({ what }) => what === 'Archive tasks in Fargate')?.dollars).toBe(hours * (10 + 2));
  });

  test('the AWS workflow for six backups a day of three databases is estimated at under a dollar a month', () => {
    const three = { ...validator, waves: [1, 1, 1], snapshotGibibytes: [20, 20, 50], hasSecrets: false };
    const { orchestration, lines } = estimateMonthlyCost({ backup: definition }, load(three), prices);
    expect(orchestration).toBeLessThan(1);
    expect(orchestration).toBeGreaterThan(0.1);
    const transitions =
      180 * listStatesEnteredByBackup(definition, { waves: [1, 1, 1], polls: countPolls(600) }).length;
    expect(lines[0]).toMatchObject({ what: 'Step Functions', dollars: (transitions / 1000) * 0.025 });
  });

  test('the monthly AWS cost is the sum of its items, and twice the backups double the Step Functions cost', () => {
    const once = estimateMonthlyCost({ backup: definition }, load(validator), prices);
    const twice = estimateMonthlyCost({ backup: definition }, load({ ...validator, everySeconds: 2 * 3600 }), prices);
    expect(once.total).toBeCloseTo(once.lines.reduce((total, { dollars }) => total + dollars, 0));
    expect(twice.orchestration).toBeCloseTo(2 * once.orchestration);
    for (const { how, dollars } of once.lines) expect([how === '', Number.isFinite(dollars)]).toEqual([false, true]);
  });

  test('the cost estimate charges the first RDS snapshot in full, and later ones only for changes', () => {
    const countFullSizes = (snapshotAges: number[]) =>
      priceLine('RDS snapshots', load({ ...validator, snapshotAges })) / 70 / prices.rdsSnapshotPerGibibyteMonth;
    expect(countFullSizes(listAges(1))).toBeCloseTo(1);
    expect(countFullSizes(listAges(11))).toBeCloseTo(1.5);
    // More changes in a week than in four hours, but never more than the whole database.
    expect(countFullSizes(listAges(2, 7 * 24))).toBeCloseTo(1.88);
    expect(countFullSizes(listAges(2, 365 * 24))).toBeCloseTo(2);
  });

  test('the cost estimate prices Aurora snapshots at their own rate, and not those of the first day', () => {
    const aurora = { ...validator, snapshotGibibytes: [50], auroraGibibytes: [50] };
    expect(priceLine('RDS snapshots', load({ ...aurora, snapshotAges: listAges(6) }))).toBe(0);
    expect(priceLine('RDS snapshots', load({ ...aurora, snapshotAges: listAges(8) }))).toBeCloseTo(2 * 50 * 0.021);
  });

  test('rotation raises the price of every key but the signing key, twice', () => {
    expect([30, 365, 730, 3650].map((days) => priceLine('KMS', { ...load(), days }))).toEqual([5, 9, 13, 13]);
  });

  test('the cost estimate counts a request for each range of a dump that is copied or read back', () => {
    const node = { ...validator, everySeconds: 86_400, storedBytes: 3000 * 2 ** 20 };
    const given: Load = { ...load(node), secondVault: 'same Region', readBack: { bytesPerDay: 1, vaults: 2 } };
    const countReads = (name: string) =>
      priceLine(name, given, { ...prices, s3Per1000Reads: 1000 }) -
      priceLine(name, given, { ...prices, s3Per1000Reads: 0 });
    expect(countReads('Second vault')).toBeCloseTo(30 * 999);
    expect(countReads('Read-back')).toBeCloseTo(30 * 1000);
  });

  test('the cost estimate includes off-site snapshot copies and their cross-Region transfer', () => {
    const node = { ...validator, everySeconds: 86_400, auroraGibibytes: [50] };
    const priceCopies = (snapshotCopies: 'same Region' | 'other Region' | undefined) =>
      estimateMonthlyCost({ backup: definition }, { ...load(node), snapshotCopies }, prices)
        .lines.filter(({ what }) => what.startsWith('Snapshot '))
        .map(({ dollars }) => dollars);
    const stored = expect.closeTo(20 * 1.5 * prices.rdsSnapshotPerGibibyteMonth + 50 * 11 * 0.021);
    expect(priceCopies(undefined)).toEqual([]);
    expect(priceCopies('same Region')).toEqual([stored]);
    expect(priceCopies('other Region')).toEqual([stored, expect.closeTo(30 * (50 + 20) * (1 - 0.95 ** 6) * 0.02)]);
  });

  test('the cost estimate for a locally backed-up node has S3 charges, but no workflow charges', () => {
    const here = { ...validator, onAws: false, snapshotGibibytes: [], storedBytes: 10e9, setsKept: 10, setsStored: 10 };
    const { lines, orchestration } = estimateMonthlyCost(
      { backup: definition },
      { ...load(here), deployed: undefined },
      prices,
    );
    expect([lines.map(({ what }) => what), orchestration]).toEqual([['S3 storage', 'S3 requests'], 0]);
    expect(lines[0]?.dollars).toBeCloseTo(100 * prices.s3PerGigabyteMonth);
    const second = estimateMonthlyCost(
      { backup: definition },
      { ...load(here), secondVault: 'other Region' },
      prices,
    ).lines.at(-1);
    expect(second?.dollars).toBeGreaterThan(100 * prices.s3PerGigabyteMonth + 1800 * 0.02);
  });
});

describe('prices', () => {
  test('prices are shown with their Region and date, and can be overridden one by one', () => {
    const own = getRegionPrices('us-east-1', { secretPerMonth: 9 });
    expect(own.prices).toEqual({ ...PRICES['us-east-1'], secretPerMonth: 9 });
    expect(own.source).toMatch(/^us-east-1: .*2026-11.*secretPerMonth as given$/);
    expect(getRegionPrices('ap-south-1').source).toMatch(/^eu-central-1: /);
    for (const table of Object.values(PRICES)) expect(Prices.safeParse(table).success).toBe(true);
  });
});

test('the cost estimate includes downloading backups for integrity checks, up to the daily byte limit', () => {
  const node = { ...validator, onAws: false, storedBytes: 1e9 };
  const price = (bytesPerDay: number) => {
    const readBack = { bytesPerDay, vaults: 2 };
    const { lines } = estimateMonthlyCost(
      { backup: definition },
      { ...load(node), readBack },
      { ...prices, s3Per1000Reads: 0 },
    );
    return lines.find(({ what }) => what === 'Read-back')?.dollars;
  };
  // Of the two vaults, only the first is a bucket. A day has 6 new backups, and a fifth of the 30 kept ones.
  expect(price(100e9)).toBeCloseTo(30 * 12 * prices.transferPerGigabyteToInternet);
  expect(price(10e9)).toBeCloseTo(30 * 5 * prices.transferPerGigabyteToInternet);
  expect(price(0)).toBeUndefined();
});
