// oxlint-disable import/no-default-export -- Jest loads the default export.
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Creates the folder in which the processes of one test run share their work (see `bundle-once.js`). */
export default function createRunFolder() {
  process.env.LEDGERHOLD_TEST_RUN = mkdtempSync(join(tmpdir(), 'ledgerhold-test-run-'));
  // Keeps state files out of the real home folder.
  process.env.XDG_STATE_HOME = join(process.env.LEDGERHOLD_TEST_RUN, 'state');
  delete process.env.STATE_DIRECTORY;
}
