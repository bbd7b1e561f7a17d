import { isIP } from 'node:net';
import type { CaptureSource } from '#core/aws/capture-sources.ts';
import { TASK_STANDBY_REMEDY } from '#core/aws/dump-task.ts';
import { isUsualRegionName } from '#core/aws/partitions.ts';
import { canLambdaReadRpcSettings, isSecondVaultCopiedOnAws } from '../from-aws.ts';
import type { EthereumNode, SetNode } from '../nodes.ts';
import { isChainNode } from '../order.ts';
import { findShortLocks } from '../retention/lock-periods.ts';
import type { Config } from '../schema.ts';
import { isMachineNode } from '../sections/machines.ts';
import { getCaptureSources } from './capture-sources.ts';
import { findColdStorageWarning } from './cold-storage.ts';
import { describeCopyQuotaOverruns } from './copy-quota.ts';
import { listNodesWithReorderedVpc } from './node-groups.ts';
import { describeCrowdedServers } from './shared-servers.ts';

/** A problem of a deployment that the config alone shows. */
export interface AwsProblem {
  /** The kind of problem. A CDK app acknowledges its warning as `ledgerhold:<id>`. */
  readonly id: string;
  /** The name of a node, or of the network. */
  readonly subject: string;
  /** `fail`: no run of the node can give a complete backup, neither on AWS nor on this machine. */
  readonly severity: 'warn' | 'fail';
  /** Backups are certain to be lost, to fail or to be exposed, so synthesis and `doctor` refuse the config. */
  readonly isRefused?: boolean;
  readonly message: string;
  readonly remedy: string;
}

/**
 * Finds what will go wrong once a config is deployed. A config without `aws` has such problems only if `isDeploying`
 * says that it is deployed all the same, to where the credentials point.
 */
export function findAwsProblems(config: Config, { isDeploying = false } = {}): AwsProblem[] {
  if (config.aws === undefined && !isDeploying) return [];
  const captures = getCaptureSources(config);
  const problems = [
    ...config.nodes
      .filter((node) => node.enabled && !isMachineNode(node))
      .flatMap((node) =>
        isChainNode(node) ? findChainProblems(node, isDeploying) : findCaptureProblems(node, captures[node.name] ?? {}),
      ),
    ...findMisspelledRegions(config, isDeploying),
    ...findColdStorageProblems(config),
    ...findCrowdedServers(config),
    ...findCopyQuotaOverruns(config),
    ...findMissingRecipients(config, captures),
    ...(isDeploying
      ? [...findReorderedVpcs(config), ...findMissingListeners(config), ...findUnrenewedLocks(config)]
      : []),
  ];

  return problems.map((problem) => (problem.severity === 'fail' ? { ...problem, isRefused: true } : problem));
}

function findColdStorageProblems(config: Config): AwsProblem[] {
  const warning = findColdStorageWarning(config);
  return warning === undefined ? [] : [{ id: 'cold-storage', subject: config.network, severity: 'warn', ...warning }];
}

const findUnrenewedLocks = (config: Config): AwsProblem[] =>
  findShortLocks(config, { isDeploying: true }).map((texts) => ({
    id: 'short-locks',
    subject: config.network,
    severity: 'warn',
    ...texts,
  }));

function findMisspelledRegions(config: Config, isDeploying: boolean): AwsProblem[] {
  const { network, aws, secondVault } = config;
  // Synthesis reports the keys that it has not read as unused.
  const locations = isDeploying
    ? [aws, secondVault?.s3]
    : [aws, secondVault?.s3, config.vault.s3, ...(config.members ?? [])];
  const regions = locations.flatMap((each) => (each && 'region' in each && !('endpoint' in each) && each.region) || []);
  return [...new Set(regions)]
    .filter((region) => !isUsualRegionName(region))
    .map((region) => ({
      id: 'unknown-region',
      subject: network,
      severity: 'warn',
      message: `${region} is not a known AWS Region`,
      remedy: 'Check the spelling of `region`.',
    }));
}

