import { readFileSync } from 'node:fs';
import type { MockMultiChainNode } from './node.ts';
import { type Methods, Refusal } from './refusal.ts';

/** `importwallet`: takes every whole line of a dump, and reports success whatever else is in the file. */
export const createImportWalletMethod = (self: () => MockMultiChainNode): Methods => ({
  importwallet: (path, scans = true) => {
    const lines = readDumpFile(String(path)).matchAll(/^(\w+) \S+ label=(\S*) # addr=\w+$/gm);
    for (const [label, keys] of Map.groupBy(lines, ([, , label = '']) => label)) {
      const texts = keys.map(([, key]) => key);
      self().answer('importprivkey', texts, decodeURIComponent(label), scans);
    }
  },
});

function readDumpFile(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    throw new Refusal(-717, 'Cannot open wallet dump file');
  }
}
