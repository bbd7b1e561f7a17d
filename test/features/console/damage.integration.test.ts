import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { ViewData } from '#features/console/contract.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { CHAIN, type DamageSite, NODE, type SiteConsole, startDamageSite } from '../../support/console/damage-site.ts';
import { createSeededRandom, type SeededRandom } from '../../support/seeded-random.ts';
import { IS_LONG_RUN, listSeeds } from '../../support/seeds.ts';

type Assessment = ViewData<'overview'>['assessment'];

/** A file of the first vault, and its original bytes. */
interface BackupFile {
  readonly node: string;
  /** For a chain, the newest backup, which needs every file. */
  readonly seq: number;
  readonly key: string;
  readonly bytes: Buffer;
}

const NEWEST: Readonly<Record<string, number>> = { [CHAIN]: 2, [NODE]: 3 };

const FAULTS = {
  delete: () => undefined,
  cut: (bytes: Buffer) => bytes.subarray(0, bytes.length >> 1),
  // Only a verification sees this one.
  change: (bytes: Buffer) => Buffer.from(bytes.map((byte) => byte ^ 1)),
};

/** Who looks at the damage. With `serve alone`, the second vault has lost the file too. */
const OBSERVERS = ['checks', 'console', 'console with --vault', 'command', 'serve', 'serve alone'] as const;
type Observer = (typeof OBSERVERS)[number];

async function listFiles(site: DamageSite): Promise<BackupFile[]> {
  const toFile = (node: string, seq: number, key: string) => ({
    node,
    seq,
    key,
    bytes: readFileSync(join(site.cwd, 'vault', key)),
  });
  const files = (await site.listKeys()).filter((key) => key.endsWith('.rlp.zst')).map((key) => toFile(CHAIN, 2, key));
  for (const seq of [2, 3]) {
    const [component] = (await readManifest(site.vault, NODE, seq))?.value.components ?? [];
    const cited = component === undefined ? [] : [component.end, ...component.artifacts];
    files.push(...cited.map(({ key }) => toFile(NODE, seq, key)));
  }
  return files;
}

function isIntact({ cwd }: DamageSite, { key, bytes }: BackupFile): boolean {
  const path = join(cwd, 'vault', key);
  return existsSync(path) && readFileSync(path).equals(bytes);
}

/** Like an open page, which reads the plan again only when the version has changed. */
function keepOpen({ service, read }: SiteConsole) {
  const plans = new Map<string, { readonly version: string; readonly text: string }>();
  return async (node: string) => {
    const { version } = await service.readState();
    if (plans.get(node)?.version !== version) {
      const { summary } = await read('steps', { node });
      plans.set(node, { version, text: summary.join(' ') });
    }
    return plans.get(node)?.text;
  };
}

type Page = SiteConsole & { readonly readPlan: ReturnType<typeof keepOpen> };

/** What the page says in favour of the file's backup. */
async function listClaims(page: Page, { node, seq }: BackupFile): Promise<string[]> {
  const id = `${node}/${seq}`;
  const { assessment } = await page.read('overview');
  const { read } = await (node === CHAIN ? page.read('chain', { node }) : page.read('backup', { node, seq }));
  return [
    ...(isOffered(assessment, id) ? ['can be restored'] : []),
    ...(read?.state === 'good' ? ['verified'] : []),
    ...((await page.readPlan(node))?.includes(`restores ${id},`) ? ['planned'] : []),
  ];
}

const isOffered = ({ recovery }: Assessment, id: string): boolean =>
  recovery.some(({ restorable, backup }) => restorable === 'yes' && backup === id);

const verifyOnPage = (page: Page, { node, seq }: BackupFile) =>
  page.act({ kind: 'verify', ...(node === NODE && { backup: `${node}/${seq}` }) });

/** Does what the Overview says about damage, until it says nothing more. */
async function followAdvice(site: DamageSite, page: Page, file: BackupFile): Promise<void> {
  for (let round = 0; round < 3; round += 1) {
    site.wait(30);
    const { findings } = (await page.read('overview')).assessment;
    const damage = findings.filter(({ alarm }) => alarm === 'SET_DAMAGED');
    if (damage.length === 0) return;

    const actions = damage[0]?.actions ?? [];
    if (damage.some(({ remedy = '' }) => /put (the file )?back/i.test(remedy)))
      for (const vault of ['vault', 'second']) await site.replace(`${vault}/${file.key}`, file.bytes);
    const command = actions[0]?.text.replace('FILE', 'ledgerhold.yaml');
    await (command === undefined ? verifyOnPage(page, file) : site.cli(...command.split(' ').slice(1)));
  }
}

