import { existsSync } from 'node:fs';
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import type { ViewData, ViewName } from '#features/console/contract.ts';
import { readTestTime } from '../../support/clock.ts';
import { CHAIN, type ChainSite, MEMBERS, openSiteConsole, startChainSite } from '../../support/console/chain-site.ts';
import { MemberFiles } from '../../support/console/member-files.ts';
import { loadTestContext } from '../../support/context.ts';
import { VirtualServe } from '../../support/load/virtual-serve.ts';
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

/** The steps that leave the vault whole, so that a member can always get its files again. */
const MEMBER_STEPS = [
  'back up on the page',
  'back up by hand',
  'suspend',
  'resume',
  'pause by hand',
  'deliver again',
  'unmount or mount a disk',
  'empty a folder',
];
const FILE_FAULTS = ['delete', 'cut', 'restore'] as const;
const LOOKS = ['check', 'deliver on the page', 'deliver by hand'];
/** More could exceed a member’s ten registrations a day. */
const ROUNDS = 8;

test.each(listSeeds(1).flatMap((seed) => [[seed, 'without'] as const, [seed, 'with'] as const]))(
  'no copy is called complete once a lost file was seen, and the next steps repair it (seed %d, %s serve)',
  async (seed, mode) => {
    await using serve = new VirtualServe(readTestTime().getTime() + 600_000);
    await using site = await startChainSite(serve.clock.now);
    const page = await openSiteConsole(site, serve.clock.now, { offline: true });
    if (mode === 'with')
      await serve.start(await loadTestContext({ cwd: site.cwd, clock: serve.clock, signal: serve.signal }));

    const member = 'bank-a';
    const files = new MemberFiles(site.cwd, member);
    const world = { site, page, member };
    const log: string[] = [];
    const readStanding = async () => {
      page.service.refresh();
      return (await page.readStanding(member)) ?? Promise.reject(new Error(`${member} is not listed`));
    };

    /** The files that were wrong when Ledgerhold had to look, and have been wrong ever since. */
    let seenWrong: string[] = [];
    async function run(name: string, step: () => Promise<unknown>): Promise<void> {
      log.push(name);
      const before = await readStanding();
      await step();

      const wrong = await files.listWrong();
      const hasLooked = name === 'check' || (LOOKS.includes(name) && before.phase === 'active');
      if (files.isMounted()) seenWrong = hasLooked ? wrong : seenWrong.filter((key) => wrong.includes(key));

      const { copy, seenCompleteAt, faults, phase } = await readStanding();
      const isNewlySeen = typeof seenCompleteAt === 'string' && seenCompleteAt !== before.seenCompleteAt;
      const blamed =
        name === 'check' && files.isMounted() ? faults.flatMap(({ message }) => files.findKey(message) ?? []) : [];
      const endsSuspension = before.phase === 'suspended' && phase !== 'suspended' && !name.includes('resume');
      expect({
        log,
        hidden: copy === 'complete' ? seenWrong : [],
        overlooked: isNewlySeen ? wrong : [],
        wronglyBlamed: blamed.filter((key) => !wrong.includes(key)),
        endsSuspension,
      }).toEqual({ log, hidden: [], overlooked: [], wronglyBlamed: [], endsSuspension: false });
    }
    const wait = () => run('wait', () => serve.pass(90, async () => {}));
    const take = (name: string) => run(name, async () => STEPS[name]?.(world));

    /** Does what the page prints, and nothing else. */
    async function followNextSteps(): Promise<void> {
      for (let attempt = 0; attempt < 8; attempt += 1) {
        await wait();
        await take('check');
        const { next, faults } = await readStanding();
        if (next === null) break;

        await run(`${next.argv?.join(' ')}`, async () => {
          if (faults.some(({ name }) => name === 'NO_SUCH_FOLDER')) await toggleDisk(site, member);
          if (next.text.includes('moved away')) for (const { message } of faults) await files.moveAway(message);
          await site.cli(...(next.argv ?? []));
        });
      }
      const seenCompleteAt = serve.clock.now().toISOString();
      expect([log, await files.listWrong()]).toEqual([log, []]);
      expect([log, await readStanding()]).toMatchObject([log, { phase: 'active', copy: 'complete', seenCompleteAt }]);
    }

    const round = fc.record({
      step: fc.constantFrom(...MEMBER_STEPS),
      fault: fc.constantFrom(...FILE_FAULTS),
      file: fc.nat(),
      look: fc.constantFrom(...LOOKS),
    });
    const rounds = await fc.sample(round, { seed, numRuns: ROUNDS });
    for (const [n, { step, fault, file, look }] of rounds.entries()) {
      await run(`${fault} a file`, () => files[fault](file));
      await take(look);
      await take(step);
      await wait();
      if (n % 4 === 3) await followNextSteps();
    }
  },
);
