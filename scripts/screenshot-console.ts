import { execFileSync } from 'node:child_process';
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PROGRAM } from '../test/support/cli/fixture.ts';
import { launchChromium, openBlankPage } from '../test/support/console/browser.ts';
import { startConsoleProgram } from '../test/support/console/program.ts';

// Makes the README's picture from the demo, or from the one that has run in the given folder.
// Needs `npm run build`, PostgreSQL, geth and Chromium.
const FILE = join(import.meta.dirname, '../docs/images/console.png');

const [given] = process.argv.slice(2);
const cwd = given ?? (await mkdtemp(join(tmpdir(), 'ledgerhold-picture-')));
try {
  if (given === undefined) {
    // As root, PostgreSQL runs as another user.
    await chmod(cwd, 0o755);
    execFileSync(process.execPath, [PROGRAM, 'demo'], { cwd, stdio: 'inherit' });
  }
  await using program = await startConsoleProgram(['--offline', '--allow-actions'], {
    cwd: join(cwd, '.ledgerhold/demo'),
  });
  await using browser = await launchChromium();
  const viewport = { width: 1480, height: 740 };
  const { page, panel } = await openBlankPage(browser, [program.url], { viewport, deviceScaleFactor: 1.5 });
  await page.goto(await program.takeLink());
  await panel('Nodes')
    .getByRole('img', { name: /^Backups on/ })
    .first()
    .waitFor();
  await page.screenshot({ path: FILE });
  console.log(FILE);
} finally {
  if (given === undefined) await rm(cwd, { recursive: true });
}
