import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { launchChromium, openConsolePage } from '../test/support/console/browser.ts';
import { startConsortiumWithHistory } from '../test/support/console/history.ts';
import { startConsoleProgram } from '../test/support/console/program.ts';

// Makes the README's screenshot from a month of real backups of toy nodes. Needs `npm run build`, PostgreSQL and Chromium.
const FILE = join(import.meta.dirname, '../docs/images/console.png');

await using consortium = await startConsortiumWithHistory(30);
await using program = await startConsoleProgram(['--allow-actions'], consortium);
await using browser = await launchChromium();
await using view = await openConsolePage(browser, program, {
  viewport: { width: 1360, height: 694 },
  deviceScaleFactor: 1.5,
});
await view
  .panel('Nodes')
  .getByRole('img', { name: /^Backups on/ })
  .first()
  .waitFor();
await mkdir(dirname(FILE), { recursive: true });
await view.page.screenshot({ path: FILE });
console.log(FILE);
