import { readFileSync, writeFileSync } from 'node:fs';

// Removes from package-lock.json what depends on who installs: the registry's addresses, and the `engines` of required
// packages. npm would compare those with the Node.js that runs npm, although the packages run on the checkout's own.
const FILE = new URL('../package-lock.json', import.meta.url);

const lockfile = JSON.parse(readFileSync(FILE, 'utf8')) as { packages: Record<string, Record<string, unknown>> };
for (const [path, entry] of Object.entries(lockfile.packages)) {
  delete entry['resolved'];
  // For an optional package, they decide whether it is installed.
  if (path !== '' && entry['optional'] !== true) delete entry['engines'];
}
writeFileSync(FILE, `${JSON.stringify(lockfile, null, 2)}\n`);
