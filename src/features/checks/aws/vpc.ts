import { planCopyDrillTasks, planDrillTasks } from '#config/aws/drill-tasks.ts';
import { getFunctionNeeds, getSecondFunctionNeeds, listTestTaskServices } from '#config/aws/vpc-needs.ts';
import type { Config } from '#config/schema.ts';
import {
  type DescribedSubnet,
  describeMissingRoutes,
  findRouteGap,
  getEndpointName,
  listBlockingEndpoints,
  MESSAGE_SERVICES,
  type RouteNeeds,
  type VpcLayout,
} from '#core/aws/vpc-routes.ts';
import {
  type CheckFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { getErrorMessage } from '#core/errors.ts';
import type { AccountCheck } from '../check.ts';

const GUIDE = 'docs/organization.md';
const COPIES_GUIDE = 'docs/organization.md#copies-to-another-region';

/** A VPC that the config names, and what runs in it. */
interface ConfiguredVpc {
  readonly key: string;
  readonly account: string;
  readonly region: string;
  readonly id: string;
  readonly subnets: readonly string[];
  /** Undefined for restore tests, whose stack creates its own groups. */
  readonly securityGroups?: readonly string[];
  readonly needs: RouteNeeds;
}

export function listConfiguredVpcs(config: Config): ConfiguredVpc[] {
  const { aws, secondVault } = config;
  if (aws === undefined) return [];

  const first = { account: aws.account, region: aws.region };
  const second = { account: secondVault?.s3?.account ?? '', region: secondVault?.s3?.region ?? '' };
  const getTestNeeds = (plan: typeof planDrillTasks, isSecondAccount: boolean) => ({
    services: listTestTaskServices(plan(config)?.nodes ?? [], isSecondAccount),
  });

  const tests = aws.drills?.vpc;
  const secondTests = secondVault?.drills?.vpc;
  return [
    aws.vpc && { key: 'aws.vpc', ...first, ...aws.vpc, needs: getFunctionNeeds(config) },
    tests && { key: 'aws.drills.vpc', ...first, ...tests, needs: getTestNeeds(planDrillTasks, false) },
    secondVault?.vpc && {
      key: 'secondVault.vpc',
      ...second,
      ...secondVault.vpc,
      needs: getSecondFunctionNeeds(config),
    },
    secondTests && {
      key: 'secondVault.drills.vpc',
      ...second,
      ...secondTests,
      needs: getTestNeeds(planCopyDrillTasks, true),
    },
  ].filter((each) => each !== undefined);
}

/** Checks that the configured subnets exist and reach what they need, and that those of restore tests are isolated. */
export const vpcCheck: AccountCheck = {
  id: 'vpc',
  title: 'VPCs',
  run: async ({ config }) => (await Promise.all(listConfiguredVpcs(config).map(checkVpc))).flat(),
};

async function checkVpc(vpc: ConfiguredVpc): Promise<CheckFinding[]> {
  const { key, account, region, id } = vpc;
  const remedy = `Run this with credentials of ${account} that allow ec2:DescribeSubnets, ec2:DescribeRouteTables, ec2:DescribeVpcEndpoints and ec2:DescribeSecurityGroups.`;
  const skip = (why: string) => [toSkippedFinding('VPC_UNREAD', `not checked: ${key} (${why})`, remedy)];

  // Another account would see an empty VPC.
  const { tryFetchCallerAccount } = await import('#aws/account/retained.ts');
  if ((await tryFetchCallerAccount(region)) !== account) return skip(`these are not credentials of ${account}`);

  const { fetchVpcLayout } = await import('#aws/account/vpc-layout.ts');
  const layout = await fetchVpcLayout({ account, region }, id).catch(getErrorMessage);
  return typeof layout === 'string' ? skip(layout) : judgeVpc(vpc, layout);
}

function judgeVpc(vpc: ConfiguredVpc, layout: VpcLayout): CheckFinding[] {
  const { key, id, region, securityGroups } = vpc;
  const known = new Set([...layout.subnets, ...layout.securityGroups].map((each) => each.id));
  const absent = [...vpc.subnets, ...(securityGroups ?? [])].filter((each) => !known.has(each));
  if (absent.length > 0) {
    const text = `${key}: ${id} in ${region} does not have ${absent.join(', ')}`;
    return [toFailFinding('VPC_PART_MISSING', text, 'Correct the ids. All must belong to that VPC.')];
  }

  const subnets = layout.subnets.filter((each) => vpc.subnets.includes(each.id));
  const findings = [
    ...judgeRoutes(vpc, subnets),
    ...judgeMessageRoutes(vpc, subnets),
    ...judgeCopyEndpoints(vpc, subnets),
    ...judgeUnlocatedMembers(vpc, subnets),
    ...(securityGroups === undefined ? judgeIsolation(vpc, subnets) : judgeGroups(vpc, layout)),
  ];
  return findings.length > 0 ? findings : [toOkFinding(`${key}: the subnets have the routes that they need`)];
}

/** Subnets with the same gap share a finding. */
function judgeRoutes({ key, region, needs }: ConfiguredVpc, subnets: readonly DescribedSubnet[]): CheckFinding[] {
  const named = { ...needs, services: needs.services.map((service) => getEndpointName(region, service)) };
  const gaps = subnets.flatMap(({ id, routes }) => {
    const gap = findRouteGap(named, routes);
    return gap === undefined ? [] : { id, gap };
  });

  return [...Map.groupBy(gaps, ({ gap }) => JSON.stringify(gap)).values()].flatMap((same) => {
    const [{ gap } = {}] = same;
    if (gap === undefined) return [];

    const ids = same.map(({ id }) => id).join(', ');
    const missing = describeMissingRoutes(gap);
    if (gap.isCertain) {
      const targets = [...gap.publicNodes, ...gap.copyRegions, ...gap.missing].join(', ');
      return toFailFinding('VPC_NO_ROUTE', `${key}: ${ids} cannot reach ${targets}`, `Add ${missing}: ${GUIDE}.`);
    }
    const text = `not checked: what ${ids} in ${key} can reach, because some routes or endpoints cannot be seen`;
    return toSkippedFinding('VPC_ROUTE_UNKNOWN', text, `Confirm that they have ${missing}: ${GUIDE}.`);
  });
}

/** Only warns, because backups and alarms do not need these services. */
function judgeMessageRoutes(
  { key, region, needs }: ConfiguredVpc,
  subnets: readonly DescribedSubnet[],
): CheckFinding[] {
  if (needs.sendsMessages !== true) return [];

  const services = MESSAGE_SERVICES.map((service) => getEndpointName(region, service));
  const gaps = subnets.flatMap(({ id, routes }) => {
    const gap = findRouteGap({ services }, routes);
    return gap === undefined ? [] : { id, ...gap };
  });
  if (gaps.length === 0) return [];

  const ids = gaps.map(({ id }) => id).join(', ');
  const missing = [...new Set(gaps.flatMap((gap) => gap.missing))].join(', ');
  if (gaps.every(({ isCertain }) => isCertain)) {
    const text = `${key}: ${ids} cannot reach ${missing}, so \`notify.emails\` get alarms, but no messages with their causes`;
    return [toWarnFinding('VPC_NO_MESSAGES', text, `Add a NAT gateway, or these VPC endpoints: ${GUIDE}.`)];
  }
  const text = `not checked: whether ${ids} in ${key} can reach the services for messages, because some routes or endpoints cannot be seen`;
  return [
    toSkippedFinding('VPC_ROUTE_UNKNOWN', text, 'Run `ledgerhold notify test --stack NAME` after the deployment.'),
  ];
}

function judgeCopyEndpoints(vpc: ConfiguredVpc, subnets: readonly DescribedSubnet[]): CheckFinding[] {
  const { key, needs } = vpc;
  const blocking = new Set(subnets.flatMap(({ routes }) => listBlockingEndpoints(needs, routes)));
  if (blocking.size === 0) return judgeHiddenEndpoints(vpc, subnets);

  const names = [...blocking].join(', ');
  const text = `${key}: S3 refuses copies to another Region that pass through the VPC endpoint ${names}`;
  const remedy = `Remove ${names}, or turn off its private DNS, so that the copies take a NAT gateway or another default route: ${COPIES_GUIDE}.`;
  return [toFailFinding('VPC_ENDPOINT_BLOCKS_COPIES', text, remedy)];
}

/** A subnet without a default route has a finding of its own. */
function judgeHiddenEndpoints({ key, needs }: ConfiguredVpc, subnets: readonly DescribedSubnet[]): CheckFinding[] {
  const names = (needs.copyRegions ?? []).map((region) => getEndpointName(region, 's3')).join(', ');
  const areHidden = subnets.some(
    ({ routes }) => routes?.hasDefaultRoute === true && routes.areEndpointsHidden === true,
  );
  if (names === '' || !areHidden) return [];

  const text = `not checked: whether ${key} has the endpoint ${names}, because another account owns the VPC`;
  const remedy = `Confirm that it does not, because S3 refuses copies through that endpoint: ${COPIES_GUIDE}.`;
  return [toSkippedFinding('VPC_ROUTE_UNKNOWN', text, remedy)];
}

function judgeUnlocatedMembers(
  { key, region, needs }: ConfiguredVpc,
  subnets: readonly DescribedSubnet[],
): CheckFinding[] {
  const { unlocatedMembers = [] } = needs;
  if (unlocatedMembers.length === 0 || subnets.every(({ routes }) => routes?.hasDefaultRoute === true)) return [];

  const text = `not checked: whether ${key} reaches the buckets of ${unlocatedMembers.join(', ')}, whose Regions the config does not name`;
  const remedy = `A bucket outside ${region} needs a NAT gateway or another default route: ${COPIES_GUIDE}.`;
  return [toSkippedFinding('VPC_ROUTE_UNKNOWN', text, remedy)];
}

function judgeGroups({ key, securityGroups = [] }: ConfiguredVpc, layout: VpcLayout): CheckFinding[] {
  if (layout.securityGroups.some(({ id, allowsHttps }) => allowsHttps && securityGroups.includes(id))) return [];

  const text = `${key}: none of the security groups allows outbound HTTPS, so the functions cannot call AWS`;
  return [toFailFinding('VPC_NO_HTTPS', text, `Allow outbound TCP port 443 in ${securityGroups.join(' or ')}.`)];
}

/** Tasks must reach AWS, so their subnets may have a NAT gateway. */
function judgeIsolation({ key, needs }: ConfiguredVpc, subnets: readonly DescribedSubnet[]): CheckFinding[] {
  const findings: CheckFinding[] = [];
  if (new Set(subnets.map(({ zone }) => zone)).size < 2) {
    const text = `${key}: all subnets are in one Availability Zone, and RDS needs two`;
    findings.push(toFailFinding('VPC_ONE_ZONE', text, 'Add a subnet of another Availability Zone.'));
  }

  const hasTasks = needs.services.length > 0;
  const open = subnets.filter(
    ({ hasInternetGateway, routes }) => hasInternetGateway || (!hasTasks && routes?.hasOtherRoutes),
  );
  if (open.length > 0) {
    const text = `${key}: routes lead out of ${open.map(({ id }) => id).join(', ')}, so only security groups isolate the restored keys`;
    findings.push(toWarnFinding('TEST_SUBNETS_OPEN', text, `Choose isolated subnets: ${GUIDE}.`));
  }
  return findings;
}
