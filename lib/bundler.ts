import { copyFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';

const ROOT = join(import.meta.dirname, '..');

/** Parts of the SDK that no step needs: the search for credentials (118 KB) and event streams (21 KB). */
const SDK_MODULE_REPLACEMENTS = {
  '@aws-sdk/credential-provider-node': join(ROOT, 'lambdas/sdk-parts/credentials.ts'),
  '@smithy/core/event-streams': join(ROOT, 'lambdas/sdk-parts/event-streams.ts'),
};

/** Patterns in the SDK's generated schema modules: an error class registration, and a type definition. */
const REGISTRATION = /^n0_registry\.registerError\(.*\);\n/gm;
const SHAPE = /^(export )?var (\w+\$?) = (\[[\s\S]*?\]);$/gm;

/**
 * Removes the parts of an SDK client that no step uses, a quarter of the largest bundle. Each client registers all its
 * errors and types in one module, which esbuild cannot tree-shake by itself. As a result, every error in a bundle has
 * the service's base class, and its name is the error code from the response.
 */
const treeShakeSdkPlugin: Plugin = {
  name: 'only-what-is-called',
  setup: ({ onLoad }) =>
    onLoad({ filter: /@aws-sdk\/client-[\w-]+\/dist-es\/schemas\/schemas_0\.js$/ }, async ({ path }) => {
      const text = await readFile(path, 'utf8');
      return {
        contents: text.replace(REGISTRATION, '').replace(SHAPE, '$1var $2 = /* @__PURE__ */ (() => $3)();'),
        loader: 'js',
      };
    }),
};

/** Reduces each SDK client's 2 KB `package.json` to its version, the only field that the client reads. */
const sdkVersionOnlyPlugin: Plugin = {
  name: 'only-the-version',
  setup: ({ onLoad }) =>
    onLoad({ filter: /@aws-sdk\/client-[\w-]+\/package\.json$/ }, async ({ path }) => {
      const { version } = JSON.parse(await readFile(path, 'utf8')) as { version: string };
      return { contents: JSON.stringify({ version }), loader: 'json' };
    }),
};

/** Options for a self-contained ES module. It also targets the previous Node release, as apps can choose a runtime. */
const ESM_BUNDLE_OPTIONS = {
  outExtension: { '.js': '.mjs' },
  absWorkingDir: ROOT,
  bundle: true,
  platform: 'node',
  target: 'node22.15',
  format: 'esm',
  // With `main` first esbuild takes the SDK's CommonJS, which fails with "Dynamic require of node:https".
  mainFields: ['module', 'main'],
  // Libraries such as oauth4webapi name their errors after their classes.
  keepNames: true,
  legalComments: 'none',
  charset: 'utf8',
  logLevel: 'error',
} satisfies BuildOptions;

/** CommonJS modules, such as those of `pg`, need `require`. `pg` works without its native part. */
const COMMON_JS_OPTIONS = {
  banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
  external: ['pg-native'],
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
      alias: SDK_MODULE_REPLACEMENTS,
      plugins: [treeShakeSdkPlugin, sdkVersionOnlyPlugin],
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

function bundleProgram(entry: string, options: BuildOptions) {
  const entryPoints = [{ in: join(ROOT, entry), out: 'index' }];
  return build({
    ...ESM_BUNDLE_OPTIONS,
    ...COMMON_JS_OPTIONS,
    ...options,
    entryPoints,
    plugins: [omitUnusedPackagesPlugin],
  });
}

/**
 * Writes a task's Dockerfile, and its program as `index.mjs`. It keeps the SDK's full credential chain, because a task
 * gets its credentials from the ECS container endpoint.
 */
export async function bundleTaskProgram(task: string, outdir: string): Promise<void> {
  await bundleProgram(`bin/${task}-task.ts`, { outdir });
  await copyFile(join(ROOT, `lib/${task}-image/Dockerfile`), join(outdir, 'Dockerfile'));
}

/** Writes the Lambda of the recovery workflow as `index.mjs`. It runs the use cases of the CLI, so it is no lean step. */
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
