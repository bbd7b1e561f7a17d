import { S3Client } from '@aws-sdk/client-s3';
import { createS3Vault } from '#aws/s3/vault.ts';
import { APP_READING_STEP } from '#core/restore/outcome.ts';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { NODE } from './deployment.ts';

const formatSeconds = (from: string, to: string): string =>
  `${((Date.parse(to) - Date.parse(from)) / 1000).toFixed(1)} s`;

/** How long the last recovery has waited for the app to read, and how long it took to finish, which lists the users. */
export async function describeCheckTimes(example: ExampleApp): Promise<string> {
  const client = new S3Client({ ...example.ministack.connection, forcePathStyle: true });
  const vault = createS3Vault({ client, bucket: await example.findResource('S3::Bucket', /Vault/), prefix: 'acme' });
  const finished = (await readRestoreLog(vault, NODE)).findLast(({ run }) => run?.state === 'finished');

  const steps = finished?.run?.steps ?? [];
  const index = steps.findIndex(({ id }) => id === `${APP_READING_STEP}${NODE}`);
  const before = steps[index - 1];
  const reading = steps[index];
  const last = steps.at(-1);
  if (finished === undefined || before === undefined || reading === undefined || last === undefined)
    throw new Error('the recovery has not checked that the app reads the ledger');

  return `app seen to read in ${formatSeconds(before.at, reading.at)}, finished in ${formatSeconds(last.at, finished.at)}`;
}
