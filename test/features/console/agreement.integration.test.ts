import { existsSync } from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { ViewData, ViewName } from '#features/console/contract.ts';
import { readTestTime } from '../../support/clock.ts';
import { CHAIN, type ChainSite, MEMBERS, openSiteConsole, startChainSite } from '../../support/console/chain-site.ts';
import { listSeeds } from '../../support/seeds.ts';

type Console = Awaited<ReturnType<typeof openSiteConsole>>;
type Step = (world: { site: ChainSite; page: Console; member: string }) => Promise<unknown>;

const node = CHAIN;

async function toggleDisk({ cwd }: ChainSite, member: string): Promise<void> {
  const mounted = join(cwd, member);
  const away = `${mounted}-away`;
  await (existsSync(mounted) ? rename(mounted, away) : rename(away, mounted));
}

const STEPS: Readonly<Record<string, Step>> = {
  'back up on the page': ({ site, page }) => (site.grow(), page.act({ kind: 'backup', node })),
  'back up by hand': ({ site }) => (site.grow(), site.cli('backup')),
  'deliver on the page': ({ page }) => page.act({ kind: 'deliver' }),
  'deliver by hand': ({ site }) => site.cli('deliver'),
  check: ({ page, member }) => page.act({ kind: 'check', member }),
  suspend: ({ page, member }) => page.act({ kind: 'suspend', member }),
  'suspend by hand': ({ site, member }) => site.cli('members', 'suspend', member),
  resume: ({ page, member }) => page.act({ kind: 'resume', member }),
  'end a pause': ({ page, member }) => page.act({ kind: 'resume', member, endsPause: true }),
  'pause by hand': ({ site, member }) => site.cli('members', 'set', member, '--no-target'),
  remove: ({ page, member }) => page.act({ kind: 'remove-member', member }),
  add: ({ page, member }) => page.act({ kind: 'add-member', member }),
  'deliver again': ({ page, member }) => page.act({ kind: 'deliver-again', member }),
  'change the frequency': ({ page }) => page.act({ kind: 'schedule', node, timesADay: 2 }),
  'turn backups off by hand': ({ site }) => site.cli('nodes', 'set', node, '--disable'),
  'turn backups on': ({ page }) => page.act({ kind: 'schedule', node, enabled: true }),
  'unmount or mount a disk': ({ site, member }) => toggleDisk(site, member),
  'empty a folder': ({ site, member }) => rm(join(site.cwd, member, 'ledgerhold'), { recursive: true, force: true }),
  'damage or repair a file, and verify by hand': async ({ site }) => {
    const [oldest] = await site.listChainFiles('vault');
    await site.flipFile(`vault/${oldest}`);
    await site.cli('verify', '--all');
  },
};

/** Like an open page, which reads a costly view again only when the version has changed. */
function keepOpen({ service, read }: Console) {
  const shown = new Map<string, { readonly version: string; readonly data: unknown }>();
  return async <Name extends ViewName>(name: Name, query: object = {}) => {
    const { version } = await service.readState();
    if (shown.get(name)?.version !== version) shown.set(name, { version, data: await read(name, query) });
    return shown.get(name)?.data as ViewData<Name>;
  };
}

const listResults = ({ controls }: ViewData<'report'>['report']) => controls.map(({ id, result }) => [id, result]);

test.each(listSeeds(1))(
  'after random actions and faults, every view agrees with the commands (seed %d)',
  async (seed) => {
    let time = readTestTime().getTime();
    const now = () => new Date(time);
    await using site = await startChainSite(now);
    const page = await openSiteConsole(site, now, { offline: true });
    const readKept = keepOpen(page);

    const names = Object.keys(STEPS);
    const [order = []] = await fc.sample(fc.shuffledSubarray(names, { minLength: names.length }), { seed, numRuns: 1 });
    const members = await fc.sample(fc.constantFrom(...MEMBERS), { seed, numRuns: order.length });

    for (const [n, name] of order.entries()) {
      await STEPS[name]?.({ site, page, member: members[n] ?? '' });
      time += 30_000;
      const step = `${n + 1}: ${name}`;

      const listed = (await site.cli('members', 'list'))['members'] as ViewData<'members'>['members'];
      const toState = ({ member, state, totals, standing: { faults, ...rest } }: (typeof listed)[number]) => ({
        member,
        state,
        totals,
        ...rest,
        faults: faults.map((fault) => fault.name),
      });
      expect([step, (await page.read('members')).members.map(toState)]).toEqual([step, listed.map(toState)]);

      const chain = await page.read('chain', { node });
      const { enabled, timesADay } = chain.schedule ?? {};
      expect([step, await site.cli('nodes', 'list')]).toMatchObject([step, { nodes: [{ enabled, timesADay }] }]);
      expect([step, chain.files.length]).toEqual([step, (await site.listChainFiles('vault')).length]);

      const { recovery } = (await page.read('overview')).assessment;
      const points = recovery.map(({ restorable }) => ({ restorable }));
      expect([step, await site.cli('status')]).toMatchObject([step, { assessment: { recovery: points } }]);

      const written = await site.cli('report', '--no-sign', '--out', `report-${n}`);
      const { report } = await readKept('report');
      expect([step, listResults(report)]).toEqual([step, listResults(written['report'] as typeof report)]);

      const planned = await site.cli('restore', 'plan', '--node', node, '--out', `plan-${n}.json`);
      const { summary, problem } = await readKept('steps', { node });
      const expected =
        (planned['error'] as Error | undefined)?.message ?? `restores ${(planned['plan'] as { set: string }).set},`;
      expect([step, problem ?? summary[0]]).toEqual([step, expect.stringContaining(expected)]);
    }
    expect(await readdir(site.cwd)).toContain(`report-${names.length - 1}`);
  },
);
