import { writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { ledgers } from '#protocols/ledgers.ts';
import { listLedgerFolders, toCamelCase } from './list-ledger-folders.ts';

const HEAD = '// Written by `npm run generate` from src/protocols/ledgers.ts.\n';

const FOLDERS = new Map(listLedgerFolders('src/protocols').map((folder) => [basename(folder), folder]));

/** `module` is a file in the ledger's folder, without its extension. */
const renderExport = (name: string, suffix: string, module: string): string =>
  `export { ${toCamelCase(name)}${suffix} } from '../${FOLDERS.get(name)}/${module}.ts';\n`;

/**
 * Renders the generated list modules, by file path, for code that must not load all ledgers: workflow steps need only
 * orderings and protocols, and `--help` only the command names.
 */
export function renderLedgerLists(): Readonly<Record<string, string>> {
  const names = ledgers.flatMap(({ keeps, name }) => (keeps === 'sets' ? [name] : [])).sort();
  const orderings = names.map((name) => renderExport(name, 'Ordering', 'ordering'));
  const protocols = names.map((name) => renderExport(name, '', name));
  const commands = ledgers.flatMap((ledger) => {
    if (ledger.keeps !== 'sets' || (ledger.commands ?? []).length === 0) return [];
    const names = ledger.commands?.map(({ name }) => `'${name}'`).join(', ');
    return `export const ${toCamelCase(ledger.name)} = { title: '${ledger.protocol.title}', commands: [${names}] };\n`;
  });
  const onAws = ledgers
    .flatMap((ledger) => (ledger.keeps === 'sets' && ledger.onAws !== undefined ? [ledger.name] : []))
    .sort()
    .map((name) => renderExport(name, 'OnAws', 'on-aws'));
  return {
    'src/protocols/lists/on-aws.ts': [HEAD, ...onAws].join(''),
    'src/protocols/lists/orderings.ts': [HEAD, ...orderings].join(''),
    'src/protocols/lists/protocols.ts': [HEAD, ...protocols].join(''),
    'src/protocols/lists/commands.ts': [HEAD, ...commands].join(''),
  };
}

if (import.meta.main) {
  for (const [file, text] of Object.entries(renderLedgerLists()))
    writeFileSync(new URL(`../${file}`, import.meta.url), text);
}
