import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { toCanonicalBytes } from '../src/core/canonical.ts';
import { LIST_FILE } from '../src/core/members/list.ts';
import { advanceRecovery } from '../src/core/restore/workflow.ts';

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

/** Copies a step's bundle to `targetFolder` and adds `listFileContent` as canonical JSON, so that key order does not affect the asset. */
export function stageBundle(stepName: string, listFileContent: object, targetFolder: string): string {
  rmSync(targetFolder, { recursive: true, force: true });
  cpSync(ensureStepBundleFolder(stepName), targetFolder, { recursive: true });
  writeFileSync(join(targetFolder, LIST_FILE), toCanonicalBytes(listFileContent));
  return targetFolder;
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
