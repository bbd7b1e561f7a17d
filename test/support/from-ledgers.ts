import { globSync } from 'node:fs';

/** The module of this name in each ledger's support folder. A shared test that finds its entries so needs no ledger. */
export function importFromLedgers<Module>(name: string): Promise<Module[]> {
  const files = globSync(`*/${name}`, { cwd: import.meta.dirname }).sort();
  return Promise.all(files.map((file): Promise<Module> => import(`./${file}`)));
}
