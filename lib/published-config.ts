import { Annotations, Duration, Stack } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { storeDeployedConfig } from '../lambdas/store-config/contract.ts';
import { removeSecretsForStack } from '../src/config/for-stack.ts';
import { parseWithSourceMap } from '../src/config/source-map.ts';
import { removeSecrets } from '../src/config/without-secrets.ts';
import { CONFIG_OUTPUT } from '../src/core/deployed-names.ts';
import { Alarms } from './alarms/alarms.ts';
import { addStackOutput } from './aws-target.ts';
import type { Settings } from './props.ts';
import { scheduleHourlyCall } from './schedule-starts.ts';
import type { LedgerBackup } from './sets/ledger-backup.ts';
import { StepLambda } from './step-lambda.ts';
import { getSigningEnvironment, type Storage } from './storage.ts';

export interface PublishedConfigProps {
  /** The config as it was written. Its strings may be tokens. */
  readonly document: Settings;
  readonly earlierKeys: readonly string[] | undefined;
  readonly recipients: readonly string[] | undefined;
}

/** The template has the config twice, and may have 1 MB. */
const MAX_CHARACTERS = 100_000;

/** The config with the deployment's vault and keys: as a stack output for `--stack`, and signed in the vault. */
export class PublishedConfig extends Construct {
  constructor(scope: Construct, id: string, { storage, watch }: LedgerBackup, props: PublishedConfigProps) {
    super(scope, id);
    // Nothing here can encrypt, so the vault's copy lacks all that can hold a secret.
    const whole = JSON.stringify(addDeployedValues(storage, props));
    const { text, omitted } = removeSecrets(whole);
    if (text.length > MAX_CHARACTERS) {
      const warning = 'the config is too large to publish, so `--stack` does not work: keep a copy outside the account';
      Annotations.of(this).addWarningV2('ledgerhold:config-too-large', warning);
      return;
    }
    const stack = Stack.of(this);
    const config = parseWithSourceMap('', text).root;
    addStackOutput(this, CONFIG_OUTPUT, stack.toJsonString(parseWithSourceMap('', removeSecretsForStack(whole)).root));
    const { lambda } = new StepLambda(this, 'Store', {
      step: storeDeployedConfig,
      timeout: Duration.minutes(1),
      environment: getSigningEnvironment(storage),
      grant: (role) => {
        storage.grant(role, { read: ['format.json', 'keys/*', 'configs/*'], writeOnce: ['keys/*', 'configs/*'] });
        storage.grantSigning(role, 'It signs the config, so that a new machine can trust it.');
      },
    });
    scheduleHourlyCall(this, 'lambda:InvokeFunction', lambda.functionArn, {
      description: `Ledgerhold: stores the config of ${storage.network} with its backups`,
      because: 'The schedule has the config stored.',
      input: stack.toJsonString({ config, omitted }),
    });
    new Alarms(this, 'Alarms', { network: storage.network, topics: watch.topics, nodes: [], storeConfig: lambda });
  }
}

function addDeployedValues(storage: Storage, { document, earlierKeys, recipients }: PublishedConfigProps): object {
  const { account, region } = Stack.of(storage);
  return {
    ...document,
    aws: { ...(document['aws'] as object | undefined), account, region },
    vault: { s3: { bucket: storage.bucket.bucketName, prefix: storage.network, region } },
    signing: { kms: storage.signingKey.keyArn, ...(earlierKeys && { earlier: earlierKeys }) },
    encryption: recipients === undefined ? { kms: storage.envelopeKey.keyArn } : { recipients },
  };
}
