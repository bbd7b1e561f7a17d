import { type App, CfnResource, Duration, Stack, Stage, Token } from 'aws-cdk-lib';
import { type IMetric, MathExpression, Metric, type MetricOptions } from 'aws-cdk-lib/aws-cloudwatch';
import type { Connections, IConnectable } from 'aws-cdk-lib/aws-ec2';
import type { Grant, IGrantable } from 'aws-cdk-lib/aws-iam';
import type { IKey } from 'aws-cdk-lib/aws-kms';
import type { IBucket } from 'aws-cdk-lib/aws-s3';
import type { ITopic } from 'aws-cdk-lib/aws-sns';
import { Construct } from 'constructs';
import { getBackupNodes } from '../../src/config/backup-nodes.ts';
import { groupNodesIntoStacks } from '../../src/config/node-groups.ts';
import type { Config } from '../../src/config/schema.ts';
import { type GaugeName, NAMESPACE } from '../../src/core/alarms/gauges.ts';
import { buildBackupProps } from '../backup-props.ts';
import { ChainBackup } from '../chain/backup.ts';
import { listChainNodes } from '../chain/nodes.ts';
import { createSecondVaultStack } from '../copies/second-vault-stack.ts';
import { buildDrillsProps, Drills } from '../drills/drills.ts';
import { GroupBackup } from '../group-backup.ts';
import { MemberApi } from '../members/api.ts';
import { Delivery } from '../members/delivery.ts';
import { hasMembersWithAwsAccount } from '../members/delivery-stack.ts';
import { buildMemberApiProps, getMemberAccounts, listDisabledMembers } from '../members/list.ts';
import type { LedgerholdProps, ResourceProps, Settings } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { PublishedConfig } from '../published-config.ts';
import { withConfigFile } from '../read-config.ts';
import { buildReportsProps, Reports } from '../reports/reports.ts';
import { getSecondVaultLocation } from '../second-vault-location.ts';
import { isChain, isPlainObject, merge, toConfigDocument } from './document.ts';
import { NodeNetworks } from './node-networks.ts';
import { grantOperator } from './operator-grants.ts';
import {
  allowDecryptingSecret,
  assertResourceKinds,
  assertSameEnvironment,
  assertUsableStorage,
  shareDatabaseKey,
} from './own-resources.ts';
import { parseDocumentWithTokens, type TokenConfig } from './tokens.ts';

/** CloudFormation's limit for a stack. */
const MAX_RESOURCES = 500;

/** Only `fromConfigFile` gives it: the file from which the paths in `settings` start. */
const FILE = Symbol('file');

/** Backup and disaster recovery for the nodes of one network: vault, keys, workflows, schedules and alarms. */
export class Ledgerhold extends Construct implements IConnectable {
  /** The same from a `ledgerhold.yaml`. Throws `ConfigInvalid` with all its problems. */
  static fromConfigFile(scope: Construct, id: string, file: string, resources: ResourceProps = {}): Ledgerhold {
    const create = ({ network }: Config, settings: Settings) => {
      const props = { ...resources, network, nodes: [], settings, [FILE]: file };
      return new Ledgerhold(scope, id, props);
    };
    return withConfigFile(file, create, { refusePlaceholders: true });
  }

  /** The vault. */
  readonly bucket: IBucket;
  /** Encrypts dumps and identities. */
  readonly encryptionKey: IKey;
  /** Signs backups. */
  readonly signingKey: IKey;
  /** Gets every alarm. */
  readonly alarmTopic: ITopic;
  /** Gets the alarms that should wake a person. */
  readonly pagerTopic: ITopic;
  /** The security groups from which nodes are called. */
  readonly connections: Connections;
  /** Deploy it with the second account's credentials. Undefined without `secondVault`. */
  readonly secondVaultStack: Stack | undefined;
  readonly #config: Config;
  readonly #main: GroupBackup;

