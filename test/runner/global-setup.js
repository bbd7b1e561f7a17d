// oxlint-disable import/no-default-export -- Jest loads the default export.
import { chmodSync, mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Creates the folder in which the processes of one test run share their work (see `bundle-once.js`). */
export default function createRunFolder() {
  process.env.LEDGERHOLD_TEST_RUN = mkdtempSync(join(tmpdir(), 'ledgerhold-test-run-'));
  // Under root, PostgreSQL's user writes the templates of `initdb-once.sh`.
  const templates = join(process.env.LEDGERHOLD_TEST_RUN, 'initdb');
  mkdirSync(templates);
  if (process.getuid() === 0) {
    chmodSync(process.env.LEDGERHOLD_TEST_RUN, 0o711);
    chmodSync(templates, 0o1733);
  }
  // Keeps state files out of the real home folder.
  process.env.XDG_STATE_HOME = join(process.env.LEDGERHOLD_TEST_RUN, 'state');
  delete process.env.STATE_DIRECTORY;
}
