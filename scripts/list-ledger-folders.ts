import { globSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
const HEAD = '// Written by `npm run generate` from the ledgers’ folders.\n';

/** `splice-sv` is `spliceSv` in code. */
export const toCamelCase = (name: string): string =>
  name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());

/** The folders below `home` that have a `ledger.ts`, without the template and the interface. */
export const listLedgerFolders = (home: string): string[] =>
  globSync('**/ledger.ts', { cwd: join(ROOT, home), exclude: ['_template', 'contracts'] })
    .map(dirname)
    .sort();

function renderTable(home: string, suffix: string, typeImport: string, declaration: string): string {
  const ledgers = listLedgerFolders(home).map((folder) => ({ folder, id: toCamelCase(basename(folder)) + suffix }));
  const imports = ledgers.map(({ folder, id }) => `import { ${id} } from './${folder}/ledger.ts';\n`);
  const entries = ledgers.map(({ id }) => `  ${id},\n`);
  return [HEAD, typeImport, ...imports, `\n${declaration} = [\n`, ...entries, '];\n'].join('');
}

/** Re-exports a module from each folder of `src/cli/ledgers` that has it. */
function renderExports(module: string, prefix: string): string {
  const files = globSync(`*/${module}`, { cwd: join(ROOT, 'src/cli/ledgers') }).sort();
  return [HEAD, ...files.map((file) => `export * from '${prefix}/${file}';\n`)].join('');
}

/** Renders the tables, by file path. A ledger is added or removed with its folders. */
export const renderLedgerTables = (): Readonly<Record<string, string>> => ({
  'src/protocols/ledgers.ts': renderTable(
    'src/protocols',
    'Ledger',
    "import type { Ledger } from './contracts/ledger.ts';\n",
    'export const ledgers: readonly Ledger[]',
  ),
  'src/ledgers/table.ts': renderTable(
    'src/ledgers',
    '',
    "import type { LedgerTable } from '#features/shared/ledger-table.ts';\n",
    'export const LEDGERS: LedgerTable',
  ),
  'src/cli/ledgers/table.ts': renderExports('commands.ts', '.'),
  'scripts/ledger-results.ts': renderExports('results.ts', '#cli/ledgers'),
});

if (import.meta.main) {
  for (const [file, text] of Object.entries(renderLedgerTables())) writeFileSync(join(ROOT, file), text);
}
