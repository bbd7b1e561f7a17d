import { setFlagsFromString } from 'node:v8';

/** Any release of this line will do, unlike for the command. If the plugin refuses to run, lightningd does not start. */
const NODE_MAJOR = 26;

// This file runs with the `node` on lightningd's PATH, which may differ from the `node` that runs `ledgerhold`.
if (Number.parseInt(process.versions.node, 10) < NODE_MAJOR) {
  process.stderr.write(
    `the Ledgerhold plugin needs Node.js >=${NODE_MAJOR}, and ${process.execPath} is ${process.versions.node}\n`,
  );
  process.exit(2);
}
// Plugin and worker mostly wait, often on a small machine. V8's top-tier compiler and a growing young generation would
// cost each more than 10 MB. Set before the import, because loading modules is enough work to start both.
// Incremental marking lets garbage pile up while a large change is parsed, and a heap this small is marked in 5 ms.
setFlagsFromString('--no-opt --semi-space-growth-factor=1 --no-incremental-marking');
const { main } = await import('#ledgers/lightning/replication/plugin/main.ts');
process.exit(await main(process.argv.slice(2)));
