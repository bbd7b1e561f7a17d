import { mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, test } from '@jest/globals';
import type { Page } from 'playwright-core';
import { MemberId } from '#core/members/members.ts';
import { NodeName, Sha256, toInstant } from '#core/names.ts';
import { getRestoreKey } from '#vault/layout/layout.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { updateMember } from '#vault/members/members.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { findAccessibilityViolations, openConsolePage, waitUntilLoaded } from '../support/console/browser.ts';
import { describeWithChromium } from '../support/console/describe.ts';
import { writeGrowingBackups } from '../support/console/growing-node.ts';
import { addOpenRecovery } from '../support/console/open-recovery.ts';
import { startConsoleProgram } from '../support/console/program.ts';
import { buildToyVault, type ToyVault, writeToyFolder } from '../support/console/toy-vault.ts';
import { NETWORK, writeToyBackups } from '../support/growth/long-histories.ts';
import { onlyInLongRun } from '../support/seeds.ts';
import { buildToyRun, createToySteps } from '../support/sets/toy-sets.ts';

const HTML = '<img src=x onerror=alert(1)><h1>"text"</h1>';
const LONG_HTML = `${HTML}${'W'.repeat(5000)}`;

/** Adds a backup, a failed restore test and a suspension with HTML in their texts, and a run that has not ended. */
async function addAwkwardRecords({ vault, keys }: ToyVault, now: Date): Promise<void> {
  await writeToyBackups({ vault, keys, node: 'validator-1' }, [now], { getSource: () => LONG_HTML });
  for (const outcome of ['passed', 'failed'] as const) {
    await recordDrill(vault, keys.signer, {
      format: 'ledgerhold/drill/1',
      network: NETWORK,
      node: NodeName.parse('validator-1'),
      set: 'validator-1/1',
      manifest: Sha256.parse('0'.repeat(64)),
      startedAt: toInstant(now),
      endedAt: toInstant(now),
      outcome,
      steps: [{ name: HTML, milliseconds: 900, outcome, text: LONG_HTML }],
      rtoMilliseconds: 900,
    });
  }
  const dump = [...vault.objects.keys()].find((key) => key.endsWith('/participant.bin')) ?? '';
  const trust = await resolveTrustedKeys(vault, [keys.publicKey]);
  const writer = { vault, trust, network: NETWORK, signer: keys.signer, by: 'verify', clock: { now: () => now } };
  await recordResults(writer, 'validator-1', [{ kind: 'damaged', seq: 1, file: dump, text: `${dump} has changed` }]);
  const fault = { name: HTML, message: LONG_HTML, remedy: `\`${HTML}\`` };
  const registry = { vault, clock: { now: () => now }, network: NETWORK, by: HTML };
  await updateMember(registry, MemberId.parse('bank-2'), { what: 'suspend', fault });
  const run = buildToyRun('unfinished', { node: NodeName.parse('validator-1') });
  const steps = createToySteps({ vault, keys, now: () => now }, run);
  await steps.claim();
  await steps.capture();
}

/** The colours in which the page shows that something is in order. */
const countGreenMarks = (page: Page): Promise<number> =>
  page.evaluate(`[...document.querySelectorAll('main .icon')].filter((icon) => {
    const [red, green, blue] = getComputedStyle(icon).color.match(/\\d+/g).map(Number);
    return green > red + 30 && green > blue + 30;
  }).length`);

