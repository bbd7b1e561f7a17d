import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { buildSync } from 'esbuild';
import { SETTINGS_FILE } from '#core/step.ts';
import { ensureStepBundleFolder } from '#lib/bundle-step.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

/** A step of every backup, with one of the larger bundles. */
const STEP = 'start-capture';
const SETTINGS = { tags: {}, recipients: [], probed: [], tokenSecrets: [], sharedServers: [] };
/** An odd count, so that the median is a measured value. */
const ROUNDS = chooseSize(21, 1);

/** Measures the import time of a Lambda's bundle in a new process, against the SDK's S3 client alone. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-cold-import-'));
  try {
    const ours = join(ensureStepBundleFolder(STEP, join(folder, 'ours')), 'index.mjs');
    writeFileSync(join(dirname(ours), SETTINGS_FILE), JSON.stringify(SETTINGS));
    const peer = bundleBareS3Client(join(folder, 'peer/index.mjs'));
    // Interleaved, so that other load on the machine affects both equally.
    const rounds = Array.from({ length: ROUNDS }, () => ({
      ours: measureImportTime(ours),
      peer: measureImportTime(peer),
    }));
    const medians = {
      ours: computeMedian(rounds.map((each) => each.ours)),
      peer: computeMedian(rounds.map((each) => each.peer)),
    };
    return {
      name: 'cold-import',
      unit: 'ms',
      ours: medians.ours,
      peer: { name: 'the bare S3 client', value: medians.peer },
      ratio: medians.ours / medians.peer,
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function bundleBareS3Client(outfile: string): string {
  buildSync({
    stdin: {
      contents: "export { S3Client, PutObjectCommand } from '@aws-sdk/client-s3'",
      resolveDir: import.meta.dirname,
    },
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    mainFields: ['module', 'main'],
    minify: true,
  });
  return outfile;
}

/** Returns milliseconds as measured inside the new process, so process startup is not counted. */
function measureImportTime(file: string): number {
  const code = `const t = performance.now(); await import(${JSON.stringify(pathToFileURL(file).href)}); console.log(performance.now() - t)`;
  const env = { AWS_REGION: 'eu-central-1', ...environment };
  return Number(execFileSync(process.execPath, ['--input-type=module', '-e', code], { env, encoding: 'utf8' }));
}

/** The environment variables that the handler reads at cold start. */
const environment = {
  VAULT_BUCKET: 'bucket',
  VAULT_PREFIX: 'network',
  VAULT_ACCOUNT: '111111111111',
  VAULT_LOCK: '{"mode":"GOVERNANCE","recordDays":365,"artifactDays":14}',
  CAPTURES: '{}',
  DUMP_PLACES: '{}',
  ENVELOPE_KEY: 'arn:aws:kms:eu-central-1:111111111111:key/1',
};

function computeMedian(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;
}
