/** What the functions or tasks in a subnet must be able to reach. */
export interface RouteNeeds {
  /** AWS services in the subnet's Region, by the end of their endpoint's name, such as `rds` or `ecr.api`. */
  readonly services: readonly string[];
  /** The full endpoint names of AWS services that are global or in another Region. */
  readonly remote?: readonly string[];
  /** The nodes that are called at public addresses. No endpoint can replace a route to these. */
  readonly publicNodes?: readonly string[];
}

/** What is known about a subnet's routes, and about the endpoints of its VPC. */
export interface SubnetRoutes {
  /** Whether all traffic has a route that works without a public address, such as one to a NAT gateway. */
  readonly hasDefaultRoute: boolean;
  /** Any other route may lead to endpoints in another VPC. */
  readonly hasOtherRoutes: boolean;
  /** Whether the subnet can use an endpoint with this name, or with a name that ends in it. */
  readonly hasEndpoint: (service: string) => boolean;
}

export interface RouteGap {
  /** The services without a known route or endpoint. */
  readonly missing: readonly string[];
  readonly publicNodes: readonly string[];
  /** If false, a route that cannot be followed from here may still reach them. */
  readonly isCertain: boolean;
}

/** What a subnet cannot reach. Undefined if it reaches everything. `routes` is undefined if they are not known. */
export function findRouteGap(needs: RouteNeeds, routes: SubnetRoutes | undefined): RouteGap | undefined {
  if (routes?.hasDefaultRoute === true) return undefined;

  const { services, remote = [], publicNodes = [] } = needs;
  const missing = [...services, ...remote].filter((service) => routes?.hasEndpoint(service) !== true);
  if (missing.length === 0 && publicNodes.length === 0) return undefined;

  return { missing, publicNodes, isCertain: routes?.hasOtherRoutes === false };
}

/** Names what would close the gap, such as "a NAT gateway, or VPC endpoints for rds". */
export const describeMissingRoutes = ({ missing, publicNodes }: RouteGap): string =>
  publicNodes.length > 0
    ? `a NAT gateway for the public addresses of ${publicNodes.join(', ')}`
    : `a NAT gateway, or VPC endpoints for ${missing.join(', ')}`;

export const getEndpointName = (region: string, service: string): string => `com.amazonaws.${region}.${service}`;

export interface DescribedSubnet {
  readonly id: string;
  readonly zone: string;
  /** Undefined if its route table cannot be seen. `hasEndpoint` takes only full names. */
  readonly routes: SubnetRoutes | undefined;
  readonly hasInternetGateway: boolean;
}

/** A VPC as EC2 describes it. */
export interface VpcLayout {
  readonly subnets: readonly DescribedSubnet[];
  readonly securityGroups: readonly { readonly id: string; readonly allowsHttps: boolean }[];
}
