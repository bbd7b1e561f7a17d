import { Annotations, AspectPriority, Aspects } from 'aws-cdk-lib';
import { CfnRoute, CfnSubnet, CfnVPCEndpoint, type ISubnet, type IVpc, Subnet } from 'aws-cdk-lib/aws-ec2';
import type { Construct } from 'constructs';
import {
  describeMissingRoutes,
  findRouteGap,
  getEndpointName,
  listBlockingEndpoints,
  MESSAGE_SERVICES,
  type RouteNeeds,
  type SubnetRoutes,
} from '#core/aws/vpc-routes.ts';
import { addRefusal } from '../refusals.ts';
import { isRegionKnown } from './known-region.ts';

/** The services, such as `rds`, for which none of the given constructs is an endpoint in the VPC. */
export function listMissingEndpoints(all: readonly Construct[], vpcId: string, services: readonly string[]): string[] {
  const endpoints = all.filter((each) => each instanceof CfnVPCEndpoint).filter((each) => each.vpcId === vpcId);
  const present = JSON.stringify(endpoints.map(({ stack, serviceName }) => stack.resolve(serviceName)));
  return services.filter((each) => ![`.${each}"`, `"${each}"`].some((end) => present.includes(end)));
}

const networkParts = new WeakMap<Construct, readonly Construct[]>();

/** The app's subnets, routes and endpoints so far. */
export const findNetworkParts = (root: Construct): readonly Construct[] =>
  root.node.findAll().filter((each) => [Subnet, CfnRoute, CfnVPCEndpoint].some((type) => each instanceof type));

/** Searching the app again for each probe would take quadratic time. */
const listNetworkParts = (root: Construct): readonly Construct[] =>
  networkParts.getOrInsertComputed(root, findNetworkParts);

/** The services to which one of the subnets has no known route. An imported subnet has one if it is private. */
export function listUnreachedServices(
  parts: readonly Construct[],
  vpc: IVpc,
  subnets: readonly ISubnet[],
  services: readonly string[],
): string[] {
  const missing = subnets.flatMap((subnet) => {
    const routes = findSubnetRoutes(parts, subnet.subnetId);
    if (routes === undefined && vpc.privateSubnets.includes(subnet)) return [];
    return findRouteGap({ services }, routes)?.missing ?? [];
  });
  return [...new Set(missing)];
}

interface RouteSubject {
  /** What runs in the subnets, as the subject of a sentence. */
  readonly caller: string;
  readonly warningId: string;
  /** The prop that selects the subnets. */
  readonly prop?: string;
}

/**
 * Fails the synthesis if a subnet is known to have no route to one of the services, and warns if that is unknown.
 * Runs as a validation, because an app may add routes and endpoints until then.
 */
export function requireRoutes(
  scope: Construct,
  { caller, warningId, prop = 'vpcSubnets' }: RouteSubject,
  subnetIds: readonly string[],
  needs: RouteNeeds,
): void {
  const { root } = scope.node;
  // An aspect runs before the validations of each synthesis, and an app may change between two.
  Aspects.of(scope).add({ visit: () => networkParts.delete(root) }, { priority: AspectPriority.READONLY });
  const validate = (): string[] => {
    const all = listNetworkParts(root);
    const routes = subnetIds.map((id) => findSubnetRoutes(all, id));
    checkCopyRoutes(scope, needs, routes);
    if (needs.sendsMessages === true) checkMessageRoutes(scope, routes);

    const gaps = routes.flatMap((each) => findRouteGap({ ...needs, copyRegions: [] }, each) ?? []);
    const gap = gaps.find(({ isCertain }) => isCertain) ?? gaps[0];
    if (gap === undefined) return [];

    const missing = describeMissingRoutes(gap);
    const refusal = `${caller} would run in isolated subnets. Add ${missing}, or choose other \`${prop}\`.`;
    const warning = `${caller} runs in subnets whose routes this app does not know. Check that they have ${missing}.`;
    // An error of the validation would hide the refusals for other subnets until the next synthesis.
    if (gap.isCertain) addRefusal(scope, 'ledgerhold:no-way-out', refusal);
    else Annotations.of(scope).addWarningV2(warningId, warning);
    return [];
  };
  scope.node.addValidation({ validate });
}

/** Refuses subnets from which copies to another Region are known to fail, and warns if that is unknown. */
function checkCopyRoutes(scope: Construct, needs: RouteNeeds, routes: readonly (SubnetRoutes | undefined)[]): void {
  const { copyRegions = [] } = needs;
  const canCopy = (each: SubnetRoutes | undefined): boolean =>
    each?.hasDefaultRoute === true && listBlockingEndpoints(needs, each).length === 0;
  if (copyRegions.length === 0 || routes.every(canCopy)) return;

  const endpoints = copyRegions.map((region) => getEndpointName(region, 's3')).join(', ');
  const text = `copies to ${copyRegions.join(', ')} do not work through VPC endpoints. The functions’ subnets need a NAT gateway or another default route, and their VPC must not have the endpoint ${endpoints}. See docs/organization.md#copies-to-another-region.`;
  const isCertain = routes.some(
    (each) => each?.hasOtherRoutes === false || listBlockingEndpoints(needs, each).length > 0,
  );

  const id = 'ledgerhold:cross-region-copies';
  if (!isRegionKnown(scope))
    Annotations.of(scope).addWarningV2(id, `the stack has no \`env\`. If it is deployed in another Region, ${text}`);
  else if (isCertain) addRefusal(scope, id, text);
  else Annotations.of(scope).addWarningV2(id, text);
}

/** Only warns, because backups and alarms do not need these services. */
function checkMessageRoutes(scope: Construct, routes: readonly (SubnetRoutes | undefined)[]): void {
  const missing = new Set(routes.flatMap((each) => findRouteGap({ services: MESSAGE_SERVICES }, each)?.missing ?? []));
  if (missing.size === 0) return;

  const text = `\`notify.emails\` get alarms, but no messages with their causes, unless the functions’ subnets have a NAT gateway or a VPC endpoint for ${[...missing].join(', ')}. \`ledgerhold notify test --stack\` tests the route.`;
  Annotations.of(scope).addWarningV2('ledgerhold:message-routes', text);
}

/** `requireRoutes` for a probe, or for the step that invokes it. */
export const requireApiRoutes = (
  scope: Construct,
  caller: string,
  subnetIds: readonly string[],
  services: readonly string[],
): void => requireRoutes(scope, { caller, warningId: 'ledgerhold:probe-routes' }, subnetIds, { services });

/** Undefined if the app does not define the subnet. */
function findSubnetRoutes(all: readonly Construct[], subnetId: string): SubnetRoutes | undefined {
  const subnet = all.filter((each) => each instanceof Subnet).find((each) => each.subnetId === subnetId);
  const resource = subnet?.node.defaultChild;
  if (subnet === undefined || !(resource instanceof CfnSubnet)) return undefined;

  const routes = all
    .filter((each) => each instanceof CfnRoute)
    .filter(({ routeTableId }) => routeTableId === subnet.routeTable.routeTableId);
  const withPrivateDns = all.filter((each) => each instanceof CfnVPCEndpoint && each.privateDnsEnabled === true);
  return {
    hasDefaultRoute: routes.some(({ destinationCidrBlock }) => destinationCidrBlock === '0.0.0.0/0'),
    hasOtherRoutes: routes.length > 0,
    hasEndpoint: (service) => listMissingEndpoints(all, resource.vpcId, [service]).length === 0,
    hasPrivateDns: (service) => listMissingEndpoints(withPrivateDns, resource.vpcId, [service]).length === 0,
  };
}