describeWithChromium('the console’s page', (getBrowser) => {
  let toy: ToyVault;
  beforeAll(async () => {
    toy = await buildToyVault({ backups: 3, chainBackups: 3, members: 2, now: new Date(Date.now() - 60_000) });
  });

  test('the web console escapes HTML, and passes accessibility checks in every view, theme and width', async () => {
    const awkward = { ...toy, vault: toy.vault.copy() };
    await addAwkwardRecords(awkward, new Date());
    await using folder = await writeToyFolder(awkward);
    await using program = await startConsoleProgram([...folder.args, '--allow-actions'], folder);
    await using view = await openConsolePage(getBrowser(), program);
    const { page } = view;
    const texts = {
      overview: HTML,
      backups: 'Backup in progress',
      'backups/validator-1/4': HTML,
      chain: 'Blocks 0 to 2',
      members: HTML,
      recovery: HTML,
      report: 'For an auditor',
      'runbook/rpo-exceeded': 'Do not',
    };
    for (const [path, text] of Object.entries(texts)) {
      await page.goto(`${program.url}/#/${path}`);
      await page.getByText(text).first().waitFor();
      await waitUntilLoaded(page);
      expect([path, await page.locator('main img').count(), await page.locator('h1').count()]).toEqual([path, 0, 1]);
      for (const [width, colorScheme] of [[360, 'dark'], ...onlyInLongRun([1920, 'light'])] as const) {
        await page.setViewportSize({ width, height: 800 });
        await page.emulateMedia({ colorScheme });
        expect([path, width, await findAccessibilityViolations(page)]).toEqual([path, width, []]);
      }
    }
    await view.open('Report');
    const { text } = await view.download('Download');
    expect(text).toMatch(/^<!doctype html>/i);
    expect(text).not.toContain('<img');
    expect(view.faults).toEqual([]);
  });

  test('on a phone, the web console warns of a missing scheduler, and shows a backup outgrow its interval', async () => {
    const fleet = { ...toy, vault: toy.vault.copy() };
    const now = new Date();
    await writeGrowingBackups({ ...fleet, node: 'growing' }, now, [20, 40, 60, 90, 110, 150, 190, 230, 300]);
    for (let n = 1; n <= 8; n += 1) await writeGrowingBackups({ ...fleet, node: `small-${n}` }, now, [1]);
    await using folder = await writeToyFolder(fleet);
    await using program = await startConsoleProgram(folder.args, folder);
    await using view = await openConsolePage(getBrowser(), program, { viewport: { width: 390, height: 800 } });
    const { page, panel } = view;

    await panel('Nodes').waitFor();
    expect(await page.locator('.summary.warn').allInnerTexts()).toEqual([
      expect.stringMatching(/can be restored, with \d+ warnings?/),
    ]);
    expect(await page.locator('.problems').innerText()).toMatch(/No scheduler seems to be running/);
    expect(view.answers.join()).not.toContain('"points"');

    await panel('Nodes').getByRole('link', { name: 'small-1' }).click();
    await page.getByRole('combobox', { name: 'Node' }).selectOption('growing');
    await panel('Trend').getByText('Backup 9 took 5 h: 125 % of the interval of 4 h').waitFor();
    expect([await page.locator('.plot i.warn').count(), await page.locator('.plot i.fail').count()]).toEqual([3, 1]);
    expect((await panel('Backups of growing').boundingBox())?.height).toBeLessThan(1000);

    await panel('Trend').getByText('Values of 9 backups').click();
    await panel('Trend').getByText('growing/9').waitFor();
    expect(await findAccessibilityViolations(page)).toEqual([]);
    expect(view.faults).toEqual([]);
  });

  test('the web console shows an open recovery beside a damaged record, and no tab without content', async () => {
    const recovering = { ...toy, vault: toy.vault.copy() };
    for (const key of toy.vault.objects.keys()) if (/settlement|bank-/.test(key)) await recovering.vault.remove(key);
    await addOpenRecovery(recovering, 'stopped', new Date());
    await recovering.vault.putOnce(getRestoreKey('validator-1', 3), Buffer.from('{"act":'));
    await using folder = await writeToyFolder(recovering);
    await using program = await startConsoleProgram(folder.args, folder);
    await using view = await openConsolePage(getBrowser(), program);
    const { page } = view;
    await view.open('Recovery');
    expect(await page.locator('[aria-current=step]').textContent()).toMatch(/Add keys.*Waiting/);
    expect(await page.locator('main').textContent()).toMatch(
      /cannot be read.*or finished.*restore run --node validator-1 --done keys.*Confirmed, not observed/s,
    );
    const tabs = page.getByRole('navigation', { name: 'Views' }).getByRole('link');
    expect(await tabs.allTextContents()).toEqual(['Overview', 'Backups', 'Recovery', 'Report']);
    expect(view.faults).toEqual([]);
  });

  test('the web console never shows a damaged, unreachable, empty or newer-format vault as healthy', async () => {
    const read = { ...toy, vault: toy.vault.copy() };
    const trust = await resolveTrustedKeys(read.vault, [toy.keys.publicKey]);
    const writer = { vault: read.vault, trust, network: NETWORK, signer: toy.keys.signer, by: 'verify' };
    await recordResults({ ...writer, clock: { now: () => new Date() } }, 'validator-1', [
      { kind: 'read', seq: 3, files: [] },
    ]);
    await using folder = await writeToyFolder(read);
    await using program = await startConsoleProgram(folder.args, folder);
    await using view = await openConsolePage(getBrowser(), program);
    const { page } = view;
    const vault = join(folder.cwd, 'vault');
    const expectShown = async (title: string) => {
      await page.getByRole('button', { name: 'Read again' }).click();
      await page.getByText(title, { exact: true }).waitFor();
      expect([title, await countGreenMarks(page)]).toEqual([title, 0]);
    };
    await page.getByText('2 of 2 nodes restorable').waitFor();
    // Only the backup that was read: no answer is green without a restore test.
    expect(await countGreenMarks(page)).toBe(1);

    await writeFile(join(vault, 'format-2.json'), '{}');
    await expectShown('The vault was written by a newer version');
    await rm(join(vault, 'format-2.json'));
    await writeFile(join(vault, 'format.json'), '{');
    await expectShown('The vault is damaged');
    await rename(vault, `${vault}-moved`);
    await symlink(vault, vault);
    await expectShown('The vault is unreachable');
    expect(await findAccessibilityViolations(page)).toEqual([]);
    expect(view.faults).toEqual([]);

    await mkdir(join(folder.cwd, 'empty'));
    await using ofEmpty = await startConsoleProgram(folder.args.with(1, 'empty'), folder);
    await page.goto(await ofEmpty.takeLink());
    await expectShown('The vault is empty');
    await view.open('Backups');
    await page.getByText('No backups of databases or keys').waitFor();
  });

  test('the web console’s page turns grey when its server stops, and refuses a used sign-in link', async () => {
    await using folder = await writeToyFolder(toy);
    await using program = await startConsoleProgram(folder.args, folder);
    const link = await program.takeLink();
    await using view = await openConsolePage(getBrowser(), { ...program, takeLink: async () => link });
    const { page } = view;
    await page.reload();
    await page.getByText('2 of 2 nodes restorable').waitFor();
    expect(page.url()).toBe(`${program.url}/`);

    await using stranger = await getBrowser().newPage();
    await stranger.goto(link);
    await stranger.getByText('This link was used').waitFor();
    expect(await findAccessibilityViolations(stranger)).toEqual([]);
    await stranger.goto(await program.takeLink());
    await stranger.getByText('2 of 2 nodes restorable').waitFor();

    await program.stop();
    await page.getByRole('button', { name: 'Read again' }).click();
    await page.getByText('The console does not answer').waitFor();
    await page.getByText(/^Stale: /).waitFor();
    expect(await countGreenMarks(page)).toBe(0);
  });
});
