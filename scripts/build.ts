import { globSync } from 'node:fs';
import { chmod, readdir, rm } from 'node:fs/promises';
import { basename, join, relative, resolve } from 'node:path';
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild';
import { QUICK_COMMANDS } from '#cli/fast-start.ts';
import { listStepNames } from '#lib/bundle-step.ts';
import { bundleRecoveryLambda, bundleSteps, bundleTaskProgram, COPY_WORKER } from '#lib/bundler.ts';
import { writeCdkTypes } from './cdk-types.ts';
import { resolveImport } from './lint/import-paths.ts';

const root = resolve(import.meta.dirname, '..');

/** Packages that are bundled because they are small and nearly every command needs them. So are the development dependencies in `inlinedDependencies` of package.json, which are large. */
const BUNDLED = new Set([
  'age-encryption',
  'commander',
  'zod',
  'canonicalize',
  'yaml',
  'p-limit',
  'oauth4webapi',
  '@scure/base',
  'fastest-levenshtein',
  'jsonc-parser',
  '@bufbuild/protobuf',
]);

/** The programs that a ledger's node starts itself, by name. */
const PLUGINS = Object.fromEntries(
  globSync('bin/*-plugin.ts', { cwd: root }).map((file) => [`ledgerhold-${basename(file, '.ts')}`, file]),
);

/** The package's `main` is UMD, whose imports esbuild cannot follow. */
const JSONC_ALIAS = { 'jsonc-parser': './node_modules/jsonc-parser/lib/esm/main.js' };

/**
 * Stubs the modules that the local workflow engine imports but never uses here: we validate definitions ourselves, and
 * each task has a handler. Loading them would cost 30 MB in every backup.
 */
const stubUnusedModulesPlugin: Plugin = {
  name: 'without-unused',
  setup({ onResolve, onLoad }) {
    onResolve(
      { filter: /^(@aws-sdk\/client-lambda|@aws-sdk\/credential-providers|asl-validator)$/ },
      ({ importer, path }) =>
        importer.includes('aws-local-stepfunctions') ? { path, namespace: 'unused' } : undefined,
    );
    onLoad({ filter: /./, namespace: 'unused' }, () => ({ contents: 'module.exports = {};' }));
  },
};

/**
 * Bundle options for the CLI. Each command's chunks are loaded on demand. Without `keepNames`, which costs a tenth of the
 * start, a class may be renamed: code that reads the name of a class needs a static `name`, as `defineError` gives.
 */
const getCliBundleOptions = (dependencies: readonly string[], outdir: string): BuildOptions => ({
  absWorkingDir: root,
  // A module that runs in a thread needs its own entry.
  entryPoints: {
    ledgerhold: 'bin/ledgerhold.ts',
    cli: 'bin/cli.ts',
    ...PLUGINS,
    'verify-file-worker': 'src/protocols/ethereum/verify-file-worker.ts',
    'seal-worker': 'src/protocols/ethereum/seals/seal-worker.ts',
    'copy-worker': COPY_WORKER,
  },
  outdir,
  bundle: true,
  splitting: true,
  chunkNames: 'chunks/[name]-[hash]',
  platform: 'node',
  format: 'esm',
  target: 'node26',
  // The inlined AWS clients are CommonJS.
  banner: {
    js: "#!/usr/bin/env node\nconst require = process.getBuiltinModule?.('node:module').createRequire(import.meta.url);",
  },
  // The package's build for Node.js is CommonJS, which esbuild wraps in functions that the compile cache does not keep.
  alias: { ...JSONC_ALIAS, yaml: './node_modules/yaml/browser/index.js' },
  external: dependencies.filter((name) => !BUNDLED.has(name)).flatMap((name) => [name, `${name}/*`]),
  plugins: [stubUnusedModulesPlugin],
  legalComments: 'linked',
  logLevel: 'warning',
  metafile: true,
});

/** These quick commands call no ledger's hook. Bundling the hooks would keep more of each shared module. */
const COMMANDS_WITHOUT_LEDGERS: readonly string[] = ['list'];

/**
 * Replaces the modules of all other commands by an empty one, and keeps the code of this command in few files. A chunk
 * holds the modules that the same entries need, so each module that the command loads on demand is made to need all of it.
 */
