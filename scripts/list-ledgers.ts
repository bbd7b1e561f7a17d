import { writeFileSync } from 'node:fs';
import { ledgers } from '#protocols/ledgers.ts';

const HEAD = '// Written by `npm run generate` from src/protocols/ledgers.ts.\n';

/** `splice-sv` is `spliceSv` in code. */
const toCamelCase = (name: string): string => name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());

/**
 * Renders the generated list modules, by file path, for code that must not load all ledgers: workflow steps need only
 * orderings and protocols, and `--help` only the command names.
 */
export function renderLedgerLists(): Readonly<Record<string, string>> {
  const names = ledgers.flatMap(({ keeps, name }) => (keeps === 'sets' ? [name] : [])).sort();
  const orderings = names.map((name) => `export { ${toCamelCase(name)}Ordering } from '../${name}/ordering.ts';\n`);
  const protocols = names.map((name) => `export { ${toCamelCase(name)} } from '../${name}/${name}.ts';\n`);
  const commands = ledgers.flatMap((ledger) => {
    if (ledger.keeps !== 'sets' || (ledger.commands ?? []).length === 0) return [];
    const names = ledger.commands?.map(({ name }) => `'${name}'`).join(', ');
    const fields = [`title: '${ledger.protocol.title}'`, `commands: [${names}]`];
    const line = `export const ${toCamelCase(ledger.name)} = { ${fields.join(', ')} };\n`;
    // Wrap long lines as the formatter would.
    return [
      line.length <= 121 ? line : `export const ${toCamelCase(ledger.name)} = {\n  ${fields.join(',\n  ')},\n};\n`,
    ];
  });
  const onAws = ledgers
    .flatMap((ledger) => (ledger.keeps === 'sets' && ledger.onAws !== undefined ? [ledger.name] : []))
    .sort()
    .map((name) => `export { ${toCamelCase(name)}OnAws } from '../${name}/on-aws.ts';\n`);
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
