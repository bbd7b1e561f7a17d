import { Annotations, CfnOutput } from 'aws-cdk-lib';
import type { StateMachine } from 'aws-cdk-lib/aws-stepfunctions';
import { Construct } from 'constructs';
import { getChainMachineName, getDeliveryDispatchMachineName } from '#core/aws/deployed-names.ts';
import { ChainSettings, TICK_SECONDS } from '#core/chain/settings.ts';
import type { WatchedNode } from '#core/checks/watched-node.ts';
import { ComponentName, type NetworkName } from '#core/names.ts';
import { DAY_SECONDS } from '#core/time/schedule.ts';
import { Alarms } from '../alarms/alarms.ts';
import type { Watch } from '../alarms/watch.ts';
import { type AwsTarget, addStackOutput, applyAwsTarget } from '../app/aws-target.ts';
import { markPartAdded } from '../app/own-app.ts';
import { formatVpcEndpoints, listChainVpcEndpoints } from '../network/private-network.ts';
import { getStackMachineArn } from '../permissions/grants.ts';
import { Schedules } from '../sets/schedules.ts';
import { StartMissingBackups } from '../sets/start-missing-backups.ts';
import type { Storage } from '../storage/storage.ts';
import { buildChainAccess } from './access.ts';
import { readGenesisFileOrWarn } from './genesis.ts';
import type { ChainNodeProps } from './nodes.ts';
import { ChainSteps } from './steps.ts';
import { createChainWorkflow } from './workflow.ts';

export interface ChainBackupProps {
  readonly network: NetworkName;
  readonly chain: ChainNodeProps;
  /** The vault and the watchdog of the network's `LedgerBackup`. */
  readonly storage: Storage;
  readonly watch: Watch;
  /** The number of this chain's watchdog group. It must be unique within the network. */
  readonly group: number;
  /** Whether the network has members that the history is delivered to. Default: no. */
  readonly members?: boolean;
  /** IANA time zone in which days and hours are counted. Default: UTC. */
  readonly timeZone?: string;
  /** Account, Region and tags of the config. Default: those of the stack. */
  readonly aws?: AwsTarget | undefined;
}

const NO_KEYS =
  'the deployment backs up no validator’s key. Name their secrets in the prop `keySecrets`, or as `restore.keySecrets` in a config file.';

/** The backup of one chain's history: steps, state machine, schedule and alarms. */
export class ChainBackup extends Construct {
  readonly steps: ChainSteps;
  readonly stateMachine: StateMachine;
  readonly schedules: Schedules;
  readonly alarms: Alarms;

  constructor(scope: Construct, id: string, props: ChainBackupProps) {
    super(scope, id);
    const { network, chain, storage, watch, group, members = false, timeZone = 'UTC' } = props;
    applyAwsTarget(this, props.aws);
    markPartAdded(storage, `chain-${chain.node}`);
    const deliveries = members ? getStackMachineArn(this, getDeliveryDispatchMachineName(network)) : undefined;
    const { node, protocol, everySeconds, at, enabled, vpc, genesis, sealSettings } = chain;
    const initial = ChainSettings.parse({ enabled, timesADay: DAY_SECONDS / everySeconds });
    const tick = { ...initial, timeZone, at };
    const access = buildChainAccess(node, chain.chain, vpc);
    this.steps = new ChainSteps(this, 'Steps', storage, access, {
      tick,
      deliveries,
      sealSettings,
      genesis: readGenesisFileOrWarn(this, genesis),
    });
    this.stateMachine = createChainWorkflow(this, this.steps, getChainMachineName(network, node)).stateMachine;
    // The schedule ticks at a fixed rate. The actual frequency is a setting in the vault, which the first step reads,
    // so it can change without a deployment.
    const scheduled = [{ run: { network, node, protocol }, everySeconds: TICK_SECONDS, at, enabled: true }];
    this.schedules = new Schedules(this, 'Schedules', {
      stateMachine: this.stateMachine,
      nodes: scheduled,
      timeZone,
    });
    new StartMissingBackups(this, {
      stateMachine: this.stateMachine,
      scheduleRole: this.schedules.role,
      storage,
      chain: { run: { network, node, protocol }, tick },
      nodes: [],
      captures: {},
      timeZone,
    });
    const components = [ComponentName.parse('chain')];
    const watched: WatchedNode = { node, everySeconds, timeZone, at, components, chain: initial, credentials: [] };
    const hasKeySecrets = (sealSettings?.keySecrets ?? []).length > 0;
    const nodes: WatchedNode[] = [hasKeySecrets ? { ...watched, hasKeySecrets } : watched];
    if (!hasKeySecrets) Annotations.of(this).addInfoV2('ledgerhold:key-secrets', NO_KEYS);
    const watchdogSchedule = watch.watchdog.expect({ group, nodes, snapshots: false, ofNetwork: false });
    this.alarms = new Alarms(this, 'Alarms', {
      network,
      topics: watch.topics,
      watchdogSchedule,
      nodes,
      deadLetters: this.schedules.deadLetters,
      part: [node],
      workflow: { stateMachine: this.stateMachine, failRun: this.steps.failRun.lambda },
    });
    if (vpc !== undefined) addStackOutput(this, 'Endpoints', formatVpcEndpoints(this, listChainVpcEndpoints(members)));
    new CfnOutput(this, 'ChainArn', { value: this.stateMachine.stateMachineArn });
  }
}
