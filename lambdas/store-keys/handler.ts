import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { readSecretVersion } from '#aws/secrets/key-secrets.ts';
import { KEY_SECRETS, listKeySecretArns } from '#core/chain/key-secrets.ts';
import { serve } from '../serve.ts';
import { createChainOpener } from '../shared/chain-opener.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { storeKeys } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(storeKeys, run, (env, journal, { keySecrets = [], recipients = [] }) => ({
  ...createVaultPorts(env),
  warn: (text: string) => journal.note(text, {}),
  signer: createLambdaSigner(env.SIGNING_KEY),
  openChain: createChainOpener(env),
  keySecrets: { arns: listKeySecretArns(keySecrets, process.env[KEY_SECRETS]), recipients, read: readSecretVersion },
}));
