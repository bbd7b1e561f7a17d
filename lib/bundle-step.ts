import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { toCanonicalBytes } from '#core/canonical.ts';
import { advanceRecovery } from '#core/restore/workflow.ts';
import { SETTINGS_FILE } from '#core/step.ts';
import { sha256 } from '#io/crypto/digest.ts';

const ROOT = join(import.meta.dirname, '..');

/** The prebuilt bundles. Only the published package has them, next to `dist/cdk.cjs`, which contains this code. */
const PREBUILT = join(import.meta.dirname, 'lambdas');

/** The output folders that this process has already bundled into. */
const bundledDirs = new Set<string>();

/**
 * The folder with a step's bundle, `index.mjs`. The first call bundles all steps in a few seconds; the published
 * package has them already.
 */
export function ensureStepBundleFolder(stepName: string, outdir: string = join(ROOT, 'cdk.out/bundles')): string {
  if (existsSync(PREBUILT)) return join(PREBUILT, stepName);
  // Only an app with the recovery workflow pays for its large bundle.
  if (stepName === advanceRecovery.name) return bundleOnce(`${outdir}-recovery`, (folder) => ['--recovery', folder]);
  return join(
    bundleOnce(outdir, (folder) => [folder, ...listStepNames()]),
    stepName,
  );
}

function bundleOnce(outdir: string, listArguments: (outdir: string) => string[]): string {
  if (bundledDirs.has(outdir)) return outdir;
  const bundler = join(import.meta.dirname, 'bundler.ts');
  execFileSync(process.execPath, [bundler, ...listArguments(outdir)], { stdio: ['ignore', 'inherit', 'inherit'] });
  bundledDirs.add(outdir);
  return outdir;
}

/**
 * Copies a step's bundle into a folder of `parent`, and adds its settings. They are canonical JSON, so that the order of
 * keys does not change the asset. Functions with the same settings share the folder, which CDK then reads once.
 */
export function stageBundle(stepName: string, settings: object, parent: string): string {
  const bytes = toCanonicalBytes(settings);
  const folder = join(parent, `${stepName}-${sha256(bytes).slice(-16)}`);
  if (bundledDirs.has(folder) && existsSync(folder)) return folder;

  rmSync(folder, { recursive: true, force: true });
  cpSync(ensureStepBundleFolder(stepName), folder, { recursive: true });
  writeFileSync(join(folder, SETTINGS_FILE), bytes);
  bundledDirs.add(folder);
  return folder;
}

export type TaskName = 'dump' | 'drill';

/** The folder that a task's image is built from: its Dockerfile and the program as one file. */
export function bundleTask(task: TaskName, outdir: string = join(ROOT, `cdk.out/${task}-image`)): string {
  if (existsSync(PREBUILT)) return join(PREBUILT, `../${task}-image`);
  return bundleOnce(outdir, (folder) => ['--task', task, folder]);
}

/** Each folder in `lambdas` is a step, except `shared`. */
export const listStepNames = (): string[] =>
  readdirSync(join(ROOT, 'lambdas'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name !== 'shared')
    .map(({ name }) => name);
