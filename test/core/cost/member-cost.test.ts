import { describe, expect, test } from '@jest/globals';
import {
  countDeliveryReceipts,
  countDeliveryTransitions,
  countDeliveryVaultRequests,
  type DeliveryVolume,
  POLL_REQUESTS,
} from '#core/cost/member-calls.ts';
import { estimateMemberCost, type MemberLoad } from '#core/cost/member-cost.ts';
import { getRegionPrices } from '#core/cost/prices.ts';
import { MemberId } from '#core/members/members.ts';
import type { Vault } from '#core/vault.ts';
import { run as deliverMember } from '#lambdas/deliver-member/run.ts';
import { run as listMembers } from '#lambdas/list-members/run.ts';
import { createDeliveryFixture } from '../../support/members/delivery-fixture.ts';
import { sharedToySigner } from '../../support/members/toy-deliveries.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const { prices } = getRegionPrices('eu-central-1');
/** 10,000 files of 60 MB, and four a day. */
const history: DeliveryVolume = { manifests: 10_000, records: 10_000, files: 10_000, objects: 50_000, bytes: 600e9 };
const run: DeliveryVolume = { manifests: 1, records: 1, files: 1, objects: 5, bytes: 60e6 };
const load: MemberLoad = {
  member: 'bank-a',
  elsewhere: false,
  onAws: true,
  ownKey: false,
  reads: false,
  history,
  run,
  runsAMonth: 120,
};
const cost = (more: Partial<MemberLoad> = {}) => estimateMemberCost({ ...load, ...more }, prices, prices);
const lineOf = (what: string, more: Partial<MemberLoad> = {}) => cost(more).lines.find((line) => line.what === what);

/** LIST and PUT have one price; to see that a key is there, S3 lists. */
const COUNTED = { get: 'reads', list: 'writes', stat: 'writes', putOnce: 'writes' } as const;

async function counted(manifests: number, files: number, before: number, chainFiles = true) {
  const fixture = createDeliveryFixture();
  for (let n = 0; n < before; n++) await fixture.history.seal(Buffer.from(`before ${n}`));
  await fixture.join('bank-a');
  await fixture.act('bank-a', { what: 'set', chainFiles });
  const requests = { reads: 0, writes: 0 };
  const vault = new Proxy(fixture.vault, {
    get: (target, name: keyof typeof COUNTED) => {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function' || !(name in COUNTED)) return value;
      return (...args: unknown[]) => {
        requests[COUNTED[name]] += 1;
        return value.apply(target, args);
      };
    },
  }) as Vault;

  const common = { ...fixture.registry, vault, journal: { note: () => {}, failure: () => {} }, serves: () => true };
  const ports = { ...common, signer: sharedToySigner, timeBudgetMs: 1e9, openDestination: fixture.openDestination };
  const member = MemberId.parse('bank-a');
  if (before > 0) await deliverMember({ member }, ports);
  for (let n = 0; n < manifests; n++) {
    await fixture.history.seal(...Array.from({ length: files }, (_, i) => Buffer.from(`${n} ${i}`)));
  }
  Object.assign(requests, { reads: 0, writes: 0 });
  await deliverMember({ member }, ports);
  const turn = { ...requests };
  Object.assign(requests, { reads: 0, writes: 0 });
  await listMembers(
    {},
    { ...common, gauges: { set: () => {} }, listBusyMembers: async () => new Set(), wait: async () => {} },
  );
  return { turn, look: { ...requests } };
}

