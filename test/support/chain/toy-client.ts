import { chmod, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** Installs `fakes/chain/toy-client.ts` as a program in `folder`, with a log of the subcommands that it runs. */
export async function installToyClient(folder: string) {
  const binary = join(folder, 'toy-geth');
  const script = join(import.meta.dirname, '../../fakes/chain/toy-client.ts');
  // Without the cache, Node would load its TypeScript compiler at every start.
  const cache = `export NODE_COMPILE_CACHE='${process.env['NODE_COMPILE_CACHE'] ?? ''}'`;
  await writeFile(binary, `#!/bin/sh\n${cache}\nexec '${process.execPath}' '${script}' "$@"\n`);
  await chmod(binary, 0o755);
  const log = join(folder, 'toy.log');
  await writeFile(log, '');
  const listSubcommands = async () => (await readFile(log, 'utf8')).split('\n').filter((line) => line !== '');
  return { binary, environment: { TOY_LOG: log }, listSubcommands };
}
