import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { MemberUnavailable } from '#core/members/delivery.ts';
import { getWorstDeliveryStatus } from '#features/members/deliver.ts';
import { openOrInitializeMemberRegistry, requireMember } from '#features/members/registry.ts';
import { openSigner } from '#features/shared/config.ts';
import { runRequestedCheck } from '#vault/members/check.ts';
import { deliverToMembers } from '#vault/members/deliver.ts';
import { readTestTime } from '../../support/clock.ts';
import { CHAIN, type ChainSite, openSiteConsole, startChainSite } from '../../support/console/chain-site.ts';
import { loadTestContext } from '../../support/context.ts';

const member = 'bank-a';

let site: ChainSite;
let page: Awaited<ReturnType<typeof openSiteConsole>>;
let skipped = 0;
const now = () => new Date(readTestTime().getTime() + skipped);

beforeEach(async () => {
  site = await startChainSite(now);
  page = await openSiteConsole(site, now);
  skipped += 60_000;
});
afterEach(async () => site[Symbol.asyncDispose]());

async function backUpByHand(): Promise<void> {
  site.grow();
  await site.cli('backup');
}

/** The registry, with a destination that does not answer. */
async function openUnanswered() {
  const registry = await openOrInitializeMemberRegistry(await loadTestContext({ cwd: site.cwd, clock: { now } }));
  const fail = () => Promise.reject(new MemberUnavailable('it does not answer', 'Check the network.'));
  return { ...registry, openDestination: () => ({ url: 'nowhere', check: fail, put: fail }) };
}

test('a backup from the page, and Resume, deliver at once', async () => {
  await page.act({ kind: 'suspend', member });
  site.grow();
  expect(await page.act({ kind: 'backup', node: CHAIN })).toMatchObject({ severity: 'ok' });
  expect([await site.listChainFiles(member), await site.listChainFiles('bank-b')].map((each) => each.length)).toEqual([
    1, 2,
  ]);

  expect(await page.act({ kind: 'resume', member })).toMatchObject({ message: 'bank-a receives the backups' });
  expect(await site.listChainFiles(member)).toHaveLength(2);
});

test('a delivery with nothing to send finds an emptied folder, and the page fills it again', async () => {
  await rm(join(site.cwd, member, 'ledgerhold'), { recursive: true });
  expect(await page.act({ kind: 'deliver' })).toMatchObject({ severity: 'fail' });
  expect(await page.readStanding(member)).toMatchObject({
    phase: 'stopped',
    copy: 'unconfirmed',
    next: { argv: ['members', 'add', member, '--again'] },
  });

  expect(await page.act({ kind: 'deliver-again', member })).toMatchObject({ severity: 'ok' });
  expect(await site.listChainFiles(member)).toHaveLength(1);
  expect(await page.readStanding(member)).toMatchObject({ phase: 'active', copy: 'complete' });
});

test.each([
  ['active', 'failing', true],
  ['paused', 'check-failed', false],
])(
  'a check without an answer puts the copy of a member that is %s in doubt, until one passes',
  async (before, after, isOn) => {
    await site.cli('members', 'set', member, isOn ? '--target' : '--no-target');
    const registry = await openUnanswered();
    await expect(runRequestedCheck(registry, await requireMember(registry, member))).rejects.toThrow(MemberUnavailable);
    expect(await page.readStanding(member)).toMatchObject({ phase: after, copy: 'unconfirmed', nextDeliveryAt: null });

    expect(await page.act({ kind: 'check', member })).toMatchObject({ severity: 'ok' });
    expect(await page.readStanding(member)).toMatchObject({ phase: before, copy: 'complete', faults: [] });
  },
);

test('a retry with nothing to send does not end a fault unless the destination answers', async () => {
  const registry = await openUnanswered();
  await runRequestedCheck(registry, await requireMember(registry, member)).catch(() => {});
  const ports = { ...registry, signer: await openSigner(registry.ctx), signal: registry.ctx.signal };

  const { results } = await deliverToMembers(ports, [await requireMember(registry, member)], { now: true });
  expect(results).toMatchObject([{ outcome: 'failed' }]);
  expect(await page.readStanding(member)).toMatchObject({ phase: 'failing', copy: 'unconfirmed' });
});

