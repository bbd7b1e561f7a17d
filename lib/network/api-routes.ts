import { Annotations, AspectPriority, Aspects } from 'aws-cdk-lib';
import { CfnRoute, CfnSubnet, CfnVPCEndpoint, Subnet } from 'aws-cdk-lib/aws-ec2';
import type { Construct } from 'constructs';

/** The services, such as `rds`, for which none of the given constructs is an endpoint in the VPC. */
export function listMissingEndpoints(all: readonly Construct[], vpcId: string, services: readonly string[]): string[] {
  const endpoints = all.filter((each) => each instanceof CfnVPCEndpoint).filter((each) => each.vpcId === vpcId);
  const present = JSON.stringify(endpoints.map(({ stack, serviceName }) => stack.resolve(serviceName)));
  return services.filter((each) => !present.includes(`.${each}"`));
}

const networkParts = new WeakMap<Construct, readonly Construct[]>();

/** The app's subnets, routes and endpoints. Searching the app again for each probe would take quadratic time. */
function listNetworkParts(root: Construct): readonly Construct[] {
  const isPart = (each: Construct) => [Subnet, CfnRoute, CfnVPCEndpoint].some((type) => each instanceof type);
  const parts = networkParts.get(root) ?? root.node.findAll().filter(isPart);
  networkParts.set(root, parts);
  return parts;
}

/**
 * Fails the synthesis if a subnet is known to have no route to one of the services, and warns if that is unknown.
 * Runs as a validation, because an app may add routes and endpoints until then.
 */
export function requireApiRoutes(
  scope: Construct,
  caller: string,
  subnetIds: readonly string[],
  services: readonly string[],
): void {
  const { root } = scope.node;
  // An aspect runs before the validations of each synthesis, and an app may change between two.
  Aspects.of(scope).add({ visit: () => networkParts.delete(root) }, { priority: AspectPriority.READONLY });
  const validate = (): string[] => {
    const all = listNetworkParts(root);
    const gaps = subnetIds.map((id) => findRouteGap(all, id, services)).filter(({ missing }) => missing.length > 0);
    const gap = gaps.find(({ isCertain }) => isCertain) ?? gaps[0];
    if (gap === undefined) return [];
    const needs = `a NAT gateway, or VPC endpoints for ${gap.missing.join(', ')}`;
    if (gap.isCertain)
      return [`${caller} would run in isolated subnets. Add ${needs}, or choose other \`vpcSubnets\`.`];
    const warning = `${caller} runs in subnets whose routes this app does not know. Check that they have ${needs}.`;
    Annotations.of(scope).addWarningV2('ledgerhold:probe-routes', warning);
    return [];
  };
  scope.node.addValidation({ validate });
}

function findRouteGap(
  all: readonly Construct[],
  subnetId: string,
  services: readonly string[],
): { readonly missing: readonly string[]; readonly isCertain: boolean } {
  const subnet = all.filter((each) => each instanceof Subnet).find((each) => each.subnetId === subnetId);
  const resource = subnet?.node.defaultChild;
  if (subnet === undefined || !(resource instanceof CfnSubnet)) return { missing: services, isCertain: false };
  const routes = all
    .filter((each) => each instanceof CfnRoute)
    .filter(({ routeTableId }) => routeTableId === subnet.routeTable.routeTableId);
  const hasDefaultRoute = routes.some(({ destinationCidrBlock }) => destinationCidrBlock === '0.0.0.0/0');
  // Any other route may lead to endpoints in another VPC.
  return {
    missing: hasDefaultRoute ? [] : listMissingEndpoints(all, resource.vpcId, services),
    isCertain: routes.length === 0,
  };
}
