import { CfnOutput } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import type { FargateNode } from '#config/aws/capture-sources.ts';
import type { ProbeDeployment } from '#config/aws/probes.ts';
import type { WatchedMachine } from '#config/aws/watched-machines.ts';
import { hasRdsSnapshotSources, toEnabledWatchedNodes } from '#config/aws/watched-nodes.ts';
import type { VpcPlacement } from '#config/nodes.ts';
import type { Retained } from '#config/schema.ts';
import type { BackupNode } from '#config/sets/backup-nodes.ts';
import type { CaptureSources } from '#core/aws/capture-sources.ts';
import { getBackupMachineName, getChainMachineName, getGroupNamePart } from '#core/aws/deployed-names.ts';
import type { SourceNode } from '#core/checks/watched-node.ts';
import type { NetworkName } from '#core/names.ts';
import { countNextSnapshots, listSnapshotNodes } from '#core/retention/snapshot-budget.ts';
import type { DeclaredQuotas, SnapshotNeeds } from '#core/snapshots/quota.ts';
import type { SharedServers } from '#core/snapshots/turns.ts';
import type { LockPolicy } from '#core/storage/object-lock.ts';
import { createAgeEncryption } from '#io/crypto/age.ts';
import { Alarms } from '../alarms/alarms.ts';
import { LedgerDashboard } from '../alarms/dashboard.ts';
import type { Listeners } from '../alarms/topics.ts';
import { Watch } from '../alarms/watch.ts';
import { type AwsTarget, applyAwsTarget } from '../app/aws-target.ts';
import { SecondVault } from '../copies/second-vault.ts';
import { assertUploadKeyInRegion, setUploadEncryption } from '../permissions/bucket-encryption.ts';
import { getStackMachineArn } from '../permissions/grants.ts';
import type { ResourceProps } from '../props.ts';
import { ReadBack } from '../read-back/read-back.ts';
import { RenewLocks } from '../retention/renew-locks.ts';
import { type FunctionSettings, provideFunctionSettings } from '../steps/function-settings.ts';
import type { Workflow } from '../steps/workflow-parts.ts';
import { Storage } from '../storage/storage.ts';
import { BackupSteps } from './backup-steps.ts';
import { createBackupWorkflow } from './backup-workflow.ts';
import { DumpTasks } from './dump-tasks.ts';
import { IdentitiesSecrets } from './identities-secrets.ts';
import { DatabaseProbe } from './probe.ts';
import { Retention } from './retention.ts';
import { toReadBackSettings, toRetainPolicy, type VaultRetentionProps } from './retention-props.ts';
import { Schedules } from './schedules.ts';
import { StartMissingBackups } from './start-missing-backups.ts';

export interface LedgerBackupProps extends VaultRetentionProps {
  /**
   * Name of the network, and of its folder in the bucket: lower-case letters, digits and single hyphens, at most 40.
   */
  readonly network: NetworkName;
  /** The sources by node and component. They name secrets only by ARN, and must fit into a Lambda's environment of 4 KB. */
  readonly captures: CaptureSources;
  /** Nodes with scheduled runs, each with its period in seconds. Default: none, and runs are started by hand. */
  readonly nodes?: readonly BackupNode[];
  /** The network's nodes that machines back up. Default: none. */
  readonly machines?: readonly WatchedMachine[] | undefined;
  /** The nodes of all groups with whose backups the watchdog compares those of these nodes. Default: none. */
  readonly sources?: readonly SourceNode[] | undefined;
  /** The private network of these nodes. Default: none, and captures call only public addresses. */
  readonly vpc?: VpcPlacement | undefined;
  /** In a network of only chains, the output `BackupArn` is this chain's state machine. */
  readonly firstChain?: string | undefined;
  /** Number of this group of nodes, from 1. Default: 1. */
  readonly group?: number;
  /** The vault of the first group. Default: a new one, which outlives the stack. */
  readonly storage?: Storage;
  /** How the vault's objects are locked. Default: in governance mode, records for a year and artifacts for 14 days. */
  readonly lock?: LockPolicy;
  /** The vault, keys and secrets retained from an earlier deployment. Default: new ones. */
  readonly retained?: Retained | undefined;
  /** The Region to include in role names. Set it if the network is also deployed in another Region of this account. */
  readonly namedRegion?: string | undefined;
  /** The bucket, keys and topics of your own app. Default: new ones. */
  readonly own?: ResourceProps;
  /** The encryption header of uploads to the vault. Default: none. */
  readonly serverSideEncryption?: 'AES256' | 'aws:kms' | { readonly kmsKey: string } | undefined;
  /** Who gets alarms. Default: nobody. */
  readonly listeners?: Listeners;
  /** The `Watch` of the first group. Default: a new watchdog with topics and a dashboard. */
  readonly watch?: Watch;
  /** Whether any node of the network is captured as RDS snapshots. Default: whether any node of this group is. */
  readonly snapshots?: boolean;
  /** By node, the network placement and size of its dump tasks. Default: none. */
  readonly fargate?: Readonly<Record<string, FargateNode>>;
  /** The probes that read these nodes' RDS databases. Default: none. */
  readonly probes?: readonly ProbeDeployment[];
  /** The snapshots of the network's next backups, for which copies leave room in the quota. Default: of these nodes. */
  readonly reservedSnapshots?: SnapshotNeeds | undefined;
  /** Tags for the RDS snapshots, which also get their database's tags. Default: none. */
  readonly snapshotTags?: Readonly<Record<string, string>> | undefined;
  /** The servers on which these nodes take turns with others. */
  readonly sharedServers?: SharedServers | undefined;
  /** The watchdog compares them with the account's. */
  readonly snapshotQuotas?: DeclaredQuotas | undefined;
  /** age recipients (`age1…`) that can decrypt dumps and identities without AWS. Default: only the KMS key can. */
  readonly recipients?: readonly string[] | undefined;
  /** Whether `Delivery` delivers files to members, so that the dashboard shows them. Default: false. */
  readonly members?: boolean;
  /** What `backupsOf` has selected from the config for each function. Other props override it. Default: nothing. */
  readonly functionSettings?: FunctionSettings | undefined;
}

