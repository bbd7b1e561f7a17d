import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { readMembersOverview } from '#features/members/overview.ts';
import { openOrInitializeMemberRegistry } from '#features/members/registry.ts';
import { getWatchSeconds, judgeMembers } from '#features/members/standing.ts';
import { createDeliveryWatch } from '#features/serve/jobs/delivery-watch.ts';
import type { Context } from '#features/shared/context.ts';
import { openHeartbeat } from '#features/shared/schedules/schedules.ts';
import { updateMember } from '#vault/members/members.ts';
import { readTestTime } from '../../support/clock.ts';
import { type ChainSite, startChainSite } from '../../support/console/chain-site.ts';
import { loadTestContext } from '../../support/context.ts';
import { VirtualServe } from '../../support/load/virtual-serve.ts';

const member = 'bank-a';

let serve: VirtualServe;
let site: ChainSite;
let ctx: Context;

const pass = (seconds: number) => serve.pass(seconds, async () => {});

beforeEach(async () => {
  serve = new VirtualServe(readTestTime().getTime() + 600_000);
  site = await startChainSite(serve.clock.now);
  ctx = await loadTestContext({ cwd: site.cwd, clock: serve.clock, signal: serve.signal });
  await serve.start(ctx);
  await pass(200);
});
afterEach(async () => {
  await serve[Symbol.asyncDispose]();
  await site[Symbol.asyncDispose]();
});

async function readStanding() {
  const now = serve.clock.now();
  await openHeartbeat(ctx).write({ at: now.toISOString(), isService: true, nodes: [] });
  const [judged] = await judgeMembers(ctx, await readMembersOverview(await ctx.openVault()), now);
  return judged?.standing;
}

async function expectDeliveryAsPromised(): Promise<void> {
  const { nextDeliveryAt } = (await readStanding()) ?? {};
  const seconds = (Date.parse(nextDeliveryAt ?? '') - serve.clock.now().getTime()) / 1000;
  expect(seconds).toBeLessThanOrEqual(120);

  await pass(seconds);
  expect(await readStanding()).toMatchObject({ phase: 'active', copy: 'complete', nextDeliveryAt: null });
  expect(await site.listChainFiles(member)).toHaveLength((await site.listChainFiles('vault')).length);
}

async function backUpByHand(): Promise<void> {
  site.grow();
  await site.cli('backup');
}

test('serve delivers a backup that somebody else has taken, by the promised time', async () => {
  await backUpByHand();
  await expectDeliveryAsPromised();
});

test('serve delivers after a resume, by the promised time', async () => {
  await site.cli('members', 'suspend', member);
  await backUpByHand();
  await pass(200);
  expect(await readStanding()).toMatchObject({ copy: 'behind', nextDeliveryAt: null });

  await site.cli('members', 'resume', member);
  await expectDeliveryAsPromised();
});

test('serve retries at the promised time', async () => {
  const registry = await openOrInitializeMemberRegistry(ctx);
  const fault = { name: 'MemberUnavailable', message: 'it does not answer', remedy: 'Wait.' };
  await updateMember(registry, member, { what: 'degrade', fault });
  await backUpByHand();
  await expectDeliveryAsPromised();
});

test('looking for due deliveries adds at most a fifth to the requests of an idle serve', async () => {
  const vault = await ctx.openVault();
  const spies = (['get', 'read', 'stat', 'list'] as const).map((method) => jest.spyOn(vault, method));
  const count = async (work: () => Promise<unknown>) => {
    jest.clearAllMocks();
    await work();
    return spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  };
  const watch = createDeliveryWatch({ ...ctx, vault });
  await watch?.hasNewWork();

  const seconds = 600;
  const watching = (await count(async () => watch?.hasNewWork())) * (seconds / getWatchSeconds(ctx));
  const total = await count(() => pass(seconds));
  expect(watching).toBeGreaterThan(0);
  expect(watching).toBeLessThanOrEqual(0.2 * (total - watching));
});