test('a member that gets only manifests does not have everything', async () => {
  await site.cli('members', 'set', member, '--no-chain-files');
  await backUpByHand();
  await page.act({ kind: 'deliver' });
  expect(await page.readStanding(member)).toMatchObject({ copy: 'manifests-only' });
});

test('Resume ends a pause only if the operator has confirmed that', async () => {
  await site.cli('members', 'set', member, '--no-target');
  await page.act({ kind: 'suspend', member });
  expect((await page.act({ kind: 'resume', member }))?.message).toMatch(/deliveries are off/);
  await page.act({ kind: 'resume', member, endsPause: true });
  expect(await page.readStanding(member)).toMatchObject({ phase: 'active' });
});

test('"Deliver now" succeeds while a member is suspended on purpose, and names it', async () => {
  await page.act({ kind: 'suspend', member, reason: 'audit' });
  await backUpByHand();
  expect(await page.act({ kind: 'deliver' })).toMatchObject({
    severity: 'ok',
    details: [expect.stringMatching(/^Delivered [1-9]/), expect.stringMatching(/^bank-a is suspended/)],
  });
});

test('a delivery that a suspension interrupts counts the files that it has sent', () => {
  const totals = { objects: 3, files: 1, bytes: 9, unproven: 0 };
  const judge = (objects: number) =>
    getWorstDeliveryStatus({ results: [{ member, outcome: 'off', objects, totals }], unreadable: [], damages: [] });
  expect([judge(3), judge(0)]).toEqual(['DELIVERED', 'NOBODY_TO_DELIVER_TO']);
});

test('a member is removed, offered for adding, and added again', async () => {
  expect((await page.read('members')).candidates).toEqual([]);
  expect((await page.act({ kind: 'remove-member', member }))?.message).toMatch(/has left/);
  expect((await page.read('members')).candidates).toEqual([
    { member, hasLeft: true, receives: 'all files of every chain', inviteCommand: null },
  ]);
  expect(await page.act({ kind: 'deliver-again', member })).toMatchObject({ severity: 'fail' });

  await rename(join(site.cwd, member), join(site.cwd, 'away'));
  expect(await page.act({ kind: 'add-member', member })).toMatchObject({ severity: 'fail' });
  await mkdir(join(site.cwd, member));
  expect(await page.act({ kind: 'add-member', member })).toMatchObject({ severity: 'ok' });
  expect(await site.listChainFiles(member)).toHaveLength(1);
  expect((await page.act({ kind: 'add-member', member }))?.message).toBe('bank-a is a member already');
  expect((await page.act({ kind: 'add-member', member: 'bank-c' }))?.message).toMatch(/does not list/);
});

test('refusals name the page’s fields, and show no pattern', async () => {
  const refuse = (action: object) => () => page.service.startAction(action);
  expect(refuse({ kind: 'add-member', member: '-a' })).toThrow(/^the member’s name is not valid: use lower-case/);
  expect(refuse({ kind: 'add-member', member, bucket: 'A_B' })).toThrow(/^the bucket’s name is not valid: a name of/);
  expect(refuse({ kind: 'suspend', member, reason: 'a\nb' })).toThrow(/^the reason is not valid/);
  await expect(page.read('report', { from: '2026-02-02', to: '2026-02-01' })).rejects.toMatchObject({
    remedy: expect.stringMatching(/“From”/),
  });
});

test('a runbook’s commands name the console’s config', async () => {
  for (const name of ['set-damaged', 'rpo-exceeded', 'member-suspended']) {
    const { markdown } = await page.read('runbook', { name });
    const commands = markdown.match(/(?<=^ *|`)ledgerhold (?!serve`|member |.*…)[^`\n]*/gm) ?? [];
    expect(commands).not.toEqual([]);
    expect(commands.filter((command) => !/--(config|stack|vault) /.test(command))).toEqual([]);
  }
});
