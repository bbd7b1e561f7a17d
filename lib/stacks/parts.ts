import { Stack, Token } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { type EksFunctionPlan, planEksFunctions } from '#config/aws/eks.ts';
import { PAGER_ONLY } from '#config/aws/problems.ts';
import { findUnprotectedSnapshots } from '#config/aws/unprotected.ts';
import type { Config } from '#config/schema.ts';
import type { getStackName } from '#core/aws/deployed-names.ts';
import { addRemarks, type Remark, toRemark } from '../app/remarks.ts';
import { ChainBackup } from '../chain/backup.ts';
import { buildDrillsProps, Drills } from '../drills/drills.ts';
import { buildDrillTasksProps, DrillTasks } from '../drills/tasks.ts';
import { listUntestedRemarks } from '../drills/untested.ts';
import { MemberApi } from '../members/api.ts';
import { Delivery } from '../members/delivery.ts';
import { buildDeliveryProps, buildMemberApiProps } from '../members/list.ts';
import { UpgradedMemberApi } from '../members/upgraded-api.ts';
import type { GrantContext } from '../operator/grants.ts';
import { EksFunction } from '../recovery/eks-function.ts';
import { setRefusalPolicy } from '../refusals.ts';
import { buildReportsProps, Reports } from '../reports/reports.ts';
import { buildBackupProps, buildChainProps, type GroupProps } from './backup-props.ts';
import { GroupBackup, type GroupBackupProps } from './group-backup.ts';

/** A construct that can be added and removed alone, if it has a stack of its own. */
export interface StackPart {
  readonly kind: Parameters<typeof getStackName>[1];
  /** Its id in a stack of its own. */
  readonly id: string;
  /** Such as `backup of`, which the network's name follows. */
  readonly title: string;
  /** Its first node. Undefined for the first group, and for what belongs to the whole network. */
  readonly node?: string | undefined;
}

export interface PartsOptions extends Pick<GroupBackupProps, 'own' | 'document'> {
  readonly place: (part: StackPart) => readonly [scope: Construct, id: string];
  /** Puts tokens back into props that were computed from their stand-ins. */
  readonly restoreTokens?: <T>(props: T) => T;
  /** The app's databases and secrets, which allow narrower grants than their names. */
  readonly grants?: GrantContext;
  /** Set if the nodes come from props. The construct then reports missing probes and tests of snapshots itself. */
  readonly decidedByProps?: { readonly hasDefaultTests: boolean } | undefined;
}

/** Creates all that a config needs in its first account. Returns the first group, which has the vault. */
export function createParts(config: Config, options: PartsOptions): GroupBackup {
  const { own = {}, document, decidedByProps, restoreTokens = (props) => props } = options;
  const [first, ...others] = restoreTokens(buildBackupProps(config));
  const place: PartsOptions['place'] = (part) => {
    const [scope, id] = options.place(part);
    setRefusalPolicy(scope, first.refusals);
    return [scope, id];
  };
  const placeGroup = (group: number, node?: string) =>
    place({ kind: { group }, id: 'LedgerBackup', title: 'backup of', node });
  const undecided = document && decidedByProps === undefined ? findUnprotectedSnapshots(config, document) : [];
  const remarks = [...adaptToOwnTopics(first.remarks ?? [], own), ...undecided.map(toRemark)];
  // The construct grants to the roles in its props.
  const machineAccess = decidedByProps === undefined ? first.machineAccess : undefined;
  const recovery = first.recovery && { ...first.recovery, grants: options.grants };
  const main = new GroupBackup(...placeGroup(1), { ...first, remarks, own, document, recovery, machineAccess });
  const shared = { storage: main.storage, watch: main.watch };
  const groups = others.map((props) => {
    const group = new GroupBackup(...placeGroup(props.group, props.nodes?.[0]?.run.node), { ...props, ...shared });
    return { group, props };
  });
  addEksFunctions(restoreTokens(planEksFunctions(config)), main, groups);
  for (const props of restoreTokens(buildChainProps(config))) {
    const { node } = props.chain;
    const part = { kind: { chain: node }, id: 'ChainBackup', title: `the chain ${node} of`, node };
    new ChainBackup(...place(part), { ...props, ...shared });
  }
  const add = <Props extends object>(
    kind: Extract<StackPart['kind'], string>,
    title: string,
    Class: new (scope: Construct, id: string, props: Props & typeof shared) => Construct,
    props: Props | undefined,
  ) => props && new Class(...place({ kind, id: kind, title }), { ...restoreTokens(props), ...shared });
  add('Delivery', 'deliveries to the members of', Delivery, buildDeliveryProps(config));
  const inRds = restoreTokens(buildDrillsProps(config));
  const inFargate = restoreTokens(buildDrillTasksProps(config));
  const [drills] = (inRds ?? inFargate) ? place({ kind: 'Drills', id: 'Drills', title: 'drills of' }) : [];
  if (drills && inRds) new Drills(drills, 'Drills', { ...inRds, ...shared });
  if (drills && inFargate) new DrillTasks(drills, 'DrillTasks', { ...inFargate, ...shared });
  const isConstruct = options.own !== undefined;
  addRemarks(main, listUntestedRemarks(config, isConstruct, decidedByProps?.hasDefaultTests));
  add(
    'MemberApi',
    'the API of the members of',
    isConstruct ? MemberApi : UpgradedMemberApi,
    buildMemberApiProps(config),
  );
  add('Reports', 'reports of', Reports, buildReportsProps(config));
  // Export the key even if unused: CloudFormation cannot remove an export while a deployed stack still imports it.
  const { keyArn } = main.storage.envelopeKey;
  if (drills && Stack.of(drills) !== Stack.of(main) && Token.isUnresolved(keyArn)) Stack.of(main).exportValue(keyArn);
  return main;
}

/** Whoever gives a topic has subscribed to it elsewhere. */
const adaptToOwnTopics = (remarks: readonly Remark[], own: NonNullable<PartsOptions['own']>): Remark[] =>
  remarks.flatMap((remark) => {
    if (remark.id !== 'ledgerhold:notifies-nobody' || (own.alarmTopic ?? own.pagerTopic) === undefined) return [remark];
    return own.alarmTopic === undefined ? [toRemark(PAGER_ONLY)] : [];
  });

/** Each function is in the stack of its node's group. */
function addEksFunctions(
  plans: readonly EksFunctionPlan[],
  main: GroupBackup,
  others: readonly { readonly group: GroupBackup; readonly props: GroupProps }[],
): void {
  for (const plan of plans) {
    const own = others.find(({ props }) => props.nodes?.some(({ run }) => run.node === plan.node));
    new EksFunction(own?.group ?? main, plan);
  }
}