type Sources = Readonly<Record<string, CaptureSource>>;

const findCaptureProblems = (node: SetNode, sources: Sources): AwsProblem[] => [
  ...findUncapturableComponents(node, sources),
  ...findUnverifiedDumps(node, sources),
  ...findDumpedVolumes(node, sources),
  ...findUnusableStandbys(node, sources),
  ...findPlainHttp(node, sources),
  ...findUnreachableHosts(node, listCalledUrlsOf(sources, false), 'capture'),
  ...findUnreachableHosts(node, listCalledUrlsOf(sources, true), 'capture', 'its backups lack its keys'),
];

/** If a Splice app does not answer, the run still stores the databases. Any other source fails it. */
const isSpliceApp = (source: CaptureSource): boolean =>
  'identities' in source || ('fetched' in source && source.fetched.protocol === 'splice-sv');

const listCalledUrlsOf = (sources: Sources, spliceApps: boolean): string[] =>
  Object.values(sources)
    .filter((source) => isSpliceApp(source) === spliceApps)
    .flatMap(listCalledUrls);

/** The address in a secret is not known here. */
const asksForVerification = (url = ''): boolean => /[?&]sslmode=verify-(ca|full)(&|$)/.test(url);

/** No default is safe: without verification a dump is exposed, and with it, a private authority fails every backup. */
function findUnverifiedDumps({ name, fargate }: SetNode, sources: Sources): AwsProblem[] {
  if (fargate?.verifyTls !== undefined) return [];

  const databases = Object.values(sources).flatMap((source) => ('dump' in source ? [source.dump.database] : []));
  const logins = databases.flatMap((database) => [database, ...(database.standby ? [database.standby] : [])]);
  if (logins.every(({ url }) => asksForVerification(url))) return [];

  const message = `the dump tasks of ${name} do not verify the database’s certificate, so anybody in between could read the password and the dump`;
  const remedy =
    'Give the node the prop `settings: { fargate: { verifyTls: true } }`, or the config key `fargate: { verifyTls: true }`. That trusts the authorities of RDS and the public ones. For a private authority, write `verifyTls: { secretsManager: ARN }` with its certificate. To leave it to the URL’s `sslmode`, write `verifyTls: false`.';
  return [{ id: 'verify-tls', subject: name, severity: 'warn', isRefused: true, message, remedy }];
}

const findDumpedVolumes = ({ name, components }: SetNode, sources: Sources): AwsProblem[] =>
  Object.entries(components)
    .filter(([component, { postgres }]) => 'volume' in (postgres ?? {}) && 'dump' in (sources[component] ?? {}))
    .map(([component]) => ({
      id: 'volume-dumped',
      subject: name,
      severity: 'warn',
      message: `AWS dumps ${component} of ${name} in Fargate, and takes no snapshot of its \`volume\``,
      remedy: 'Remove `volume`. For snapshots, remove `fargate`, and back the node up with `ledgerhold serve`.',
    }));

function findUnusableStandbys(node: SetNode, sources: Sources): AwsProblem[] {
  return Object.entries(sources).flatMap(([component, source]): AwsProblem[] => {
    const standby = 'dump' in source ? source.dump.database.standby : undefined;
    if (standby === undefined || standby.urlSecretArn !== undefined) return [];

    const consequence = standby.required ? 'its runs fail' : 'its dumps come from the primary';
    if (standby.url !== undefined) return findUnreachableHosts(node, [standby.url], 'capture', consequence);

    const message = `a dump task cannot use the \`dumpFrom\` of ${component} of ${node.name}, so ${consequence}`;
    const severity = standby.required ? 'fail' : 'warn';
    return [{ id: 'standby-unusable', subject: node.name, severity, message, remedy: TASK_STANDBY_REMEDY }];
  });
}

