import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { expect } from '@jest/globals';
import type * as z from 'zod';
import { RecoverJson } from '#protocols/canton/splice/disaster/json.ts';
import { parseParticipantId } from '#protocols/canton/splice/disaster/participant-ids.ts';
import type { AppSettings } from './config.ts';
import { NODE } from './deployment.ts';
import type { RdsSite } from './rds-site.ts';
import type { Recovered } from './restore.ts';

/** What `splice recover` prints. */
type Advice = z.infer<typeof RecoverJson>;

async function readStoredIdentities({ example }: RdsSite): Promise<string> {
  const secrets = new SecretsManagerClient(example.ministack.connection);
  const request = new GetSecretValueCommand({ SecretId: `ledgerhold/acme/${NODE}/identities` });
  const { SecretString = '' } = await secrets.send(request);
  return gunzipSync(Buffer.from(JSON.parse(SecretString).gzip, 'base64')).toString();
}

export async function runSpliceRecover({ example }: RdsSite): Promise<Advice> {
  const file = join(example.ministack.home, 'identities.json');
  await rm(file, { force: true });
  const printed = await example.runOnCall('splice', 'recover', '--node', NODE, '--identity', 'kms', '--to', file);
  if (printed.ok !== true) throw new Error(`\`splice recover\` has failed: ${JSON.stringify(printed)}`);
  return RecoverJson.parse(printed);
}

/** The settings that the printed options of `start.sh` make. */
export const toAppSettings = ({ participant, partyHint, file }: Advice): AppSettings => ({
  onboardingSecret: '',
  participantName: parseParticipantId(participant).name,
  partyHint,
  identitiesFile: file,
});

export function toRecovered({ wallets, notices }: Advice): Recovered {
  const mayPayTwice = notices.some(({ code }) => code === 'DUPLICATE_PAYMENTS');
  return { steps: [], facts: [], wallets, notices, mayPayTwice };
}

/** Follows `splice recover`, up to the step that deals with the wallet users. The databases must be empty. */
export async function onboardAgain(site: RdsSite): Promise<Recovered> {
  const advice = await runSpliceRecover(site);
  expect(await readFile(advice.file, 'utf8')).toBe(await readStoredIdentities(site));

  site.validator.settings = toAppSettings(advice);
  await site.validator.start();
  return toRecovered(advice);
}
