import { readFileSync } from 'node:fs';

const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly engines: { readonly node: string };
};

// This file runs with the `node` on lightningd's PATH, which may differ from the `node` that runs `ledgerhold`.
if (process.versions.node.localeCompare(engines.node.replace('>=', ''), 'en', { numeric: true }) < 0) {
  process.stderr.write(
    `the Ledgerhold plugin needs Node.js ${engines.node}, and ${process.execPath} is ${process.versions.node}\n`,
  );
  process.exit(2);
}
const { main } = await import('../src/features/lightning/plugin/main.ts');
process.exit(await main(process.argv.slice(2)));