function findPlainHttp({ name, vpc }: SetNode, sources: Sources): AwsProblem[] {
  const urls = Object.values(sources).flatMap(listCalledUrls);
  const url = urls.find((each) => each.startsWith('http:'));
  if (vpc !== undefined || url === undefined) return [];
  const message = `${name} has no \`vpc\`, and without one no Lambda can call ${new URL(url).origin}, so its backups lack its keys`;
  return [{ id: 'elsewhere', subject: name, severity: 'fail', message, remedy: KEYS_REMEDY }];
}

const DUMP_REMEDY =
  'A database outside RDS needs `fargate` and `vpc` of its node, and a `url` that is an address or `{ secretsManager: ARN }`.';
const KEYS_REMEDY = 'Keys need HTTPS addresses or the node’s `vpc`, and `{ secretsManager: ARN }` for each secret.';

function findUncapturableComponents({ name }: SetNode, sources: Sources): AwsProblem[] {
  const components = Object.entries(sources).flatMap(([component, source]) =>
    'elsewhere' in source ? [{ component, isDatabase: source.elsewhere.kind === 'postgres' }] : [],
  );
  if (components.length === 0) return [];
  // Only the deployed workflow takes RDS snapshots, so `serve` cannot take over such a node.
  const isInRds = Object.values(sources).some((source) => 'rds' in source);
  const names = components.map(({ component }) => component).join(', ');
  const remedies = [
    ...(components.some(({ isDatabase }) => isDatabase) ? [DUMP_REMEDY] : []),
    ...(components.some(({ isDatabase }) => !isDatabase) ? [KEYS_REMEDY] : []),
    isInRds
      ? 'Or dump all its databases (`postgres` instead of `rds`) with `ledgerhold serve`.'
      : 'Or back this node up with `ledgerhold serve`.',
  ];
  return [
    {
      id: 'elsewhere',
      subject: name,
      severity: isInRds ? 'fail' : 'warn',
      message: `no Lambda can back up ${names} of ${name}, so every run of that node fails on AWS`,
      remedy: remedies.join(' '),
    },
  ];
}

function listCalledUrls(source: CaptureSource): string[] {
  if ('identities' in source) return [source.identities.url, source.identities.auth.tokenUrl];
  if ('fetched' in source) return [source.fetched.at];
  return 'dump' in source && source.dump.database.url !== undefined ? [source.dump.database.url] : [];
}

function findChainProblems(node: EthereumNode, isDeploying: boolean): AwsProblem[] {
  const { name, monitor, validators, agreement } = node;
  if (!canLambdaReadRpcSettings(node)) {
    // `serve` backs up such a chain, but `cdk` refuses it.
    if (!isDeploying) return [];
    const message = `a Lambda cannot read an address or a credential of ${name}, so it cannot be deployed`;
    return [{ id: 'elsewhere', subject: name, severity: 'fail', message, remedy: 'Write `{ secretsManager: ARN }`.' }];
  }
  const required = agreement === 'all' ? [monitor, ...validators] : [monitor];
  const urls = required.flatMap(({ rpc }) => (typeof rpc === 'string' ? [rpc] : []));
  return findUnreachableHosts(node, urls, 'chain');
}

const LOOPBACK_HOST = /^(.+\.)?localhost$|^127\.\d+\.\d+\.\d+$|^::1$/;
const PRIVATE_IP = /^(10|192\.168|172\.(1[6-9]|2\d|3[01])|100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7]))\.|^f[cd]\w\w:/;
/** Names that no public name server resolves. */
const PRIVATE_NAME = /^[^.]+$|\.(internal|local|svc|home\.arpa)$/;

