import { Annotations, type App, Duration, type IResource, Stack, Stage, Token } from 'aws-cdk-lib';
import { Alarm, type IMetric, MathExpression, Metric, type MetricOptions } from 'aws-cdk-lib/aws-cloudwatch';
import type { Connections, IConnectable } from 'aws-cdk-lib/aws-ec2';
import type { Grant, IGrantable } from 'aws-cdk-lib/aws-iam';
import type { IKey } from 'aws-cdk-lib/aws-kms';
import type { IBucket } from 'aws-cdk-lib/aws-s3';
import type { ITopic } from 'aws-cdk-lib/aws-sns';
import { StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { groupNodesIntoStacks } from '#config/aws/node-groups.ts';
import type { Config } from '#config/schema.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { findArchive, findArchiveSource } from '#config/sets/archives.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { type GaugeName, NAMESPACE } from '#core/alarms/gauges.ts';
import { getStackName } from '#core/aws/deployed-names.ts';
import { Alarms } from '../alarms/alarms.ts';
import { markIfCrowded } from '../app/crowded.ts';
import { withConfigFile } from '../app/read-config.ts';
import { addRemarks } from '../app/remarks.ts';
import { createSecondVaultStack, type SecondVaultStack } from '../copies/second-vault-stack.ts';
import { addNetworkTags } from '../network/network-tags.ts';
import { buildEcsPermissions, listServiceConstructs } from '../operator/ecs-deployment.ts';
import { hasEksNode } from '../operator/eks-deployment.ts';
import { type GrantContext, grantOperator } from '../operator/grants.ts';
import { allowClosingBackups, grantMachines } from '../operator/machines.ts';
import { listGrantedDatabases } from '../operator/restore-grants.ts';
import { listRestoreLogins } from '../operator/restore-logins.ts';
import { admitRestorer } from '../operator/second-vault.ts';
import { inheritPermissionsBoundary } from '../permissions/roles.ts';
import { allowDecryptingSecrets } from '../permissions/secret-keys.ts';
import type { LedgerholdProps, ResourceProps, Settings } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { createParts } from '../stacks/parts.ts';
import { enforceTemplateLimits } from '../stacks/template-limits.ts';
import { trackUsedKeys } from '../stacks/unused-keys.ts';
import { refuseWeakDatabases } from '../stacks/weak-references.ts';
import { createSchedulesLast } from '../steps/first-deployment.ts';
import { getSecondVaultLocation } from '../storage/second-vault-location.ts';
import type { Storage } from '../storage/storage.ts';
import { applyAdoptedVault, refuseEmptyVault } from './adopted-vault.ts';
import { Defaults } from './defaults.ts';
import { toConfigDocument } from './document.ts';
import { assertUsableEarlierKeys, importRetainedKeys } from './earlier-stack.ts';
import { assertUsableGenesisFiles, omitGenesisPaths } from './genesis.ts';
import { listIdlePropRemarks } from './idle-props.ts';
import { assertKnownProps } from './known-props.ts';
import { listMachineGrants } from './machines.ts';
import { NodeNetworks } from './node-networks.ts';
import {
  allowDecryptingSecret,
  assertSameEnvironment,
  assertUsableResources,
  checkTransactionLogs,
  explainLifecycleRules,
  explainRemovalPolicies,
  shareDatabaseKey,
} from './own-resources.ts';
import { checkOwnVpcs, placeFunctions, placeRestoreTests } from './own-vpc.ts';
import { getRequestedProbe, isChain, isPlainObject, merge } from './prop-values.ts';
import { parseDocumentWithTokens } from './tokens.ts';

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
  /** Gets the node, the cause and the remedy of each new problem, as text for people. */
  readonly messageTopic: ITopic;
  /** Its alarms in this account. The `node.id` of each starts with its name in docs/alarms.md. */
  readonly alarms: readonly Alarm[];
  /** The alarms that should wake a person. */
  readonly pagingAlarms: readonly Alarm[];
  /** Its state machines in this account. */
  readonly stateMachines: readonly StateMachine[];
  /** The security groups from which nodes are called. */
  readonly connections: Connections;
  /** Deploy it with the second account's credentials. Undefined without `secondVault`. */
  readonly secondVaultStack: Stack | undefined;
  readonly #config: Config;
  readonly #storage: Storage;
  readonly #grants: GrantContext;

  constructor(scope: Construct, id: string, written: LedgerholdProps) {
    super(scope, id);
    const stack = Stack.of(this);
    const stacks = readNodeStacks(stack, written?.nodes);
    assertKnownProps(written);
    assertUsableEarlierKeys(written);
    const adopted = importRetainedKeys(this, applyAdoptedVault(this, written));
    const protection = new Defaults(this, adopted, written.adoptedVault !== undefined);
    const { props } = protection;
    const { testRestoreStack: tests } = props;
    if (tests !== undefined && !Stack.isStack(tests))
      throw new PropsInvalid('`testRestoreStack` is not a Stack', 'Give the construct, not its name.');
    assertUsableGenesisFiles(props);
    const scopes = [...new Set([this, tests ?? this, ...stacks.values()])];
    const foreign = new Set(scopes.flatMap(({ node }) => node.children));
    const networks = new NodeNetworks(this, 'Networks');
    const placeNode: Parameters<typeof toConfigDocument>[2] = (node) => {
      const vpc = networks.place(node);
      const other = isChain(node) ? undefined : stacks.get(node.name);
      const probe = isChain(node) ? undefined : networks.placeProbe(node, protection.findProbe(node.name));
      const ofArchive = isChain(node) ? undefined : networks.placeArchive(node);
      networks.connectCluster(node, probe);
      const group = other && { stackGroup: other.node.addr.slice(0, 40) };
      return {
        ...(vpc && { vpc }),
        ...(probe && { probe }),
        ...group,
        ...(ofArchive && { archive: { vpc: { ...ofArchive, ...group } } }),
      };
    };
    const vpcs = { functions: placeFunctions(this, props), tests: placeRestoreTests(this, props) };
    const { document, secrets, logins, databases } = toConfigDocument(this, props, placeNode, vpcs);
    const { bucket, encryptionKey, signingKey, alarmTopic, pagerTopic } = props;
    const machines = listMachineGrants(props);
    const services = props.nodes.flatMap(listServiceConstructs);
    const given = [bucket, encryptionKey, signingKey, alarmTopic, pagerTopic, ...secrets, ...databases, ...services];
    assertUsableResources(props, databases);
    for (const each of [...given, bucket?.encryptionKey, tests, ...stacks.values()])
      if (each !== undefined) assertSameEnvironment(this, each);
    const file = (props as { [FILE]?: string })[FILE] ?? 'ledgerhold.yaml';
    const defaults = { ...getEnvironment(stack, document), ...getSigningStandIn(document) };
    const parsed = parseDocumentWithTokens(this, file, merge(defaults, document));
    const { network } = parsed.config;
    if (stack.node.findAll().some((each) => each !== this && #config in each && each.#config.network === network))
      throw new PropsInvalid(
        `${stack.stackName} has the network ${network} twice`,
        'Give one construct all its nodes.',
      );
    this.#config = parsed.config;
    const { config, listRemarks } = trackUsedKeys(parsed.config);
    const grants = {
      ecs: buildEcsPermissions(this, parsed.restoreTokens(parsed.config.nodes)),
      hasEks: hasEksNode(parsed.config.nodes),
      hasMachines: parsed.config.nodes.some(isMachineNode),
      hasWorkflow: parsed.config.aws?.recoveryWorkflow === true,
      logins: logins.union(new Set(machines.flatMap((each) => each.secrets))),
      databases: listGrantedDatabases(parsed.restoreTokens(getCaptureSources(parsed.config)), databases),
      used: [
        ...given,
        ...machines.map(({ role }) => role),
        props.vpc,
        props.testRestoreVpc,
        ...props.nodes.flatMap((node) => [
          node.vpc,
          isChain(node) ? undefined : (protection.findProbe(node.name) ?? getRequestedProbe(node))?.vpc,
        ]),
      ],
    };
    markIfCrowded(stack, document, parsed.config.nodes.length);
    const { storage, watch } = createParts(config, {
      place: ({ kind, id, node }) =>
        node === undefined
          ? [(kind === 'Drills' && tests) || this, id]
          : [stacks.get(findArchiveSource(parsed.config, node)?.name ?? node) ?? this, getStackName(network, kind)],
      restoreTokens: parsed.restoreTokens,
      own: props,
      decidedByProps: protection.decisions,
      grants,
      document: pinGroups(omitGenesisPaths(document, props), parsed.config),
    });
    this.#storage = storage;
    networks.checkRoutesOut(parsed.config);
    checkOwnVpcs(this, props, parsed.config);
    allowDecryptingSecrets([this, ...stacks.values()], config.aws?.secretKeys ?? []);
    for (const secret of secrets) allowDecryptingSecret([this, ...stacks.values()], secret);
    checkTransactionLogs(this, databases);
    const second = getSecondVaultLocation(config);
    if (second !== undefined) for (const database of databases) shareDatabaseKey(database, storage, second);
    const secondStack = createSecondVaultStack(Stage.of(this) as App, config);
    refuseEmptyVault(storage, config, secondStack?.key);
    this.secondVaultStack = secondStack;
    if (secondStack !== undefined) {
      warnIfNobodyIsNotified(secondStack, config);
      inheritPermissionsBoundary(secondStack, watch.watchdog.role);
    }
    addRemarks(this, [...listRemarks(), ...listIdlePropRemarks(written, parsed.config)]);
    addRemarks(this, protection.listRemarks(parsed.config));
    this.bucket = storage.bucket as IBucket;
    this.encryptionKey = storage.envelopeKey;
    this.signingKey = storage.signingKey;
    this.alarmTopic = watch.topics.all as ITopic;
    this.pagerTopic = watch.topics.pages as ITopic;
    this.messageTopic = watch.messageTopic as ITopic;
    this.connections = networks.connections;
    const parts = scopes.flatMap(({ node }) => node.children).filter((each) => !foreign.has(each));
    const ofNodes = listRestoreLogins(parsed.config.nodes, parsed.restoreTokens, grants.logins, secrets);
    const watchdogArn = watch.watchdog.lambda.functionArn;
    this.#grants = { ...grants, ...ofNodes, parts, secondVault: second, watchdogArn };
    grantMachines(storage, machines, this.#grants);
    for (const part of parts) addNetworkTags(part, network);
    const created = parts.flatMap(({ node }) => node.findAll());
    this.alarms = created.filter((each) => each instanceof Alarm);
    this.pagingAlarms = created.flatMap((each) => (each instanceof Alarms ? each.paging : []));
    this.stateMachines = created.filter((each) => each instanceof StateMachine);
    createSchedulesLast(this);
    refuseWeakDatabases(this, databases, stacks.values());
    enforceStackLimits(stack, stacks.values(), tests, [...secrets, ...databases, ...services]);
    this.node.addValidation({ validate: () => explainLifecycleRules(bucket, network) });
    this.node.addValidation({ validate: () => explainRemovalPolicies(props, databases) });
  }

  /** Allows `status`, `list`, `verify` and the console, but no decryption. Only `grantRestore` reaches the second vault. */
  grantRead(grantee: IGrantable): Grant {
    return grantOperator(grantee, this.#storage, 'read', this.#grants);
  }

  /** Like `grantRead`, and allows starting backups and restore tests, and `notify test`. */
  grantBackup(grantee: IGrantable): Grant {
    return grantOperator(grantee, this.#storage, 'backup', this.#grants);
  }

  /** Like `grantRead`, and allows announcing and ending maintenance. It may sign, so trust it like a signer. */
  grantMaintenance(grantee: IGrantable): Grant {
    return grantOperator(grantee, this.#storage, 'maintenance', this.#grants);
  }

  /** Like `grantRead`, and allows placing and releasing holds. It may sign, so trust it like a signer. */
  grantHold(grantee: IGrantable): Grant {
    return grantOperator(grantee, this.#storage, 'hold', this.#grants);
  }

  /** Like `grantRead`, and allows inviting, changing, suspending and removing members. It cannot decrypt or sign. */
  grantMembers(grantee: IGrantable): Grant {
    return grantOperator(grantee, this.#storage, 'members', this.#grants);
  }

  /**
   * Like `grantBackup`, and allows decrypting backups, signing records, and restoring and renaming the nodes' databases.
   * It also allows reading their secrets, those of `positions` and of dumped databases, and the logins of nodes without
   * databases, scaling the nodes on ECS or EKS, starting and stopping the recovery workflow, and reading the dashboard,
   * the logs, and both vaults with their versions. It cannot deploy.
   */
  grantRestore(grantee: IGrantable): Grant {
    const grant = grantOperator(grantee, this.#storage, 'restore', this.#grants);
    if (this.#config.nodes.some(isMachineNode)) allowClosingBackups(grantee, this.#storage);
    const { secondVault } = this.#grants;
    if (secondVault) admitRestorer(grantee, this.#storage, this.secondVaultStack as SecondVaultStack, secondVault);
    return grant;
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
function readNodeStacks(own: Stack, nodes: LedgerholdProps['nodes']): ReadonlyMap<string, Stack> {
  if (!Array.isArray(nodes as unknown)) throw new PropsInvalid('`nodes` is missing', 'List the nodes to back up.');
  const notNode = nodes.findIndex((node) => !isPlainObject(node));
  if (notNode >= 0)
    throw new PropsInvalid(`nodes[${notNode}] is not a node`, 'Give an object with `name` and `protocol`.');
  const stacks = new Map(nodes.flatMap(({ name, stack }) => (stack && stack !== own ? [[name, stack] as const] : [])));
  for (const [name, stack] of stacks)
    if (!Stack.isStack(stack))
      throw new PropsInvalid(`the \`stack\` of ${name} is not a Stack`, 'Give the construct, not its name.');
  const first = nodes.find((node) => !isChain(node) && node.machine === undefined)?.name ?? '';
  if (stacks.has(first))
    throw new PropsInvalid(`${first} is the first node, so it shares a stack with the vault`, 'Leave out its `stack`.');
  return stacks;
}

/** The config's `aws`. Little depends on its values, so any will do for a stack without `env`. */
function getEnvironment({ account, region, stackName }: Stack, { secondVault, aws }: Settings): Settings {
  if (!Token.isUnresolved(account) && !Token.isUnresolved(region)) return { aws: { account, region } };
  const needing = secondVault ? 'a second vault' : Object(aws).regionInNames && '`regionInNames`';
  if (needing)
    throw new PropsInvalid(`${needing} must know the account and Region of ${stackName}`, 'Give the stack `env`.');
  return {
    aws: {
      account: Token.isUnresolved(account) ? '000000000000' : account,
      region: Token.isUnresolved(region) ? 'us-east-1' : region,
    },
  };
}

/** The schema wants a signing key next to the earlier ones, although the stack has its own. */
const getSigningStandIn = ({ signing }: Settings): Settings =>
  isPlainObject(signing) && signing['keyFile'] === undefined ? { signing: { kms: 'unread' } } : {};

/** Neither the app's topics nor its tokens reach the second account. */
function warnIfNobodyIsNotified(second: Stack, { notify: { emails = [], pager } = {} }: Config): void {
  if ([...emails, pager].some((each) => each !== undefined && !Token.isUnresolved(each))) return;
  const text =
    'the second account notifies nobody if copies stop: set `settings: { notify: { emails: [ADDRESS] } }`, or subscribe to its output AlarmTopic';
  Annotations.of(second).addWarningV2('ledgerhold:notifies-nobody', text);
}

/** The CLI finds a node's state machine by its group, and real values may be shorter than their stand-ins. */
function pinGroups(document: Settings, config: Config): Settings {
  const groups = groupNodesIntoStacks(config);
  const pin = (name: string) => {
    const index = groups.findIndex(({ captures }) => Object.hasOwn(captures, name));
    return index > 0 ? { stackGroup: `group-${index + 1}` } : {};
  };
  const nodes = (document['nodes'] as readonly { readonly name: string }[]).map((node) => {
    const archive = findArchive(config, node.name);
    return merge(node, { ...pin(node.name), ...(archive && { archive: { vpc: pin(archive.name) } }) });
  });
  return { ...document, nodes };
}

function enforceStackLimits(
  own: Stack,
  ofNodes: Iterable<Stack>,
  ofTests: Stack | undefined,
  sources: readonly Pick<IResource, 'stack'>[],
): void {
  enforceTemplateLimits(own, 'construct');
  for (const stack of ofNodes) enforceTemplateLimits(stack, 'nodes');
  if (ofTests !== undefined) enforceTemplateLimits(ofTests, 'tests');
  for (const { stack } of sources) enforceTemplateLimits(stack, 'sources');
}
