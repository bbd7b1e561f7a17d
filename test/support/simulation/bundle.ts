import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';

const ROOT = join(import.meta.dirname, '../../..');

/** Bundles a worker with the product, in which the functions that `replaceFunction` names can be replaced. */
export async function bundleWorker(outfile: string, entry = 'worker.ts'): Promise<void> {
  const files = await readdir(import.meta.dirname);
  const sources = await Promise.all(files.map((file) => readFile(join(import.meta.dirname, file), 'utf8')));
  const names = [...sources.join('\n').matchAll(/\breplaceFunction\(\s*(\w+),/g)].map(([, name = '']) => name);
  await build({
    entryPoints: [join(import.meta.dirname, entry)],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    define: { 'import.meta.dirname': JSON.stringify(join(ROOT, 'dist')) },
    plugins: [createReplacementPlugin(new Set(names))],
  });
}

const createReplacementPlugin = (names: ReadonlySet<string>): Plugin => ({
  name: 'replaceable-functions',
  setup: (bundler) => {
    bundler.onResolve({ filter: /\/aws\// }, ({ kind, path }) =>
      kind === 'dynamic-import' ? { path, namespace: 'absent' } : undefined,
    );
    bundler.onLoad({ filter: /./, namespace: 'absent' }, () => ({
      contents: 'throw new Error("the simulation has no AWS")',
    }));
    bundler.onLoad({ filter: /\/src\/.*\.ts$/ }, async ({ path }) => ({
      loader: 'ts',
      contents: makeReplaceable(await readFile(path, 'utf8'), names),
    }));
  },
});

/** Renames each of these exported functions, and exports one that forwards to it, or to its replacement. */
function makeReplaceable(source: string, names: ReadonlySet<string>): string {
  const forwarders: string[] = [];
  const renamed = source.replaceAll(/^export ((?:async )?function\*?|const) (\w+)/gm, (whole, kind, name) => {
    if (!names.has(name)) return whole;
    forwarders.push(
      `export function ${name}(...args) { return ${name}.indirection.current(...args); }`,
      `${name}.indirection = { current: (...args) => ${name}$real(...args) };`,
    );
    return `${kind} ${name}$real`;
  });
  // The forwarders come first, because a module may call its own functions while it loads.
  return `${forwarders.join(' ')}${renamed}`;
}
