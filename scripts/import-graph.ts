import { globSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';

export interface Import {
  /** Both from the root. */
  readonly importer: string;
  readonly imported: string;
  /** `type` loads nothing. `found` is by `importFromLedgers`, which does without a missing file. */
  readonly kind: 'value' | 'type' | 'found';
}

const IMPORT = /(?:^(?:import|export) (type )?[^;']*?from |^import |\bimport\(\s*|mockModule\(\s*)'([.#][^']+)'/gm;
const SEARCH = /\bimportFromLedgers<.+>\('([^']+)'\)/g;

/** From the root. */
export const listTypeScriptFiles = (root: string): string[] =>
  globSync('{bench,bin,lambdas,lib,scripts,src,test}/**/*.{ts,tsx}', { cwd: root });

/** The imports between these files, also those by `import()`. */
export function listImports(root: string, files: readonly string[]): Import[] {
  const known = new Set(files);

  function resolve(importer: string, specifier: string): string {
    if (specifier.startsWith('.')) return posix.join(posix.dirname(importer), specifier);
    const path = specifier.slice(1);
    return known.has(path) ? path : `src/${path}`;
  }

  function* readImports(importer: string): Iterable<Import> {
    const text = readFileSync(posix.join(root, importer), 'utf8');
    for (const [, type, specifier = ''] of text.matchAll(IMPORT))
      yield { importer, imported: resolve(importer, specifier), kind: type === undefined ? 'value' : 'type' };
    for (const [, name] of text.matchAll(SEARCH))
      for (const imported of globSync(`test/support/*/${name}`, { cwd: root }))
        yield { importer, imported, kind: 'found' };
  }

  return files.flatMap((file) => [...readImports(file)]).filter(({ imported }) => known.has(imported));
}
