import {
  type EC2Client,
  type IpPermission,
  paginateDescribeRouteTables,
  paginateDescribeSecurityGroups,
  paginateDescribeSubnets,
  paginateDescribeVpcEndpoints,
  type Route,
  type RouteTable,
  type VpcEndpoint,
} from '@aws-sdk/client-ec2';
import type { DescribedSubnet, VpcLayout } from '#core/aws/vpc-routes.ts';
import { createEc2Deps } from '../volumes/deps.ts';

const HTTPS_PORT = 443;

/** Describes a VPC that the caller's `account` owns or shares. One that does not exist has no subnets. Rejects with the SDK's error. */
export async function fetchVpcLayout(
  { account, region }: { readonly account: string; readonly region: string },
  vpcId: string,
  client: EC2Client = createEc2Deps(region).ec2,
): Promise<VpcLayout> {
  // Each paginator writes its token into the input.
  const inVpc = () => ({ Filters: [{ Name: 'vpc-id', Values: [vpcId] }] });
  const [subnets, tables, endpoints, groups] = await Promise.all([
    collect(paginateDescribeSubnets({ client }, inVpc()), (page) => page.Subnets),
    collect(paginateDescribeRouteTables({ client }, inVpc()), (page) => page.RouteTables),
    collect(paginateDescribeVpcEndpoints({ client }, inVpc()), (page) => page.VpcEndpoints),
    collect(paginateDescribeSecurityGroups({ client }, inVpc()), (page) => page.SecurityGroups),
  ]);

  return {
    subnets: subnets.map(({ SubnetId: id = '', AvailabilityZone: zone = '', OwnerId: owner = account }) => ({
      id,
      zone,
      ...describeRoutes(findRouteTable(tables, id), endpoints, owner !== account),
    })),
    securityGroups: groups.map(({ GroupId: id = '', IpPermissionsEgress: rules = [] }) => ({
      id,
      allowsHttps: rules.some(includesHttps),
    })),
  };
}

const collect = async <Page, Item>(pages: AsyncIterable<Page>, getItems: (page: Page) => Item[] | undefined) =>
  (await Array.fromAsync(pages)).flatMap((page) => getItems(page) ?? []);

/** A subnet without an association uses the main route table. */
function findRouteTable(tables: readonly RouteTable[], subnetId: string): RouteTable | undefined {
  const own = tables.find(({ Associations = [] }) => Associations.some(({ SubnetId }) => SubnetId === subnetId));
  return own ?? tables.find(({ Associations = [] }) => Associations.some(({ Main }) => Main === true));
}

function describeRoutes(
  table: RouteTable | undefined,
  endpoints: readonly VpcEndpoint[],
  isShared: boolean,
): Pick<DescribedSubnet, 'routes' | 'hasInternetGateway'> {
  const active = (table?.Routes ?? []).filter(({ State }) => State !== 'blackhole');
  const outbound = active.filter(leavesVpcWithoutPublicAddress);
  const usable = endpoints.filter((each) => isUsableEndpoint(each, table));

  return {
    routes: table && {
      hasDefaultRoute: outbound.some(({ DestinationCidrBlock }) => DestinationCidrBlock === '0.0.0.0/0'),
      hasOtherRoutes: outbound.length > 0,
      hasEndpoint: (name) => usable.some(({ ServiceName }) => ServiceName === name),
      hasPrivateDns: (name) => usable.some((each) => each.ServiceName === name && each.PrivateDnsEnabled === true),
      areEndpointsHidden: isShared,
    },
    hasInternetGateway: active.some(({ GatewayId = '' }) => GatewayId.startsWith('igw-')),
  };
}

/** A function has no public address, so an internet gateway is no use to it. A gateway endpoint has a prefix list. */
function leavesVpcWithoutPublicAddress({ GatewayId = '', DestinationPrefixListId, DestinationIpv6CidrBlock }: Route) {
  const isGatewayEndpoint = GatewayId.startsWith('vpce-') && DestinationPrefixListId !== undefined;
  const isIpv6 = DestinationIpv6CidrBlock !== undefined;
  return GatewayId !== 'local' && !GatewayId.startsWith('igw-') && !isGatewayEndpoint && !isIpv6;
}

/** An interface endpoint without private DNS counts, because a private hosted zone may point to it. */
function isUsableEndpoint({ State, VpcEndpointType, RouteTableIds = [] }: VpcEndpoint, table?: RouteTable) {
  if (State?.toLowerCase() !== 'available') return false;
  return VpcEndpointType !== 'Gateway' || RouteTableIds.includes(table?.RouteTableId ?? '');
}

function includesHttps({ IpProtocol, FromPort = 0, ToPort = 0 }: IpPermission): boolean {
  return IpProtocol === '-1' || (IpProtocol === 'tcp' && FromPort <= HTTPS_PORT && HTTPS_PORT <= ToPort);
}
