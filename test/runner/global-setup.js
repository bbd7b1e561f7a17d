// oxlint-disable import/no-default-export -- Jest loads the default export.
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const SUPPORT = new URL('../support/', import.meta.url);

/** Creates the folder in which the processes of one test run share their fixtures. */
export default function createRunFolder() {
  const runFolder = mkdtempSync(join(tmpdir(), 'ledgerhold-test-run-'));
  process.env.LEDGERHOLD_TEST_RUN = runFolder;

  prepareInitdbTemplates(runFolder);

  // The bundler that a construct starts inherits this.
  process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --import=${new URL('bundle-once.mjs', SUPPORT).href}`;

  // Keeps state files out of the real home folder.
  process.env.XDG_STATE_HOME = join(runFolder, 'state');
  delete process.env.STATE_DIRECTORY;
}

/** For `startTestPostgres`. Under root, PostgreSQL's user writes the templates, and may have no access to the checkout. */
function prepareInitdbTemplates(runFolder) {
  const templates = join(runFolder, 'initdb');
  mkdirSync(templates);
  copyFileSync(new URL('postgres/initdb-once.sh', SUPPORT), join(templates, 'initdb-once.sh'));
  chmodSync(join(templates, 'initdb-once.sh'), 0o755);

  if (process.getuid() === 0) {
    chmodSync(runFolder, 0o711);
    chmodSync(templates, 0o1733);
  }
}
