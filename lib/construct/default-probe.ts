import type { IVpc, SubnetSelection } from 'aws-cdk-lib/aws-ec2';
import type { Construct } from 'constructs';
import { listUnreachedServices } from '../network/api-routes.ts';
import type { ComponentProps, Database, LedgerholdProps, NodeProps, ProbeProps } from '../props.ts';
import { findOwnSecret, listComponents } from './components.ts';
import { findVpc, selectSubnets } from './node-networks.ts';
import { isDatabase, isSecret } from './prop-values.ts';

/** `needs`: what the app must get besides the prop `probe`, each as the object of "add". */
export type DefaultProbe = { readonly placement: ProbeProps } | { readonly needs: readonly string[] };

/** More logins may not fit into the 4 KB of a function's environment. */
const MAX_DATABASES = 10;

type RdsComponent = ComponentProps & { readonly database: Database };

export const listRdsComponents = (node: NodeProps): RdsComponent[] =>
  listComponents(node).filter((each): each is RdsComponent => isDatabase(each.database));

/** Places a probe only where the app shows that it can work. `parts`: the result of `findNetworkParts`. */
export function planDefaultProbe(node: NodeProps, network: LedgerholdProps, parts: readonly Construct[]): DefaultProbe {
  const components = listRdsComponents(node);
  const databases = components.map(({ database }) => database);
  const [ofDatabases, ...otherVpcs] = new Set(databases.flatMap((each) => findVpc(each) ?? []));
  const vpc = ofDatabases ?? node.vpc;
  const vpcSubnets = vpc === node.vpc ? node.vpcSubnets : { onePerAz: true };

  const needs: string[] = [];
  if (!components.every(hasLogin)) needs.push('`positions: { secret }` to each component whose database has no secret');
  if (otherVpcs.length > 0 || !databases.every(canOpen))
    needs.push('rules that admit the construct’s `connections` to the databases');

  const unreached = vpc === undefined ? [] : listUnreached(parts, { vpc, vpcSubnets }, ['rds', 'secretsmanager']);
  if (unreached.length > 0) needs.push(describeRoute('the private subnets of the databases’ VPC', unreached));
  if (!reachesLambda(parts, node)) needs.push(describeRoute('the node’s subnets', ['lambda']));
  if (!reachesLambda(parts, network)) needs.push(FUNCTION_ROUTE);

  // The keys in `settings` may name other databases and logins than the props do.
  const isPlain = node.settings?.['components'] === undefined && components.length <= MAX_DATABASES;
  if (vpc === undefined || needs.length > 0 || !isPlain) return { needs };
  return { placement: { vpc, ...(vpcSubnets && { vpcSubnets }) } };
}

const describeRoute = (where: string, services: readonly string[]): string =>
  `a NAT gateway, or VPC endpoints for ${services.join(', ')}, to ${where}`;

export const FUNCTION_ROUTE: string = describeRoute('the subnets of the construct’s `vpc`', ['lambda']);

interface Subnets {
  readonly vpc?: IVpc | undefined;
  readonly vpcSubnets?: SubnetSelection | undefined;
}

/** Whether functions that run there can invoke another. */
export const reachesLambda = (parts: readonly Construct[], where: Subnets): boolean =>
  listUnreached(parts, where, ['lambda']).length === 0;

function listUnreached(parts: readonly Construct[], { vpc, vpcSubnets }: Subnets, services: string[]): string[] {
  // What is not a VPC is refused where it is placed.
  if (typeof vpc?.selectSubnets !== 'function') return [];
  if (vpcSubnets?.subnets === undefined && vpc.privateSubnets.length + vpc.isolatedSubnets.length === 0)
    return services;

  const { subnets, hasPublic, isPendingLookup } = selectSubnets(vpc.node.path, vpc, vpcSubnets);
  if (isPendingLookup) return [];
  return hasPublic ? services : listUnreachedServices(parts, vpc, subnets, services);
}

function hasLogin({ database, positions = {} }: RdsComponent): boolean {
  const { secret = findOwnSecret(database), iamUser } = { ...positions };
  // Released apps may have the config's own keys here, with a login that no function can read.
  const hasConfigKeys = ['url', 'password'].some((key) => key in Object(positions));
  return iamUser !== undefined || (!hasConfigKeys && isSecret(secret) && secret.secretFullArn !== undefined);
}

const canOpen = ({ connections }: Database): boolean =>
  connections.defaultPort !== undefined && connections.securityGroups.length > 0;
