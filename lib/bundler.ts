import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';

const ROOT = join(import.meta.dirname, '..');

/** How every bundle finds its packages. */
export const RESOLVE_OPTIONS = {
  bundle: true,
  platform: 'node',
  // The CommonJS of the SDK fails with "Dynamic require of node:https", and that of jsonc-parser hides its imports.
  mainFields: ['module', 'main'],
  // `pg` works without its native part.
  external: ['pg-native'],
  logLevel: 'error',
} satisfies BuildOptions;

/** Options for a self-contained ES module. It runs on `NODE_RUNTIME`, and in the tasks' images. */
const ESM_BUNDLE_OPTIONS = {
  ...RESOLVE_OPTIONS,
  outExtension: { '.js': '.mjs' },
  absWorkingDir: ROOT,
  target: 'node26',
  format: 'esm',
  // Libraries such as oauth4webapi name their errors after their classes.
  keepNames: true,
  legalComments: 'none',
  charset: 'utf8',
} satisfies BuildOptions;

/** CommonJS modules, such as those of `pg`, need `require`. */
const COMMON_JS_OPTIONS = {
  banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
} satisfies BuildOptions;

/** The steps that call PostgreSQL. */
const POSTGRES_STEPS: readonly string[] = ['drill-read', 'probe'];

/** Bundles each of these steps into its own folder in `outdir`, as `index.mjs`. */
export async function bundleSteps(steps: readonly string[], outdir: string): Promise<void> {
  const buildStepBundles = (stepNames: readonly string[], extraOptions: BuildOptions = {}) =>
    build({
      ...ESM_BUNDLE_OPTIONS,
      ...extraOptions,
      entryPoints: stepNames.map((step) => ({ in: join(ROOT, 'lambdas', step, 'handler.ts'), out: `${step}/index` })),
      outdir,
      minify: true,
    });
  const [postgresSteps, others] = [true, false].map((wanted) =>
    steps.filter((step) => POSTGRES_STEPS.includes(step) === wanted),
  );
  await Promise.all([buildStepBundles(others ?? []), buildStepBundles(postgresSteps ?? [], COMMON_JS_OPTIONS)]);
}

/** Leaves out other clouds, PGlite and the native reader of imported chain files, which no backup on AWS needs. */
const omitUnusedPackagesPlugin: Plugin = {
  name: 'only-for-aws',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(@azure|@google-cloud|@electric-sql|snappy$)/ }, ({ path }) => ({ path, namespace: 'none' }));
    onLoad({ filter: /./, namespace: 'none' }, () => ({ contents: 'module.exports = {};' }));
  },
};

/** The module of the threads that convert rows in a restore. */
export const COPY_WORKER = 'src/io/postgres/restores/binary/copy-worker.ts';
const RESTORING_PROGRAMS: readonly string[] = ['bin/drill-task.ts', 'bin/recovery-lambda.ts'];

function bundleProgram(entry: string, options: BuildOptions) {
  const entryPoints = [{ in: join(ROOT, entry), out: 'index' }];
  if (RESTORING_PROGRAMS.includes(entry)) entryPoints.push({ in: join(ROOT, COPY_WORKER), out: 'copy-worker' });

  return build({
    ...ESM_BUNDLE_OPTIONS,
    ...COMMON_JS_OPTIONS,
    ...options,
    entryPoints,
    plugins: [omitUnusedPackagesPlugin],
  });
}

/** Writes a task's Dockerfile, and its program as `index.mjs`. */
export async function bundleTaskProgram(task: string, outdir: string): Promise<void> {
  await bundleProgram(`bin/${task}-task.ts`, { outdir });
  await copyFile(join(ROOT, `lib/${task}-image/Dockerfile`), join(outdir, 'Dockerfile'));
}

/** Writes the Lambda of the recovery workflow as `index.mjs`. Unlike a step, it contains the use cases of the CLI. */
export async function bundleRecoveryLambda(outdir: string): Promise<void> {
  await bundleProgram('bin/recovery-lambda.ts', { outdir, minify: true });
}

/**
 * `node bundler.ts OUTDIR STEP…`, `--task NAME OUTDIR` or `--recovery OUTDIR`. A process of its own, because constructs cannot wait for
 * esbuild's plugins.
 */
if (import.meta.main) {
  const [first = '', ...rest] = process.argv.slice(2);
  if (first === '--task') await bundleTaskProgram(rest[0] ?? '', rest[1] ?? '');
  else if (first === '--recovery') await bundleRecoveryLambda(rest[0] ?? '');
  else await bundleSteps(rest, first);
}
