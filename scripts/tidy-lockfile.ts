import { readFileSync, writeFileSync } from 'node:fs';

// Removes the registry's addresses from package-lock.json, because they depend on who installs.
const FILE = new URL('../package-lock.json', import.meta.url);

const lockfile = JSON.parse(readFileSync(FILE, 'utf8')) as { packages: Record<string, Record<string, unknown>> };
for (const entry of Object.values(lockfile.packages)) delete entry['resolved'];
writeFileSync(FILE, `${JSON.stringify(lockfile, null, 2)}\n`);