function findUnreachableHosts(
  { name, vpc }: SetNode | EthereumNode,
  urls: readonly string[],
  caller: 'capture' | 'chain',
  consequence: string = 'its runs fail',
): AwsProblem[] {
  const hosts = new Set(urls.flatMap((url) => URL.parse(url)?.hostname.replace(/^\[(.*)\]$/, '$1') || []));
  return [...hosts].flatMap((host): AwsProblem[] => {
    const isLoopback = LOOPBACK_HOST.test(host);
    const isPrivate = isIP(host) === 0 ? PRIVATE_NAME.test(host) : caller === 'capture' || PRIVATE_IP.test(host);
    const problem = { id: 'unreachable', subject: name };
    // Outside a private network, captures refuse all of these, and every IP address.
    if (vpc === undefined && (isLoopback ? caller === 'capture' : isPrivate)) {
      const message = `${name} has no \`vpc\`, and without one no Lambda can call ${host}, so ${consequence}`;
      return [{ ...problem, severity: 'fail', message, remedy: VPC_REMEDY }];
    }
    if (!isLoopback) return [];
    // Only a warning, because an emulator's Lambdas do reach it.
    const message = `on AWS, ${host} is not the machine of ${name}, so ${consequence} there`;
    return [{ ...problem, severity: 'warn', message, remedy: 'Write the address that it has in its `vpc`.' }];
  });
}

const VPC_REMEDY =
  'Give the node the network that reaches it, as the prop `vpc`, or as the config key `vpc: { id, subnets, securityGroups }`. Or write a public host name.';

const findCrowdedServers = (config: Config): AwsProblem[] =>
  describeCrowdedServers(config).map((texts) => ({
    id: 'shared-server',
    subject: config.network,
    severity: 'warn',
    ...texts,
  }));

export const findCopyQuotaOverruns = (config: Config): AwsProblem[] =>
  describeCopyQuotaOverruns(config).map((texts) => ({
    ...texts,
    subject: config.network,
    severity: 'warn',
    isRefused: true,
  }));

/** Snapshots are copied under a key of the second account, and the schema demands recipients for a chain's keys. */
function findMissingRecipients(config: Config, captures: Readonly<Record<string, Sources>>): AwsProblem[] {
  const { network, encryption } = config;
  if (!isSecondVaultCopiedOnAws(config)) return [];
  if (encryption !== 'none' && encryption.recipients !== undefined) return [];

  const sources = Object.values(captures).flatMap((each) => Object.values(each));
  const hasEncryptedFiles = sources.some((source) => 'dump' in source || 'identities' in source || 'fetched' in source);
  if (!hasEncryptedFiles && !config.nodes.some(isMachineNode)) return [];

  const message =
    'only a KMS key of the first account and Region opens dumps and identities: if either is lost, so are their copies in the second vault';
  const remedy =
    "Run `age-keygen -o identity.txt`, and keep that file outside the account. Add the public key that it prints as the prop `recipients: ['age1…']`, or as the config key `encryption: { recipients: [age1…] }`. It opens the backups that are taken after you deploy.";
  return [{ id: 'no-recipients', subject: network, severity: 'warn', isRefused: true, message, remedy }];
}

const findReorderedVpcs = (config: Config): AwsProblem[] =>
  listNodesWithReorderedVpc(config).map(({ node, like }) => ({
    id: 'vpc-order',
    subject: node,
    severity: 'warn',
    message: `${node} has the subnets and security groups of ${like} in another order. That no longer puts it into another stack`,
    remedy: `Write them in the same order. If ${node} is deployed in another stack than ${like}, keep it there instead: add \`stackGroup: NAME\` to its \`vpc\`, with one name for all nodes with that order.`,
  }));

export const PAGER_ONLY = {
  id: 'notifies-nobody',
  message: 'this deployment has only a pager, so it notifies nobody of alarms that are not urgent',
  remedy: 'Write `notify: { emails: [ADDRESS] }`, or give the construct an `alarmTopic`.',
};

function findMissingListeners({ network, notify }: Config): AwsProblem[] {
  if (notify?.emails !== undefined) return [];
  if (notify?.pager !== undefined) return [{ ...PAGER_ONLY, subject: network, severity: 'warn' }];
  const message = 'this deployment notifies nobody: if backups stop, only the CloudWatch console shows it';
  const remedy =
    'Write `notify: { emails: [ADDRESS] }`, and `notify.pager` for urgent alarms. AWS uses no other receiver.';
  return [{ id: 'notifies-nobody', subject: network, severity: 'warn', message, remedy }];
}
