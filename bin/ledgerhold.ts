// Prepares Node.js to load the command line quickly, and then loads it. The command line itself is cli.ts.
import { readFileSync } from 'node:fs';
import { cacheCompiledCode, findQuickCommand, resolveChunksDirectly } from '#cli/fast-start.ts';

const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly engines: { readonly node: string };
};

/** The Node.js version is checked first, because an old one would fail later with an unhelpful error. */
function isNodeJsTooOld(minVersion: string): boolean {
  const [major = 0, minor = 0] = minVersion.replace(/^>=/, '').split('.').map(Number);
  const [ownMajor = 0, ownMinor = 0] = process.versions.node.split('.').map(Number);
  return ownMajor < major || (ownMajor === major && ownMinor < minor);
}

function chooseProgram(): string {
  if (import.meta.url.endsWith('.ts')) return 'cli.ts';
  const command = findQuickCommand(process.argv.slice(2));
  return command === undefined ? 'cli.js' : `cli-${command}.js`;
}

if (isNodeJsTooOld(engines.node)) {
  process.stderr.write(`ledgerhold needs Node ${engines.node}; this is ${process.versions.node}.\n`);
  process.exitCode = 2;
} else {
  cacheCompiledCode(process.env);
  resolveChunksDirectly(new URL('chunks/', import.meta.url).href);
  await import(new URL(chooseProgram(), import.meta.url).href);
}
