import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { listImports, listTypeScriptFiles } from '#scripts/import-graph.ts';

const ROOT = join(import.meta.dirname, '../..');

// The linter has the rules for the other folders.
const imports = listImports(ROOT, listTypeScriptFiles(ROOT)).filter(
  ({ importer, kind }) => /^(bench|bin|scripts|test)\//.test(importer) && kind !== 'found',
);

const isGenerated = (file: string): boolean =>
  readFileSync(join(ROOT, file), 'utf8').startsWith('// Written by `npm run generate`');

// Move such a test into the ledger's folder, or let it find the ledger's entries with `importFromLedgers`.
test.each(['lightning', 'multichain'])(
  'deleting every path with "%s" breaks no other test, benchmark or script',
  (name) => {
    const broken = imports
      .filter(({ importer, imported }) => imported.includes(name) && !importer.includes(name))
      .filter(({ importer }) => !isGenerated(importer));

    expect(broken.map(({ importer, imported }) => `${importer} imports ${imported}`)).toEqual([]);
  },
);
