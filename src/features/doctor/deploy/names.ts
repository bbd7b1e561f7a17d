import { getCaptureSources } from '../../../config/capture-sources.ts';
import { getRegionForNames } from '../../../config/named-region.ts';
import type { Config } from '../../../config/schema.ts';
import {
  getDashboardName,
  getDeliveryRoleName,
  getIdentitiesSecretName,
  getKeyAlias,
  getSecondSnapshotsRoleName,
  getSecondVaultRoleName,
} from '../../../core/deployed-names.ts';
import { getComponentSecretName } from '../../../core/sets/identities-secret.ts';
import { type Finding, fail, ok } from '../check.ts';
import { type DeployCheck, findingsIfAllowed } from './check.ts';

/** What an account says about names. Each rejects with a `LedgerholdError` that names AWS's error. */
export interface AccountNames {
  /** In any Region: an account's roles have none. */
  readonly hasRole: (name: string) => Promise<boolean>;
  /** In any Region, too. */
  readonly hasDashboard: (name: string) => Promise<boolean>;
  /** Never reads a value. */
  readonly secret: (name: string) => Promise<'none' | 'exists' | 'being deleted'>;
  readonly hasKey: (alias: string) => Promise<boolean>;
  readonly hasBackupMachine: (network: string) => Promise<boolean>;
}

/** Dashboards, roles and secrets with fixed names do not exist yet. CloudFormation could not create them. */
export const namesCheckWith = (open: (region?: string) => Promise<AccountNames>): DeployCheck => ({
  id: 'names',
  title: 'names in the account',
  run: async ({ loaded: { config } }) => {
    const { network, aws } = config;
    if (aws === undefined) return [];
    const dashboard = dashboardOf(config);
    const roles = rolesOf(config);
    const secrets = secretsOf(config);
    const account = await open(aws.region);
    // Both are deleted with the first stack.
    if ((await account.hasKey(getKeyAlias(network, 'Vault'))) || (await account.hasBackupMachine(network)))
      return [ok(`${network} is deployed already, with its names`)];
    const findings: Finding[] = [];
    const look = async (has: (name: string) => Promise<boolean>, kind: string, name: string) =>
      findings.push(...(await findingsIfAllowed(async () => ((await has(name)) ? [taken(kind, name)] : []))));
    await look(account.hasDashboard, 'dashboard', dashboard);
    for (const name of roles) await look(account.hasRole, 'role', name);
    for (const name of secrets) {
      findings.push(...(await findingsIfAllowed(async () => ofSecret(name, await account.secret(name)))));
    }
    const count = 1 + roles.length + secrets.length;
    return findings.length > 0 ? findings : [ok(count === 1 ? '1 name is free' : `${count} names are free`)];
  },
});

export const dashboardOf = (config: Config): string => getDashboardName(config.network, getRegionForNames(config));

/** The roles of the first account that others name, so that their names are fixed. */
export function rolesOf(config: Config): string[] {
  const { network, aws, secondVault, members = [] } = config;
  const region = getRegionForNames(config);
  const copies = aws !== undefined && secondVault?.s3 !== undefined && secondVault.s3.endpoint === undefined;
  return [
    ...(members.some((member) => 'account' in member) ? [getDeliveryRoleName(network, region)] : []),
    ...(copies ? [getSecondVaultRoleName(network, region), getSecondSnapshotsRoleName(network, region)] : []),
  ];
}

/** The secrets that a new stack creates. */
export function secretsOf(config: Config): string[] {
  const left = config.aws?.retained?.secrets ?? [];
  const names = Object.entries(getCaptureSources(config)).flatMap(([node, components]) =>
    Object.entries(components).flatMap(([component, source]) => {
      if ('identities' in source) return [getIdentitiesSecretName(config.network, node)];
      return 'fetched' in source ? [getComponentSecretName(config.network, node, component)] : [];
    }),
  );
  return names.filter((name) => !left.some((arn) => arn.includes(`:secret:${name}-`)));
}

const taken = (kind: string, name: string): Finding =>
  fail(
    `the ${kind} ${name} exists: the network is deployed in another Region, or an earlier deployment has left the ${kind}`,
    `If it is deployed in another Region, write \`regionInNames: true\` under \`aws\`. If not, delete the ${kind} if nothing uses it.`,
  );

function ofSecret(name: string, state: Awaited<ReturnType<AccountNames['secret']>>): Finding[] {
  if (state === 'none') return [];
  const takeUp = 'Run `ledgerhold init --retained` to go on with what that deployment has left.';
  if (state === 'exists') {
    const remedy = `${takeUp} If its vault is gone, delete the secret: \`aws secretsmanager delete-secret --secret-id ${name} --force-delete-without-recovery\`.`;
    return [fail(`the secret ${name} of an earlier deployment exists`, remedy)];
  }
  const remedy = `First run \`aws secretsmanager restore-secret --secret-id ${name}\`. ${takeUp}`;
  return [fail(`the secret ${name} is being deleted, and its name is taken until then`, remedy)];
}