const singleCommandPlugin = (commandModule: string, usesLedgers: boolean): Plugin => ({
  name: 'single-command',
  setup({ onResolve, onLoad }) {
    const folder = join(root, 'src/cli');
    const command = join(folder, commandModule);
    onResolve({ filter: /^[.#].*\.ts$/ }, ({ importer, kind, path }) => {
      if (kind !== 'dynamic-import') return undefined;
      const target = join(root, resolveImport(relative(root, importer), path) ?? path);
      const isOtherCommand = importer.startsWith(folder) && basename(importer) === 'commands.ts' && target !== command;
      if (isOtherCommand) return { path: 'other-command', namespace: 'unused' };

      const isUnusedHook = !usesLedgers && importer.startsWith(join(root, 'src/ledgers'));
      return isUnusedHook ? { path: 'hooks', namespace: 'unused' } : { path: target, namespace: 'on-demand' };
    });
    onLoad({ filter: /./, namespace: 'on-demand' }, ({ path }) => {
      const needed = [join(folder, 'run.ts'), command].map((file) => `import {} from ${JSON.stringify(file)};`);
      return { contents: `${needed.join('')} export * from ${JSON.stringify(path)};`, resolveDir: root };
    });
  },
});

/**
 * Bundle options for the CLI with only one command. The complete CLI splits the code of `list` into 160 files, and
 * linking them takes a third of the command's time.
 */
const getCommandBundleOptions = (complete: BuildOptions, [command, module]: [string, string]): BuildOptions => ({
  ...complete,
  entryPoints: { [`cli-${command}`]: 'bin/cli.ts' },
  plugins: [stubUnusedModulesPlugin, singleCommandPlugin(module, !COMMANDS_WITHOUT_LEDGERS.includes(command))],
});

/** Bundles the complete CLI and its quick commands. Resolves to the files that were written. */
export async function bundleCli(dependencies: readonly string[], outdir: string): Promise<Metafile['outputs']> {
  const complete = getCliBundleOptions(dependencies, outdir);
  const quick = [...QUICK_COMMANDS].map((command) => getCommandBundleOptions(complete, command));
  const outputs: Metafile['outputs'] = {};
  // One after the other, because each writes the chunks that they have in common.
  for (const options of [complete, ...quick]) Object.assign(outputs, (await build(options)).metafile?.outputs);
  return outputs;
}

/**
 * The constructs that CDK apps import. CommonJS, because most apps and their tests are; ES modules can import it too.
 * Only peer dependencies are external: some other packages are ESM-only, and Jest cannot load those.
 */
const getCdkBundleOptions = (peers: readonly string[], outdir: string): BuildOptions => ({
  absWorkingDir: root,
  entryPoints: ['lib/cdk.ts'],
  outdir,
  outExtension: { '.js': '.cjs' },
  bundle: true,
  platform: 'node',
  format: 'cjs',
  alias: JSONC_ALIAS,
  define: { 'import.meta.dirname': '__dirname' },
  target: 'node26',
  keepNames: true,
  external: peers.flatMap((name) => [name, `${name}/*`]),
  legalComments: 'linked',
  logLevel: 'warning',
});

/** The console's page. Preact is bundled, so the page makes no request but to its own server. */
export const getPageBundleOptions = (outdir: string): BuildOptions => ({
  absWorkingDir: root,
  entryPoints: { page: 'src/web/page/main.tsx', style: 'src/web/page/style.css' },
  outdir,
  bundle: true,
  minify: true,
  format: 'esm',
  target: ['chrome123', 'firefox128', 'safari17.5'],
  legalComments: 'eof',
  logLevel: 'warning',
});

/** Builds `dist/`: the CLI, the console's page, the workflows, and the constructs with the bundles of the steps. */
async function main(): Promise<void> {
  const { default: manifest } = await import('../package.json', { with: { type: 'json' } });
  const dist = join(root, 'dist');
  const outputs = await bundleCli(Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }), dist);
  await removeStaleChunks(dist, new Set(Object.keys(outputs).map((output) => resolve(root, output))));
  await build(getPageBundleOptions(join(dist, 'console')));
  const { emitWorkflows } = await import('./emit-workflows.ts');
  emitWorkflows(join(dist, 'workflows'));
  await build(getCdkBundleOptions(Object.keys(manifest.peerDependencies), dist));
  await (await import('./result-types.ts')).writeResultTypes(dist);
  for (const name of Object.keys(PLUGINS)) await chmod(join(dist, `${name}.js`), 0o755);
  // Only the published package needs these folders: a checkout uses the sources.
  for (const folder of ['lambdas', 'dump-image', 'drill-image', 'types'])
    await rm(join(dist, folder), { recursive: true, force: true });
  await bundleSteps(listStepNames(), join(dist, 'lambdas'));
  await bundleRecoveryLambda(join(dist, 'lambdas/recovery'));
  for (const task of ['dump', 'drill']) await bundleTaskProgram(task, join(dist, `${task}-image`));
  writeCdkTypes();
  if (process.env['npm_command'] === 'ci')
    console.log('Ledgerhold is built. Next, `npm start` shows a backup and a recovery, and `npm test` runs the tests.');
}

/** Call this after the build, so that a CLI running meanwhile finds either the old chunks or the new ones. */
async function removeStaleChunks(dist: string, written: ReadonlySet<string>): Promise<void> {
  const folder = join(dist, 'chunks');
  for (const name of await readdir(folder)) {
    const file = join(folder, name);
    if (!written.has(file)) await rm(file);
  }
}

if (import.meta.main) await main();