describe('the request counts of a delivery’s cost estimate', () => {
  test.each([
    [1, 1, 1],
    [4, 1, 1],
    [1, 4, 2],
    [3, 3, 1],
    [1, 1, 10],
  ])(
    'the S3 request estimate for uploading %i backups (%i files each, %i sent before) is off by 2 at most',
    async (manifests, files, before) => {
      const { turn, look } = await counted(manifests, files, before);
      const objects = manifests * (2 * files + 3);
      const records = manifests * files;
      const expected = countDeliveryVaultRequests({ manifests, records, files: records, objects, bytes: 0 });
      // A copy within S3 asks for each file's size first, which is no call of the vault's here.
      const reads = turn.reads + manifests * files;
      expect(Math.abs(reads - expected.reads)).toBeLessThanOrEqual(2);
      expect(Math.abs(turn.writes - expected.writes)).toBeLessThanOrEqual(2);
      expect(Math.abs(look.reads - POLL_REQUESTS.reads)).toBeLessThanOrEqual(1);
      expect(Math.abs(look.writes - POLL_REQUESTS.writes)).toBeLessThanOrEqual(1);
    },
  );

  test('the cost estimate matches a real upload to a consortium member that opts out of block files', async () => {
    const { turn } = await counted(3, 5, 1, false);
    const expected = countDeliveryVaultRequests({ manifests: 3, records: 15, files: 0, objects: 24, bytes: 0 });
    expect(Math.abs(turn.reads - expected.reads)).toBeLessThanOrEqual(2);
    expect(Math.abs(turn.writes - expected.writes)).toBeLessThanOrEqual(2);
  });

  test('the estimated Step Functions transitions for uploads to consortium members match the state machine', () => {
    const { States, StartAt } = loadBuiltWorkflow('member-delivery') as {
      States: Record<string, object>;
      StartAt: string;
    };
    expect(countDeliveryTransitions(run)).toBe(Object.keys(States).length);
    const turns = countDeliveryTransitions({ ...run, objects: 100_000 }) - countDeliveryTransitions(run);
    // Each further turn enters the task and the choice again, and not the end.
    expect(turns % (Object.keys(States).length - 1)).toBe(0);
    expect(States[StartAt]).toMatchObject({ Type: 'Task' });
  });
});

describe('the cost of a member', () => {
  test('uploading 600 GB to a member is estimated to cost the operator cents; the member pays for storage', () => {
    const { sums, lines } = cost();
    expect(sums.network.backfill).toBeLessThan(0.2);
    expect(sums.network.month).toBeLessThan(0.2);
    expect(lineOf('Objects put')).toMatchObject({ payer: 'member', backfill: (50 + 20) * prices.s3Per1000Writes });
    expect(lineOf('Storage')?.month).toBeCloseTo(607.2 * prices.s3PerGigabyteMonth);
    for (const payer of ['network', 'member'] as const) {
      const own = lines.filter((line) => line.payer === payer);
      expect(sums[payer].backfill).toBeCloseTo(own.reduce((sum, { backfill }) => sum + backfill, 0));
      expect(sums[payer].month).toBeCloseTo(own.reduce((sum, { month }) => sum + month, 0));
    }
    expect(lineOf('Signatures')?.backfill).toBeCloseTo(
      (countDeliveryReceipts(history) / 10_000) * prices.kmsPer10000Signatures,
    );
  });

  test('the cost estimate charges the operator for data transfer to a consortium member in another Region', () => {
    expect(lineOf('Transfer')).toBeUndefined();
    const line = lineOf('Transfer', { elsewhere: true });
    expect(line).toMatchObject({ payer: 'network', backfill: 600 * 0.02 });
    expect(line?.month).toBeCloseTo(7.2 * 0.02);
  });

  test('the cost estimate for a consortium member includes re-reading its bucket, data transfer and a KMS key', () => {
    const weeks = 30 / 7;
    expect(lineOf('Reading back', { reads: true })?.month).toBeCloseTo(weeks * 50 * prices.s3Per1000Reads);
    const far = lineOf('Reading back', { reads: true, elsewhere: true })?.month ?? 0;
    expect(far).toBeCloseTo(weeks * (50 * prices.s3Per1000Reads + 600 * 0.02));
    expect(lineOf('Key', { ownKey: true })).toMatchObject({ payer: 'member', month: prices.kmsPerKeyMonth });
    const months = (more: Partial<MemberLoad>) => lineOf('Step Functions', more)?.month ?? NaN;
    expect(months({ reads: true }) - months({})).toBeCloseTo(30 * 3 * 0.000_025);
  });

  test('uploading to consortium members from a local machine costs no Step Functions or Lambda fees', () => {
    expect(cost({ onAws: false }).lines.map(({ what }) => what)).toEqual([
      'Requests to the vault',
      'Signatures',
      'Objects put',
      'Storage',
    ]);
    const look = 720 * (0.007 * prices.s3Per1000Reads + 0.007 * prices.s3Per1000Writes);
    const months = (onAws: boolean) => lineOf('Requests to the vault', { onAws })?.month ?? NaN;
    expect(months(true) - months(false)).toBeCloseTo(look);
  });
});
