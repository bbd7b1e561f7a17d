import { CloudFormationClient, DescribeStacksCommand, GetTemplateCommand } from '@aws-sdk/client-cloudformation';
import { CONFIG_OUTPUT, isTokenSecretName } from '#core/aws/deployed-names.ts';
import { defineError } from '#core/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callAws, type ErrorRules, translateAwsError } from '../clients/translate-error.ts';

/** There is no such stack, or it has not exactly one config. */
export const NoStackConfig = defineError('NoStackConfig', 'usage');
export const StackUnreadable = defineError('StackUnreadable', 'external');

export interface StackConfig {
  /** The ARN, which differs for stacks of one name in other accounts and Regions. */
  readonly stackId: string;
  /** JSON, which for a large network may have YAML aliases. */
  readonly text: string;
  readonly deployedAt: Date;
  /** Such as `UPDATE_IN_PROGRESS`. */
  readonly status: string;
}

const createClient = (name: string) =>
  createAwsClient(CloudFormationClient, buildClientOptions(/^arn:[\w-]+:cloudformation:([\w-]+):/.exec(name)?.[1]));

/** The credentials of a role or of Identity Center know their account, so this needs no call to STS. */
async function describeClientPlace({ config }: CloudFormationClient): Promise<string> {
  const region = await config.region();
  const { accountId } = await config.credentials();
  return ` in ${region}${accountId === undefined ? '' : ` of account ${accountId}`}`;
}

/** Reads the config that a stack has published, by its name or ARN. Rejects with `NoStackConfig` or `StackUnreadable`. */
export async function readStackConfig(name: string): Promise<StackConfig> {
  const client = createClient(name);
  const where = 'Check AWS_PROFILE and AWS_REGION, or give the stack’s ARN.';
  let place = '';
  const rules: ErrorRules = {
    toError: ({ code, reason }) =>
      code === 'ValidationError'
        ? new NoStackConfig(`there is no stack ${name}${place}`, where)
        : new StackUnreadable(
            `the stack ${name}${place} cannot be read: ${reason}`,
            `${where} You need cloudformation:DescribeStacks. If the stack is lost, run \`ledgerhold init --vault URL\`.`,
          ),
  };
  const describe = async () => {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the request fails for the same cause, and reports it
    place = await describeClientPlace(client).catch(() => '');
    return client.send(new DescribeStacksCommand({ StackName: name }));
  };
  const { Stacks: [stack] = [] } = await callAws(rules, describe).finally(() => client.destroy());

  const [only, another] = (stack?.Outputs ?? []).filter(({ OutputKey }) => OutputKey?.includes(CONFIG_OUTPUT));
  if (another !== undefined) {
    const remedy = `Save one of its outputs ${CONFIG_OUTPUT} as a file, and name that with --config.`;
    throw new NoStackConfig(`the stack ${name} has several networks`, remedy);
  }
  if (stack?.StackId === undefined || only?.OutputValue === undefined) {
    const remedy = 'Name the stack that has the vault. If this is the one, deploy it with this version of Ledgerhold.';
    throw new NoStackConfig(`the stack ${name} has no config`, remedy);
  }
  const deployedAt = stack.LastUpdatedTime ?? stack.CreationTime ?? new Date(0);
  return { stackId: stack.StackId, text: only.OutputValue, deployedAt, status: stack.StackStatus ?? '' };
}

/** The values of a stack's outputs whose keys contain `key`. Rejects with `StackUnreadable`. */
export async function readStackOutputs(name: string, region: string, key: string): Promise<string[]> {
  const client = createAwsClient(CloudFormationClient, buildClientOptions(region));
  try {
    const { Stacks: [stack] = [] } = await client.send(new DescribeStacksCommand({ StackName: name }));
    const outputs = (stack?.Outputs ?? []).filter(({ OutputKey }) => OutputKey?.includes(key));
    return outputs.flatMap(({ OutputValue }) => OutputValue ?? []);
  } catch (cause) {
    const remedy = 'You need cloudformation:DescribeStacks.';
    throw translateAwsError(cause, {
      toError: ({ reason }) => new StackUnreadable(`the stack ${name} cannot be read: ${reason}`, remedy),
    });
  } finally {
    client.destroy();
  }
}

const KEPT_TYPES = ['AWS::RDS::DBInstance', 'AWS::RDS::DBCluster', 'AWS::SecretsManager::Secret'];

/** The databases and secrets that the deployed template does not retain. Rejects with `StackUnreadable`. */
export async function listDeletableResources(name: string): Promise<string[]> {
  const client = createClient(name);
  try {
    const { TemplateBody = '' } = await client.send(new GetTemplateCommand({ StackName: name }));
    return Object.entries<Record<string, unknown>>(JSON.parse(TemplateBody).Resources).flatMap(
      ([id, { Type, Properties, DeletionPolicy, UpdateReplacePolicy }]) => {
        const isRetained = String(DeletionPolicy).startsWith('Retain') && UpdateReplacePolicy === 'Retain';
        const mustBeKept = KEPT_TYPES.includes(String(Type)) && !isTokenSecretName(Object(Properties).Name);
        return isRetained || !mustBeKept ? [] : `${id} of ${name}`;
      },
    );
  } catch (cause) {
    const remedy = 'You need cloudformation:GetTemplate.';
    throw translateAwsError(cause, {
      toError: ({ reason }) => new StackUnreadable(`the template of ${name} cannot be read: ${reason}`, remedy),
    });
  } finally {
    client.destroy();
  }
}
