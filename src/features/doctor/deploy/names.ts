import type { createResourceExistenceChecks } from '#aws/account/account-before-deploy.ts';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { getRegionIfUsedInNames } from '#config/aws/named-region.ts';
import type { Config } from '#config/schema.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import {
  getDashboardName,
  getDeliveryRoleName,
  getIdentitiesSecretName,
  getKeyAlias,
  getReadBackRoleName,
  getSecondVaultRoleName,
  getSnapshotSharingRoleName,
  getTokenSecretName,
} from '#core/aws/deployed-names.ts';
import { listNodesWithTokenSecret } from '#core/aws/token-secrets.ts';
import { type CheckFinding, toFailFinding, toOkFinding } from '#core/checks/results.ts';
import { getComponentSecretName } from '#core/sets/identities-secret.ts';
import { catchAccessDeniedAsWarning, type DeployCheck } from './check.ts';

/** Looks up names in an AWS account. Each function rejects with a `LedgerholdError` that names AWS's error. */
export type AccountNames = ReturnType<typeof createResourceExistenceChecks> & {
  /** CloudWatch dashboards are global, like IAM roles, so this finds those of any Region's deployment. */
  readonly hasDashboard: (name: string) => Promise<boolean>;
};

/** Checks that the stack's fixed names for dashboards, roles and secrets are free: else CloudFormation would fail. */
export const createNameAvailabilityCheck = (
  openAccountLookup: (region?: string) => Promise<AccountNames>,
): DeployCheck => ({
  id: 'names',
  title: 'names in the account',
  run: async ({ config }) => {
    const { network, aws } = config;
    if (aws === undefined) return [];
    const dashboard = getFixedDashboardName(config);
    const roles = listFixedRoleNames(config);
    const secrets = listNewSecretNames(config);
    const account = await openAccountLookup(aws.region);
    // The key alias and the state machine are deleted with the main stack, so either shows that it still exists.
    if ((await account.hasKey(getKeyAlias(network, 'Vault'))) || (await account.hasBackupMachine(network)))
      return [toOkFinding(`${network} is deployed already, with its names`)];
    const checks = [
      async () => ((await account.hasDashboard(dashboard)) ? [toNameTakenFinding('dashboard', dashboard)] : []),
      ...roles.map((name) => async () => ((await account.hasRole(name)) ? [toNameTakenFinding('role', name)] : [])),
      ...secrets.map((name) => async () => checkSecretNameIsFree(name, await account.secret(name))),
    ];
    const findings = (await Array.fromAsync(checks, catchAccessDeniedAsWarning)).flat();
    const count = checks.length;
    return findings.length > 0 ? findings : [toOkFinding(count === 1 ? '1 name is free' : `${count} names are free`)];
  },
});

export const getFixedDashboardName = (config: Config): string =>
  getDashboardName(config.network, getRegionIfUsedInNames(config));

/** The roles in the primary account that have fixed names, because other accounts refer to them. */
export function listFixedRoleNames(config: Config): string[] {
  const { network, aws, secondVault, members = [] } = config;
  const region = getRegionIfUsedInNames(config);
  const copies = aws !== undefined && secondVault?.s3 !== undefined && secondVault.s3.endpoint === undefined;
  return [
    ...(members.some((member) => 'account' in member) ? [getDeliveryRoleName(network, region)] : []),
    ...(copies ? [getSecondVaultRoleName, getSnapshotSharingRoleName, getReadBackRoleName] : []).map((getName) =>
      getName(network, region),
    ),
  ];
}

/** The secrets that a new stack creates. */
export function listNewSecretNames(config: Config): string[] {
  const retained = config.aws?.retained?.secrets ?? [];
  const captures = getCaptureSources(config);
  const tokens = listNodesWithTokenSecret(getBackupNodes(config), captures).map((node) =>
    getTokenSecretName(config.network, node),
  );
  const names = Object.entries(captures).flatMap(([node, components]) =>
    Object.entries(components).flatMap(([component, source]) => {
      if ('identities' in source) return [getIdentitiesSecretName(config.network, node)];
      return 'fetched' in source ? [getComponentSecretName(config.network, node, component)] : [];
    }),
  );
  return [...names, ...tokens].filter((name) => !retained.some((arn) => arn.includes(`:secret:${name}-`)));
}

const toNameTakenFinding = (resourceType: string, name: string): CheckFinding =>
  toFailFinding(
    'NAME_TAKEN',
    `the ${resourceType} ${name} exists: the network is deployed in another Region, or an earlier deployment has left the ${resourceType}`,
    `If it is deployed in another Region, write \`regionInNames: true\` under \`aws\`. If not, delete the ${resourceType} if nothing uses it.`,
  );

function checkSecretNameIsFree(name: string, state: Awaited<ReturnType<AccountNames['secret']>>): CheckFinding[] {
  if (state === 'none') return [];
  const adoptRemedy = 'Run `ledgerhold init --retained` to adopt what that deployment has left.';
  if (state === 'exists') {
    const remedy = `${adoptRemedy} If its vault is gone, delete the secret: \`aws secretsmanager delete-secret --secret-id ${name} --force-delete-without-recovery\`.`;
    return [toFailFinding('SECRET_EXISTS', `the secret ${name} of an earlier deployment exists`, remedy)];
  }
  const remedy = `First run \`aws secretsmanager restore-secret --secret-id ${name}\`. ${adoptRemedy}`;
  return [
    toFailFinding(
      'SECRET_BEING_DELETED',
      `the secret ${name} is being deleted, and its name is taken until then`,
      remedy,
    ),
  ];
}