/** What runs the backups of a group of nodes. */
interface Runner {
  readonly steps: BackupSteps;
  readonly workflow: Workflow;
  readonly schedules: Schedules;
}

/**
 * The backup of a network on AWS, or of one group of its nodes: vault, steps, state machine and schedules. To start a
 * run by hand, pass `{ "run": … }` (`src/core/sets/run.ts`).
 */
export class LedgerBackup extends Construct {
  readonly storage: Storage;
  readonly identities: IdentitiesSecrets;
  /** The Fargate tasks that dump databases. Undefined if no node has `fargate` in the config. */
  readonly dumps: DumpTasks | undefined;
  readonly watch: Watch;
  readonly alarms: Alarms;
  /** The workflow that removes expired sets from the whole vault. Only the first group of nodes has one. */
  readonly retention: Retention | undefined;
  /** Fills the second vault. Undefined if there is none. */
  readonly secondVault: SecondVault | undefined;
  readonly #createRunner: () => Runner;
  #runner: Runner | undefined;

  constructor(scope: Construct, id: string, props: LedgerBackupProps, aws?: AwsTarget) {
    super(scope, id);
    provideFunctionSettings(this, props.functionSettings);
    applyAwsTarget(this, aws);
    const { network, captures, nodes = [], timeZone = 'UTC', group = 1, vpc, fargate = {}, recipients } = props;
    // An invalid recipient would fail every backup.
    if (recipients !== undefined) createAgeEncryption(recipients);
    this.storage =
      props.storage ??
      new Storage(this, 'Storage', network, props.lock, props.retained, props.namedRegion, props.own, aws?.rolePath);
    assertUploadKeyInRegion(this, props.serverSideEncryption);
    setUploadEncryption(this.storage.bucket, this.storage.bucketKey, props.serverSideEncryption);
    this.identities = new IdentitiesSecrets(this, 'Identities', this.storage, captures);
    const places = { storage: this.storage, captures, fargate, recipients };
    this.dumps = Object.keys(fargate).length === 0 ? undefined : new DumpTasks(this, 'Dumps', places);
    const probes = props.probes?.map((each) => new DatabaseProbe(this, each));
    const stepProps = {
      captures,
      nodes,
      probes,
      secrets: this.identities,
      vpc,
      dumps: this.dumps,
      recipients,
      sharedServers: props.sharedServers,
    };
    this.#createRunner = () => {
      const steps = new BackupSteps(this, 'Steps', this.storage, { ...stepProps, snapshotTags: props.snapshotTags });
      const workflow = createBackupWorkflow(this, steps, getBackupMachineName(network, group));
      const { stateMachine } = workflow;
      this.#setBackupOutput(stateMachine.stateMachineArn);
      return { steps, workflow, schedules: new Schedules(this, 'Schedules', { stateMachine, nodes, timeZone }) };
    };
    // A network of chains needs only the vault.
    const runner = Object.keys(captures).length + nodes.length > 0 ? this.#getRunner() : undefined;
    if (runner === undefined && props.firstChain !== undefined)
      this.#setBackupOutput(getStackMachineArn(this, getChainMachineName(network, props.firstChain)));
    const scheduled = toEnabledWatchedNodes(nodes, captures, timeZone);
    const watched = [...scheduled, ...(props.machines ?? []).map((each) => each.watched)];
    const snapshots = props.snapshots ?? hasRdsSnapshotSources(captures);
    const first = props.watch === undefined;
    this.watch =
      props.watch ??
      new Watch(this, 'Watch', { storage: this.storage, listeners: props.listeners ?? {}, own: props.own });
    const keys = this.identities.key === undefined ? [] : [this.identities.key.keyArn];
    const watchdogSchedule = this.watch.watchdog.expect({
      group,
      nodes: watched,
      sources: props.sources,
      snapshots,
      snapshotQuotas: props.snapshotQuotas,
      ofNetwork: first,
      keys,
      earlierKeys: props.earlierKeys,
    });
    const policy = toRetainPolicy(props);
    this.retention = props.storage === undefined ? new Retention(this, 'Retention', this.storage, policy) : undefined;
    const { secondVault: place } = props;
    const reserved = props.reservedSnapshots ?? countNextSnapshots(listSnapshotNodes(nodes, captures));
    this.secondVault =
      place === undefined
        ? undefined
        : new SecondVault(this, 'SecondVault', { storage: this.storage, place, reserved });
    if (this.secondVault !== undefined)
      this.watch.topics.explainer.addLogs('SECOND_VAULT_BEHIND', ...this.secondVault.all.map(({ lambda }) => lambda));
    if (props.storage === undefined)
      new ReadBack(this, 'ReadBack', this.storage, toReadBackSettings(props), this.watch.watchdog.scheduleRole);
    const { bucket, bucketKey: key, lock } = this.storage;
    if (props.storage === undefined && lock.renew === true)
      new RenewLocks(this, { network, bucket, key, prefix: `${network}/`, lock, topics: this.watch.topics });
    this.alarms = new Alarms(this, 'Alarms', {
      network,
      topics: this.watch.topics,
      watchdogSchedule,
      nodes: watched,
      machines: props.machines,
      ...(runner && {
        deadLetters: runner.schedules.deadLetters,
        workflow: { stateMachine: runner.workflow.stateMachine, failRun: runner.steps.failRun.lambda },
      }),
      secondVault: this.secondVault?.workflow.stateMachine,
      ...(this.retention && {
        keepsHistory: [policy, ...(policy.own ?? [])].some(({ keep }) => keep.history !== undefined),
        retain: this.retention.steps.retainNode.lambda,
        retention: this.retention.workflow.stateMachine,
      }),
      ...(first ? { ofNetwork: { snapshots } } : { part: getGroupNamePart(group) }),
    });
    if (runner !== undefined && scheduled.length > 0) {
      const starts = { stateMachine: runner.workflow.stateMachine, scheduleRole: runner.schedules.role };
      new StartMissingBackups(this, { ...starts, storage: this.storage, nodes, captures, probes, timeZone });
    }
    const { namedRegion } = this.storage;
    if (first)
      new LedgerDashboard(this, 'Dashboard', {
        network,
        namedRegion,
        nodes: watched,
        members: props.members ?? false,
        watchdogLog: this.watch.watchdog.lambda.logGroup,
      });
    new CfnOutput(this, 'Vault', { value: this.storage.bucket.s3UrlForObject(network) });
    // For verification, get the public key from this KMS key and not from the vault.
    new CfnOutput(this, 'SigningKey', { value: this.storage.signingKey.keyArn });
  }

  get steps(): BackupSteps {
    return this.#getRunner().steps;
  }

  get workflow(): Workflow {
    return this.#getRunner().workflow;
  }

  get schedules(): Schedules {
    return this.#getRunner().schedules;
  }

  #setBackupOutput(value: string): void {
    this.node.tryRemoveChild('BackupArn');
    new CfnOutput(this, 'BackupArn', { value });
  }

  /** A group without nodes has one only if the app asks for a part of it. */
  #getRunner(): Runner {
    this.#runner ??= this.#createRunner();
    return this.#runner;
  }
}
