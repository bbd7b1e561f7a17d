import { readFileSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';

const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly engines: { readonly node: string };
};

/** `localeCompare` could compare versions, but it loads megabytes of locale data. */
function toNumber(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split('.').map((part) => Number.parseInt(part, 10));
  return (major * 1000 + minor) * 1000 + patch;
}

// This file runs with the `node` on lightningd's PATH, which may differ from the `node` that runs `ledgerhold`.
if (toNumber(process.versions.node) < toNumber(engines.node.replace('>=', ''))) {
  process.stderr.write(
    `the Ledgerhold plugin needs Node.js ${engines.node}, and ${process.execPath} is ${process.versions.node}\n`,
  );
  process.exit(2);
}
// Plugin and worker mostly wait, often on a small machine. V8's top-tier compiler and a growing young generation would
// cost each more than 10 MB. Set before the import, because loading modules is enough work to start both.
// Incremental marking lets garbage pile up while a large change is parsed, and a heap this small is marked in 5 ms.
setFlagsFromString('--no-opt --semi-space-growth-factor=1 --no-incremental-marking');
const { main } = await import('#ledgers/lightning/replication/plugin/main.ts');
process.exit(await main(process.argv.slice(2)));
