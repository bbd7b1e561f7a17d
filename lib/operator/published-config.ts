import { Annotations, Duration, Stack, Token } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { removeSecretsForStack } from '#config/aws/for-stack.ts';
import { omitRecoveryMark } from '#config/aws/recovery-mark.ts';
import { formatConfig } from '#config/yaml/format.ts';
import { parseWithSourceMap } from '#config/yaml/source-map.ts';
import { maskSecrets } from '#config/yaml/without-secrets.ts';
import { CONFIG_OUTPUT } from '#core/aws/deployed-names.ts';
import { storeDeployedConfig } from '#lambdas/store-config/contract.ts';
import { Alarms } from '../alarms/alarms.ts';
import { addStackOutput } from '../app/aws-target.ts';
import { countTokens, ensureScheduleStack, isInCrowdedStack } from '../app/crowded.ts';
import type { Settings } from '../props.ts';
import type { LedgerBackup } from '../sets/ledger-backup.ts';
import { scheduleHourlyCall } from '../steps/schedule-starts.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import { getSigningEnvironment, type Storage } from '../storage/storage.ts';

export interface PublishedConfigProps {
  /** The config as it was written. Its strings may be tokens. */
  readonly document: Settings;
  readonly earlierKeys: readonly string[] | undefined;
  readonly recipients: readonly string[] | undefined;
}

/** EventBridge Scheduler's limit for an input. */
const MAX_INPUT_BYTES = 256 * 1024;
/** The mean by which the ids, names and ARNs of a config are longer than their tokens, rounded up. */
const EXTRA_BYTES_PER_TOKEN = 50;
/** Up to this size, a template has room for the config twice, and released versions expect plain JSON. */
const LARGE_CHARACTERS = 100_000;

/** The config with the deployment's vault and keys: as a stack output for `--stack`, and signed in the vault. */
export class PublishedConfig extends Construct {
  /** Why the config is not published, with the remedy. */
  readonly problem: string | undefined;

  constructor(scope: Construct, id: string, { storage, watch }: LedgerBackup, props: PublishedConfigProps) {
    super(scope, id);
    const stack = Stack.of(this);
    const whole = parseWithSourceMap('', JSON.stringify(addDeployedValues(storage, props))).root as object;
    // Nothing here can encrypt, so the vault's copy lacks all that can hold a secret.
    const { document: config, omitted } = maskSecrets(omitRecoveryMark(whole));
    const input = JSON.stringify({ config, omitted });
    const deployedBytes = Buffer.byteLength(input) + EXTRA_BYTES_PER_TOKEN * countTokens(input);
    if (deployedBytes > MAX_INPUT_BYTES) {
      const warning = `the config has about ${deployedBytes} bytes, and at most ${MAX_INPUT_BYTES} can be published, so \`--stack\` and the recovery workflow do not work, and the vault has no copy. Divide the nodes between two networks: see docs/fleet.md.`;
      Annotations.of(this).addWarningV2('ledgerhold:config-too-large', warning);
      this.problem = warning;
      return;
    }

    const isCrowded = isInCrowdedStack(this);
    const isLarge = formatConfig(config).length > LARGE_CHARACTERS;
    const forStack = removeSecretsForStack(whole);
    const output = isCrowded && isLarge ? formatWithAliases(stack, forStack) : stack.toJsonString(forStack);
    addStackOutput(this, CONFIG_OUTPUT, output);

    const first = hasMachine(props.document) ? ['format.json'] : [];
    const { lambda } = new StepLambda(this, 'Store', {
      step: storeDeployedConfig,
      timeout: Duration.minutes(1),
      environment: getSigningEnvironment(storage),
      grant: (role) => {
        storage.grant(role, {
          read: ['format.json', 'keys/*', 'configs/*'],
          writeOnce: [...first, 'keys/*', 'configs/*'],
        });
        storage.grantSigning(role, 'It signs the config, so that a new machine can trust it.');
      },
    });
    scheduleHourlyCall(this, 'lambda:InvokeFunction', lambda.functionArn, {
      description: `Ledgerhold: stores the config of ${storage.network} with its backups`,
      because: 'The schedule has the config stored.',
      input: stack.toJsonString({ config, omitted }),
      scheduleScope: isCrowded || isLarge ? ensureScheduleStack(this) : this,
    });
    new Alarms(this, 'Alarms', { network: storage.network, topics: watch.topics, nodes: [], storeConfig: lambda });
  }
}

const hasMachine = ({ nodes }: Settings): boolean => Array.isArray(nodes) && nodes.some((node) => 'machine' in node);

const JSON_STRING = /"(?:[^"\\]|\\.)*"/g;

/** JSON in which a repeated token, such as a subnet's id, is a YAML alias. The template then imports it only once. */
function formatWithAliases(stack: Stack, document: object): string {
  const anchors = new Map<string, string>();
  return JSON.stringify(document).replaceAll(JSON_STRING, (quoted) => {
    if (!Token.isUnresolved(quoted)) return quoted;
    if (anchors.has(quoted)) return ` *${anchors.get(quoted)} `;

    const anchor = `a${anchors.size}`;
    anchors.set(quoted, anchor);
    return ` &${anchor} ${stack.toJsonString(JSON.parse(quoted))}`;
  });
}

function addDeployedValues(storage: Storage, { document, earlierKeys, recipients }: PublishedConfigProps): object {
  const { account, region } = Stack.of(storage);
  // A role that restores must be able to open what a machine has encrypted.
  const ofMachines = recipients !== undefined && hasMachine(document) && { encryptionKey: storage.envelopeKey.keyArn };
  return {
    ...document,
    aws: { ...(document['aws'] as object | undefined), account, region, ...ofMachines },
    vault: { s3: { bucket: storage.bucket.bucketName, prefix: storage.network, region } },
    signing: { kms: storage.signingKey.keyArn, ...(earlierKeys && { earlier: earlierKeys }) },
    encryption: recipients === undefined ? { kms: storage.envelopeKey.keyArn } : { recipients },
  };
}
