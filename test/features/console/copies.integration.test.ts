import { glob, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { readMember } from '#vault/members/members.ts';
import { readTestTime } from '../../support/clock.ts';
import { type ChainSite, openSiteConsole, startChainSite } from '../../support/console/chain-site.ts';
import { loadTestContext } from '../../support/context.ts';
import { VirtualServe } from '../../support/load/virtual-serve.ts';

const member = 'bank-a';
const COPY = `${member}/ledgerhold/acme/${member}`;

let serve: VirtualServe;
let site: ChainSite;

beforeEach(async () => {
  serve = new VirtualServe(readTestTime().getTime() + 600_000);
  site = await startChainSite(serve.clock.now);
});
afterEach(async () => {
  await serve[Symbol.asyncDispose]();
  await site[Symbol.asyncDispose]();
});

const lose = (path: string) => rm(join(site.cwd, COPY, path), { recursive: true });

test.each([
  ['format.json', 'nothing'],
  ['chain', 'a new backup'],
])('a delivery finds that a copy has lost %s but not its test file, with %s to send', async (path, due) => {
  const page = await openSiteConsole(site, serve.clock.now);
  await lose(path);
  if (due === 'a new backup') {
    site.grow();
    await site.cli('backup');
  }
  const lost = {
    phase: 'stopped',
    copy: 'unconfirmed',
    faults: [{ name: 'MISSING_AT_MEMBER' }],
    next: { argv: ['members', 'add', member, '--again'] },
  };

  expect(await page.act({ kind: 'deliver' })).toMatchObject({ severity: 'fail' });
  expect(await page.readStanding(member)).toMatchObject(lost);
  for (const kind of ['check', 'resume']) {
    expect(await page.act({ kind, member })).toMatchObject({ severity: 'fail' });
    expect(await page.readStanding(member)).toMatchObject(lost);
  }

  expect(await page.act({ kind: 'deliver-again', member })).toMatchObject({ severity: 'ok' });
  expect(await site.cli('verify', '--vault', COPY, '--public-key', 'public-key.pem')).toEqual(
    expect.objectContaining({ code: 'PROVEN' }),
  );
});

test('a check finds any lost file of a paused member, which gets no delivery', async () => {
  const page = await openSiteConsole(site, serve.clock.now);
  await site.cli('members', 'set', member, '--no-target');
  expect(await page.act({ kind: 'check', member })).toMatchObject({ severity: 'ok' });

  const [file = ''] = await Array.fromAsync(glob('chain/**/*.rlp*', { cwd: join(site.cwd, COPY) }));
  await lose(file);

  for (const kind of ['check', 'resume']) {
    expect(await page.act({ kind, member })).toMatchObject({ severity: 'fail' });
    expect(await page.readStanding(member)).toMatchObject({
      copy: 'unconfirmed',
      faults: [{ name: 'MISSING_AT_MEMBER', message: expect.stringContaining(file) }],
    });
  }
  expect(await page.act({ kind: 'deliver-again', member })).toMatchObject({ severity: 'ok' });
  expect(await page.act({ kind: 'check', member })).toMatchObject({ severity: 'ok' });
});

test('an idle serve does not check a member that has lost a file again and again', async () => {
  const ctx = await loadTestContext({ cwd: site.cwd, clock: serve.clock, signal: serve.signal });
  const vault = await ctx.openVault();
  await serve.start(ctx);
  await serve.pass(200, async () => {});

  await lose('format.json');
  await site.cli('members', 'check', member);
  await serve.pass(200, async () => {});
  const before = await readMember(vault, member);
  await serve.pass(300, async () => {});
  expect((await readMember(vault, member))?.value.n).toBe(before?.value.n);
});

test('"Deliver now" does not count a member without the blocks as having all backups', async () => {
  const page = await openSiteConsole(site, serve.clock.now);
  await site.cli('members', 'set', member, '--no-chain-files');
  site.grow();
  await site.cli('backup');

  expect(await page.act({ kind: 'deliver' })).toMatchObject({
    severity: 'ok',
    message: '1 of 2 members have received all backups',
    details: [expect.anything(), expect.stringMatching(/^bank-a .*manifests only/)],
  });
});
