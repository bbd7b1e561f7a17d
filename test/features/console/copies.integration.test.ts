import { copyFile, glob, rename, rm, symlink } from 'node:fs/promises';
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

test('a disk that returns without a file does not end the fault, and the file put back does', async () => {
  const page = await openSiteConsole(site, serve.clock.now);
  const [file = ''] = await site.listChainFiles(COPY);
  await rename(join(site.cwd, member), join(site.cwd, 'away'));
  await page.act({ kind: 'check', member });
  await rename(join(site.cwd, 'away'), join(site.cwd, member));
  await lose(file);

  for (const action of [{ kind: 'deliver' }, { kind: 'check', member }, { kind: 'deliver' }]) {
    await page.act(action);
    expect(await page.readStanding(member)).toMatchObject({
      copy: 'unconfirmed',
      faults: [{ name: 'MISSING_AT_MEMBER' }],
    });
  }

  await copyFile(join(site.cwd, 'vault', file), join(site.cwd, COPY, file));
  expect((await page.act({ kind: 'check', member }))?.details.join()).not.toContain('missing');
  expect(await page.readStanding(member)).toMatchObject({ phase: 'repaired', faults: [] });
});

test('a suspended member gets its lost files again, but only after the operator has resumed it', async () => {
  const page = await openSiteConsole(site, serve.clock.now);
  await site.cli('members', 'set', member, '--no-chain-files', '--chains', 'consortium');
  expect((await page.read('members')).members[0]?.receives).toBe('the manifests, but no blocks, of consortium');
  await page.act({ kind: 'suspend', member });
  await lose('format.json');
  await page.act({ kind: 'check', member });
  expect((await page.readStanding(member))?.next?.argv).toContain('--again');

  await page.act({ kind: 'deliver-again', member });
  expect(await page.readStanding(member)).toMatchObject({
    phase: 'suspended',
    next: { argv: ['members', 'resume', member] },
  });
  expect(await page.act({ kind: 'resume', member })).toMatchObject({ severity: 'ok' });

  await page.act({ kind: 'suspend', member });
  expect(await site.cli('members', 'add', member, '--again', '--deliver')).toMatchObject({ state: 'active' });
});

test('a link that a member has added to its folder fails no check, and hides no lost file', async () => {
  await symlink('/', join(site.cwd, COPY, 'chain/link'));
  expect(await site.cli('members', 'check', member)).toMatchObject({ code: 'CHECKED' });
  await lose('format.json');
  expect(await site.cli('members', 'check', member)).toMatchObject({ code: 'CHECK_FAILED' });
});

test('a delivery with nothing to send adds no version to the registry', async () => {
  const readVersion = async () => ((await site.cli('members', 'list'))['members'] as { version: number }[])[0]?.version;
  const deliverLater = async () => {
    await serve.pass(60, async () => {});
    await site.cli('deliver');
    return readVersion();
  };
  expect(await deliverLater()).toBe(await deliverLater());
});
