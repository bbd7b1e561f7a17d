/** What the functions or tasks in a subnet must be able to reach. */
export interface RouteNeeds {
  /** AWS services in the subnet's Region, by the end of their endpoint's name, such as `rds` or `ecr.api`. */
  readonly services: readonly string[];
  /** The full endpoint names of global AWS services. */
  readonly remote?: readonly string[];
  /**
   * The other Regions into which files or snapshots are copied. No endpoint can replace a route to these: S3 refuses
   * such a copy through an endpoint, and RDS has no endpoints for other Regions.
   */
  readonly copyRegions?: readonly string[];
  /** The members that register their buckets by the API, in Regions that the config does not show. */
  readonly unlocatedMembers?: readonly string[];
  /** The nodes that are called at public addresses. No endpoint can replace a route to these. */
  readonly publicNodes?: readonly string[];
  /** Whether the functions have messages to send. Backups and alarms work without them. */
  readonly sendsMessages?: boolean;
}

/** A message is sent through SNS. Its cause is read from a function's log, or from a workflow's executions. */
export const MESSAGE_SERVICES = ['sns', 'logs', 'states'] as const;

/** What is known about a subnet's routes, and about the endpoints of its VPC. */
export interface SubnetRoutes {
  /** Whether all traffic has a route that works without a public address, such as one to a NAT gateway. */
  readonly hasDefaultRoute: boolean;
  /** Any other route may lead to endpoints in another VPC. */
  readonly hasOtherRoutes: boolean;
  /** Whether the subnet can use an endpoint with this name, or with a name that ends in it. */
  readonly hasEndpoint: (service: string) => boolean;
  /** Whether the service's usual host names lead to that endpoint, even if there is a default route. */
  readonly hasPrivateDns: (service: string) => boolean;
  /** True if another account owns the VPC, whose endpoints are then not listed. */
  readonly areEndpointsHidden?: boolean;
}

export interface RouteGap {
  /** The services without a known route or endpoint. */
  readonly missing: readonly string[];
  readonly publicNodes: readonly string[];
  readonly copyRegions: readonly string[];
  /** If false, a route or an endpoint that cannot be seen from here may still reach them. */
  readonly isCertain: boolean;
}

/** What a subnet cannot reach. Undefined if it reaches everything. `routes` is undefined if they are not known. */
export function findRouteGap(needs: RouteNeeds, routes: SubnetRoutes | undefined): RouteGap | undefined {
  if (routes?.hasDefaultRoute === true) return undefined;

  const { services, remote = [], publicNodes = [], copyRegions = [] } = needs;
  const missing = [...services, ...remote].filter((service) => routes?.hasEndpoint(service) !== true);
  const needsRoute = publicNodes.length > 0 || copyRegions.length > 0;
  if (missing.length === 0 && !needsRoute) return undefined;

  const isIsolated = routes?.hasOtherRoutes === false;
  if (routes?.areEndpointsHidden !== true) return { missing, publicNodes, copyRegions, isCertain: isIsolated };

  // Hidden endpoints may serve the services, but they cannot replace a route.
  const lacksRoute = isIsolated && needsRoute;
  return { missing: lacksRoute ? [] : missing, publicNodes, copyRegions, isCertain: lacksRoute };
}

/** The endpoints for S3 in other Regions that would receive the copies, and make S3 refuse them. */
export const listBlockingEndpoints = ({ copyRegions = [] }: RouteNeeds, routes: SubnetRoutes | undefined): string[] =>
  copyRegions.map((region) => getEndpointName(region, 's3')).filter((name) => routes?.hasPrivateDns(name) === true);

/** Names what would close the gap, such as "a NAT gateway, or VPC endpoints for rds". */
export function describeMissingRoutes({ missing, publicNodes, copyRegions }: RouteGap): string {
  const purposes: string[] = [];
  if (publicNodes.length > 0) purposes.push(`the public addresses of ${publicNodes.join(', ')}`);
  if (copyRegions.length > 0) purposes.push(`the copies to ${copyRegions.join(', ')}`);

  if (purposes.length === 0) return `a NAT gateway, or VPC endpoints for ${missing.join(', ')}`;
  const route = copyRegions.length === 0 ? 'a NAT gateway' : 'a NAT gateway or another default route';
  return `${route} for ${purposes.join(' and ')}`;
}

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