  constructor(scope: Construct, id: string, props: LedgerholdProps) {
    super(scope, id);
    const stack = Stack.of(this);
    const stacks = readNodeStacks(stack, props);
    const networks = new NodeNetworks(this, 'Networks');
    const { document, secrets, databases } = toConfigDocument(props, (node) => {
      const vpc = networks.place(node);
      const other = isChain(node) ? undefined : stacks.get(node.name);
      return { ...(vpc && { vpc }), ...(other && { stackGroup: other.node.addr.slice(0, 40) }) };
    });
    const { bucket, encryptionKey, signingKey, alarmTopic, pagerTopic } = props;
    assertResourceKinds(props);
    const given = [bucket, encryptionKey, signingKey, alarmTopic, pagerTopic, ...secrets, ...databases];
    for (const each of [...given, ...stacks.values()]) if (each !== undefined) assertSameEnvironment(this, each);
    assertUsableStorage(props);
    const file = (props as { [FILE]?: string })[FILE] ?? 'ledgerhold.yaml';
    const parsed = parseDocumentWithTokens(file, merge(getEnvironment(stack, document), document));
    this.#config = parsed.config;
    const getScope = (node = '') => stacks.get(node) ?? this;
    this.#main = createParts(getScope, parsed, props);
    const { storage, watch } = this.#main;
    for (const secret of secrets) allowDecryptingSecret([this, ...stacks.values()], secret);
    const second = getSecondVaultLocation(parsed.config);
    if (second !== undefined) for (const database of databases) shareDatabaseKey(database, storage, second);
    this.secondVaultStack = createSecondVaultStack(Stage.of(this) as App, parsed.config);
    new PublishedConfig(this, 'Config', {
      storage,
      config: parsed.config,
      document: pinGroups(document, parsed.config),
    });
    this.bucket = storage.bucket as IBucket;
    this.encryptionKey = storage.envelopeKey;
    this.signingKey = storage.signingKey;
    this.alarmTopic = watch.topics.all as ITopic;
    this.pagerTopic = watch.topics.pages as ITopic;
    this.connections = networks.connections;
    this.node.addValidation({ validate: () => [stack, ...new Set(stacks.values())].flatMap(explainTooManyResources) });
  }

