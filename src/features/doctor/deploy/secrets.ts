import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { findSecretReferences } from '#config/secrets.ts';
import { type CheckFinding, toFailFinding, toOkFinding } from '#core/checks/results.ts';
import { catchAccessDeniedAsWarning, type DeployCheck } from './check.ts';
import type { AccountNames } from './names.ts';

/** Checks that the nodes' secrets exist in the Region and account of the AWS backup workflow. Never reads a value. */
export const createReferencedSecretsExistCheck = (
  openSecretLookup: (region?: string) => Promise<Pick<AccountNames, 'secret'>>,
): DeployCheck => ({
  id: 'secrets',
  title: 'secrets of the nodes',
  run: async ({ config }) => {
    const named = mapSecretIdsToConfigPaths(config);
    if (named.size === 0) return [];
    const { secret } = await openSecretLookup(config.aws?.region);
    const findings: CheckFinding[] = [];
    for (const [id, path] of named) {
      const misplaced = checkSecretLocation(config, id, path);
      findings.push(
        ...(misplaced ?? (await catchAccessDeniedAsWarning(async () => checkSecretExists(id, path, await secret(id))))),
      );
    }
    return findings.length > 0 ? findings : [toOkFinding(`all ${named.size} exist`)];
  },
});

/** Maps the ARN or name of each Secrets Manager secret to the first path in the config that refers to it. */
function mapSecretIdsToConfigPaths({ nodes }: Config): ReadonlyMap<string, string> {
  const named = new Map<string, string>();
  for (const { path, secret } of findSecretReferences(nodes, 'nodes')) {
    const id = secret.secretsManager;
    if (id !== undefined && !named.has(id)) named.set(id, path);
  }
  for (const [index, node] of nodes.entries()) {
    const arns = isChainNode(node) ? (node.restore?.keySecrets ?? []) : [];
    for (const arn of arns) named.set(arn, `nodes[${index}].restore.keySecrets`);
  }
  return named;
}

/**
 * Reports a secret in another Region or account: the steps call Secrets Manager in their own Region, and the AWS managed
 * key decrypts only for its own account.
 */
function checkSecretLocation({ aws }: Config, secretId: string, configPath: string): CheckFinding[] | undefined {
  const [, , , region, account] = secretId.startsWith('arn:') ? secretId.split(':') : [];
  if (aws === undefined || region === undefined || account === undefined) return undefined;
  if (region === aws.region && account === aws.account) return undefined;
  const text = `${configPath}: the secret ${secretId} is in ${region} of account ${account}, and the steps run in ${aws.region} of ${aws.account}`;
  return [toFailFinding('SECRET_ELSEWHERE', text, 'Store it there too, and name that secret in the config.')];
}

function checkSecretExists(
  secretId: string,
  configPath: string,
  state: Awaited<ReturnType<AccountNames['secret']>>,
): CheckFinding[] {
  if (state === 'exists') return [];
  if (state === 'none')
    return [
      toFailFinding(
        'SECRET_MISSING',
        `${configPath}: there is no secret ${secretId}`,
        'Create it, or correct its ARN.',
      ),
    ];
  const remedy = `Run \`aws secretsmanager restore-secret --secret-id ${secretId}\`, or name another.`;
  return [toFailFinding('SECRET_BEING_DELETED', `${configPath}: the secret ${secretId} is being deleted`, remedy)];
}
