import { createLambdaExecutionsClient } from '#aws/deployment/executions.ts';
import { createLambdaSigner } from '#aws/kms/kms-signer.ts';
import { readSecretVersion } from '#aws/secrets/key-secrets.ts';
import { KEY_SECRETS, listKeySecretArns } from '#core/chain/key-secrets.ts';
import { serve } from '../serve.ts';
import { withBundledGenesis } from '../shared/bundled-genesis.ts';
import { createChainOpener } from '../shared/chain-opener.ts';
import { createVaultPorts } from '../vault-ports.ts';
import { sealChain } from './contract.ts';
import { run } from './run.ts';

export const handler = serve(sealChain, run, (env, journal, { genesis, keySecrets = [], recipients = [] }) => ({
  ...createVaultPorts(env),
  journal,
  warn: (text: string) => journal.note(text, {}),
  signer: createLambdaSigner(env.SIGNING_KEY),
  openChain: withBundledGenesis(createChainOpener(env), genesis, journal),
  keySecrets: { arns: listKeySecretArns(keySecrets, process.env[KEY_SECRETS]), recipients, read: readSecretVersion },
  ...(env.DELIVERIES !== '' && { deliveries: createLambdaExecutionsClient(env.DELIVERIES) }),
}));