  /** Allows `status`, `list`, `verify` and the console, but no decryption. */
  grantRead(grantee: IGrantable): Grant {
    return grantOperator(grantee, this.#main.storage, 'read');
  }

  /** Like `grantRead`, and allows starting backups and restore tests. */
  grantBackup(grantee: IGrantable): Grant {
    return grantOperator(grantee, this.#main.storage, 'backup');
  }

  /** Like `grantBackup`, and allows decrypting backups, signing records, and creating and modifying RDS databases. */
  grantRestore(grantee: IGrantable): Grant {
    return grantOperator(grantee, this.#main.storage, 'restore');
  }

  /** One of the metrics of docs/alarms.md. The network's dimension is added to `dimensionsMap`. */
  metric(metricName: GaugeName, options: MetricOptions = {}): Metric {
    const dimensionsMap = { network: this.#config.network, ...options.dimensionsMap };
    const defaults = { statistic: 'Maximum', period: Duration.minutes(5) };
    return new Metric({ namespace: NAMESPACE, metricName, ...defaults, ...options, dimensionsMap });
  }

  /** Seconds of data that a node would lose if it were restored now. */
  metricDataLoss(node: string, options: MetricOptions = {}): Metric | MathExpression {
    const run = getBackupNodes(this.#config).find((each) => each.run.node === node)?.run;
    const [first, ...others] = (run?.components ?? [{ component: 'chain' }]).map(({ component }) =>
      this.metric('RpoAge', { ...options, dimensionsMap: { node: this.#requireNode(node), component } }),
    );
    if (first !== undefined && others.length === 0) return first;
    // Ids must differ among the expressions of one graph.
    const prefix = `loss_${node.replaceAll('-', '_')}`;
    const usingMetrics = Object.fromEntries([first, ...others].map((each, n) => [`${prefix}_${n}`, each as IMetric]));
    const expression = `MAX([${Object.keys(usingMetrics).join(', ')}])`;
    return new MathExpression({ expression, usingMetrics, label: node, ...(first && { period: first.period }) });
  }

  /** Seconds since a node's newest restore test. */
  metricRestoreTestAge(node: string, options: MetricOptions = {}): Metric {
    return this.metric('DrillAge', { ...options, dimensionsMap: { node: this.#requireNode(node) } });
  }

  #requireNode(node: string): string {
    const names: string[] = this.#config.nodes.map(({ name }) => name);
    if (names.includes(node)) return node;
    throw new PropsInvalid(`${this.node.path} has no node ${node}`, `Name one of ${names.join(', ')}.`);
  }
}

/** The stacks of the nodes that are placed into another one, by node. Throws `PropsInvalid`. */
function readNodeStacks(own: Stack, { nodes }: LedgerholdProps): ReadonlyMap<string, Stack> {
  if (!Array.isArray(nodes as unknown)) throw new PropsInvalid('`nodes` is missing', 'List the nodes to back up.');
  const notNode = nodes.findIndex((node) => !isPlainObject(node));
  if (notNode >= 0)
    throw new PropsInvalid(`nodes[${notNode}] is not a node`, 'Give an object with `name` and `protocol`.');
  const stacks = new Map(nodes.flatMap(({ name, stack }) => (stack && stack !== own ? [[name, stack] as const] : [])));
  for (const [name, stack] of stacks)
    if (!Stack.isStack(stack))
      throw new PropsInvalid(`the \`stack\` of ${name} is not a Stack`, 'Give the construct, not its name.');
  const first = nodes.find((node) => !isChain(node))?.name ?? '';
  if (stacks.has(first))
    throw new PropsInvalid(`${first} is the first node, so it shares a stack with the vault`, 'Leave out its `stack`.');
  return stacks;
}

/** The config's `aws`. Only a second vault depends on its values, so any will do for a stack without `env`. */
function getEnvironment({ account, region, stackName }: Stack, { secondVault }: Settings): Settings {
  if (!Token.isUnresolved(account) && !Token.isUnresolved(region)) return { aws: { account, region } };
  if (secondVault !== undefined)
    throw new PropsInvalid(`a second vault must know the account and Region of ${stackName}`, 'Give the stack `env`.');
  return {
    aws: {
      account: Token.isUnresolved(account) ? '000000000000' : account,
      region: Token.isUnresolved(region) ? 'us-east-1' : region,
    },
  };
}

/** Creates what `createStacks` puts into stacks of its own. Returns the first group, which has the vault. */
function createParts(getScope: (node?: string) => Construct, parsed: TokenConfig, own: ResourceProps): GroupBackup {
  const { config } = parsed;
  const { network, timeZone } = config;
  const scope = getScope();
  const [first, ...others] = parsed.restoreTokens(buildBackupProps(config));
  // Whoever gives a topic has subscribed to it elsewhere.
  const hasTopic = (own.alarmTopic ?? own.pagerTopic) !== undefined;
  const remarks = (first.remarks ?? []).filter(({ id }) => !hasTopic || id !== 'ledgerhold:notifies-nobody');
  const main = new GroupBackup(scope, 'LedgerBackup', { ...first, remarks, own });
  const shared = { storage: main.storage, watch: main.watch };
  for (const props of others)
    new GroupBackup(getScope(props.nodes?.[0]?.run.node), `${network}-Group${props.group}`, { ...props, ...shared });
  const members = hasMembersWithAwsAccount(config);
  for (const [n, chain] of parsed.restoreTokens(listChainNodes(config)).entries()) {
    const props = { network, timeZone, chain, members, group: others.length + 2 + n };
    new ChainBackup(getScope(chain.node), `${network}-Chain-${chain.node}`, { ...props, ...shared });
  }
  const accounts = getMemberAccounts(config);
  if (members) new Delivery(scope, 'Delivery', { ...shared, accounts, off: listDisabledMembers(config) });
  const api = buildMemberApiProps(config);
  if (api !== undefined) new MemberApi(scope, 'MemberApi', { ...api, ...shared });
  const drills = buildDrillsProps(config);
  if (drills !== undefined) new Drills(scope, 'Drills', { ...drills, ...shared });
  const reports = buildReportsProps(config);
  if (reports !== undefined) new Reports(scope, 'Reports', { ...reports, ...shared });
  return main;
}

/** The CLI finds a node's state machine by its group, and real values may be shorter than their stand-ins. */
function pinGroups(document: Settings, config: Config): Settings {
  const groups = groupNodesIntoStacks(config);
  const nodes = (document['nodes'] as readonly { readonly name: string }[]).map((node) => {
    const index = groups.findIndex(({ captures }) => Object.hasOwn(captures, node.name));
    return index > 0 ? { ...node, stackGroup: `group-${index + 1}` } : node;
  });
  return { ...document, nodes };
}

function explainTooManyResources(stack: Stack): string[] {
  const count = stack.node.findAll().filter((each) => CfnResource.isCfnResource(each) && each.stack === stack).length;
  if (count <= MAX_RESOURCES) return [];
  return [
    `${stack.stackName} has ${count} resources, and CloudFormation allows ${MAX_RESOURCES}. Place nodes or chains into another stack: \`{ name, protocol, stack: new Stack(app, 'MoreNodes', { env }) }\`. With a config file, use \`createStacks\`.`,
  ];
}