function chooseFault(random: SeededRandom, files: readonly BackupFile[], observer: Observer, isChain: boolean) {
  // The checks compare only the sizes of the newest backup's files.
  const isVerified = observer !== 'checks' && (!observer.startsWith('serve') || random.chance(0.5));
  const visible = files.filter(({ node, seq }) => (node === CHAIN) === isChain && (isVerified || seq === NEWEST[node]));
  // The console reads only a chain's newest files.
  const isRead = isVerified && !(isChain && observer.startsWith('console'));
  const fault = random.one<keyof typeof FAULTS>(isRead ? ['delete', 'cut', 'change'] : ['delete', 'cut']);
  return { file: random.one(visible), fault, isVerified };
}

test.each(listSeeds(1))(
  'no view offers a backup whose damage was seen, and the advice ends the damage (seed %d)',
  async (seed) => {
    const random = createSeededRandom(seed);
    await using site = await startDamageSite();
    const files = await listFiles(site);
    const checkAsServe = await site.startMonitor();
    const openPage = async (isNamed: boolean): Promise<Page> => {
      const page = await site.openConsole({ isNamed });
      return { ...page, readPlan: keepOpen(page) };
    };
    const own = await openPage(false);
    const named = await openPage(true);

    const episodes = OBSERVERS.flatMap((observer) => [true, false].map((isChain) => ({ observer, isChain })));
    const shuffled = episodes.map((each) => ({ ...each, rank: random.next() })).toSorted((a, b) => a.rank - b.rank);
    for (const { observer, isChain } of IS_LONG_RUN ? shuffled : shuffled.slice(0, 4)) {
      const { file, fault, isVerified } = chooseFault(random, files, observer, isChain);
      const step = `${observer}: ${fault} ${file.key}`;
      // A reader without the config must also get advice that ends recorded damage.
      const page = observer === 'console with --vault' || observer === 'command' ? named : own;
      const isNewest = file.seq === NEWEST[file.node];
      const healthy = isNewest ? ['can be restored', 'verified', 'planned'] : ['verified'];
      expect([step, await listClaims(page, file)]).toEqual([step, healthy]);

      site.wait(30);
      for (const vault of observer === 'serve alone' ? ['vault', 'second'] : ['vault'])
        await site.replace(`${vault}/${file.key}`, FAULTS[fault](file.bytes));

      if (observer.startsWith('console')) {
        const outcome = await verifyOnPage(page, file);
        expect([step, outcome?.severity]).toEqual([step, 'fail']);
        expect(outcome?.details.join()).not.toContain('ledgerhold verify --vault');
      } else if (isVerified) await site.cli('verify', '--all');

      if (observer.startsWith('serve')) {
        const isPaged = (await checkAsServe()).includes(`SET_DAMAGED ${file.node}`);
        const isLost = observer === 'serve alone';
        expect([step, isPaged, isIntact(site, file)]).toEqual([step, isLost, !isLost]);
      }

      site.wait(30);
      if (!isIntact(site, file)) {
        expect([step, await listClaims(page, file)]).toEqual([step, []]);
        const { assessment } = await site.cli('status');
        if (observer !== 'console with --vault')
          expect([step, isOffered(assessment as Assessment, `${file.node}/${file.seq}`)]).toEqual([step, false]);
      }

      await followAdvice(site, page, file);
      site.wait(30);
      expect([step, isIntact(site, file), await listClaims(page, file)]).toEqual([step, true, healthy]);
      if (observer === 'serve alone') expect([step, await checkAsServe()]).toEqual([step, []]);
    }
  },
);

test('“Read again” asks the nodes again, and a poll does not', async () => {
  await using site = await startDamageSite();
  const { service, read } = await site.openConsole({ offline: false });
  const countRequests = async () => {
    const before = site.node.requests.length;
    await read('overview');
    return site.node.requests.length - before;
  };
  await countRequests();

  site.wait(16);
  expect(await countRequests()).toBe(0);
  service.refresh();
  expect(await countRequests()).toBeGreaterThan(0);
});
