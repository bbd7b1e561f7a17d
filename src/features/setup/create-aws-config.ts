import { readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod';
import { getRegionPartition, parseAccountId, REGION_NAME } from '#core/aws/partitions.ts';
import { getErrorCode } from '#core/errors.ts';
import { ledgers } from '#protocols/ledgers.ts';
import type { BaseContext } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { PACKAGE_ROOT } from '../shared/system/package-root.ts';
import { UsageError } from '../shared/usage-error.ts';
import { type NewConfigRequest, writeNewConfig } from './create-config.ts';
import { writeIfAbsent } from './create-keys.ts';

export const NewAwsConfigJson = z.object({
  file: z.string(),
  protocol: z.string(),
  /** From `AWS_ACCOUNT_ID`. Null if that is not set: the config then has an example. */
  account: z.string().nullable(),
  region: z.string(),
  /** The files of the CDK app that were written. Empty if the folder has a `cdk.json` already. */
  cdkFiles: z.array(z.string()),
});
export type NewAwsConfig = Json<typeof NewAwsConfigJson>;

const EXAMPLE = { account: '111111111111', region: 'eu-central-1' };
const APP_FILE = 'ledgerhold-app.cjs';

/**
 * Writes a config for `cdk deploy`, and a CDK app for it unless the folder has one. Calls nothing, and never overwrites
 * a file. Rejects with `FileExists`, or with `UsageError` if the ledger cannot be backed up on AWS.
 */
export async function writeAwsProject(
  { resolvePath, childEnv: env }: Pick<BaseContext, 'resolvePath' | 'childEnv'>,
  { configFile, protocol: choice }: NewConfigRequest,
): Promise<NewAwsConfig> {
  // A choice that is no ledger is an Ethereum client.
  const [protocol, client] = ledgers.some(({ name }) => name === choice) ? [choice, 'besu'] : ['ethereum', choice];
  const file = resolvePath(configFile);
  const account = parseAccountId(env['AWS_ACCOUNT_ID'] ?? '') ?? null;
  const region =
    [env['AWS_REGION'], env['AWS_DEFAULT_REGION']].find((each) => REGION_NAME.test(each ?? '')) ?? EXAMPLE.region;
  const text = (await readAwsExample(protocol))
    .replace('client: besu', `client: ${client}`)
    .replaceAll(EXAMPLE.account, account ?? EXAMPLE.account)
    .replaceAll(EXAMPLE.region, region)
    .replaceAll('arn:aws:', `arn:${getRegionPartition(region)}:`);
  await writeNewConfig(file, text);
  return { file, protocol, account, region, cdkFiles: await writeCdkApp(file) };
}

async function readAwsExample(protocol: string): Promise<string> {
  const example = ledgers.find(({ name }) => name === protocol)?.example ?? protocol;
  try {
    return await readFile(join(PACKAGE_ROOT, 'examples', example, 'aws.yaml'), 'utf8');
  } catch (error) {
    if (getErrorCode(error) !== 'ENOENT') throw error;
    throw new UsageError(`no stack can back up a ${protocol} node`, 'Leave out --aws, and run `ledgerhold serve`.');
  }
}

/** Resolves to the files that were written: none if the folder has a CDK app. */
export async function writeCdkApp(configFile: string): Promise<string[]> {
  const settingsFile = join(dirname(configFile), 'cdk.json');
  const appFile = join(dirname(configFile), APP_FILE);
  const settings = {
    app: `node ${APP_FILE}`,
    context: { config: basename(configFile), '@aws-cdk/core:defaultCrossStackReferences': 'strong' },
  };
  if (!(await writeIfAbsent(settingsFile, `${JSON.stringify(settings, null, 2)}\n`))) return [];
  return (await writeIfAbsent(appFile, APP)) ? [settingsFile, appFile] : [settingsFile];
}

const APP = `const { App } = require('aws-cdk-lib');
const { createStacks } = require('ledgerhold/cdk');

const app = new App();
createStacks(app, app.node.getContext('config'));
`;
