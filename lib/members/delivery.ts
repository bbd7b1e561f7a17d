import { CfnOutput } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import { getDeliveryDispatchMachineName, getMemberDeliveryMachineName } from '../../src/core/deployed-names.ts';
import type { MemberAccounts } from '../../src/core/members/list.ts';
import type { MemberId } from '../../src/core/members/members.ts';
import { Alarms } from '../alarms/alarms.ts';
import type { Watch } from '../alarms/watch.ts';
import { markPartAdded } from '../app/own-app.ts';
import { type AwsTarget, applyAwsTarget } from '../aws-target.ts';
import { getStackMachineArn } from '../grants.ts';
import { scheduleHourlyExecution } from '../schedule-starts.ts';
import type { Storage } from '../storage.ts';
import type { Workflow } from '../workflow-parts.ts';
import { DeliverMember } from './deliver-member.ts';
import { createDeliveryRole, getStackDeliveryRoleArn } from './delivery-role.ts';
import { createDeliveryWorkflow } from './delivery-workflow.ts';
import { ListMembers } from './list-members.ts';
import { createMemberWorkflow } from './member-workflow.ts';
import { StartDeliveries } from './start-deliveries.ts';

export interface DeliveryProps {
  readonly storage: Storage;
  readonly watch: Watch;
  /** Maps each member id to its AWS account. Files are delivered only to buckets of that account. */
  readonly accounts: MemberAccounts;
  /** Members whose deliveries are disabled. */
  readonly off?: readonly MemberId[];
  /** Account, Region and tags of the config. Default: those of the stack. */
  readonly aws?: AwsTarget | undefined;
}

/** Delivers missing files to every member's bucket: hourly, and after each seal. */
export class Delivery extends Construct {
  readonly listMembers: ListMembers;
  readonly startDeliveries: StartDeliveries;
  readonly deliverMember: DeliverMember;
  readonly workflow: Workflow;
  readonly ofMember: Workflow;
  /** The role that members allow into their buckets. */
  readonly role: Role;
  readonly alarms: Alarms;

  constructor(scope: Construct, id: string, { storage, watch, accounts, off: none = [], aws }: DeliveryProps) {
    super(scope, id);
    markPartAdded(storage, 'delivery');
    const { network } = storage;
    applyAwsTarget(this, aws);
    const off = [...none];
    const memberMachine = getStackMachineArn(this, getMemberDeliveryMachineName(network));
    this.listMembers = new ListMembers(this, storage, memberMachine, { off });
    this.startDeliveries = new StartDeliveries(this, memberMachine);
    const roleArn = getStackDeliveryRoleArn(this, storage);
    this.deliverMember = new DeliverMember(this, {
      storage,
      deliveryRoleArn: roleArn,
      list: { members: accounts, off },
    });
    this.role = createDeliveryRole(this, storage, accounts, this.deliverMember.role);
    this.workflow = createDeliveryWorkflow(this, this, getDeliveryDispatchMachineName(network));
    this.ofMember = createMemberWorkflow(this, this, getMemberDeliveryMachineName(network));
    scheduleHourlyExecution(this, this.workflow.stateMachine, {
      description: `Ledgerhold: deliveries of ${network}`,
      because: 'The schedule starts deliveries.',
    });
    this.alarms = new Alarms(this, 'Alarms', { network, topics: watch.topics, nodes: [], members: true });
    new CfnOutput(this, 'Arn', { value: this.workflow.stateMachine.stateMachineArn });
    new CfnOutput(this, 'RoleArn', { value: this.role.roleArn });
  }

  get all() {
    return [this.listMembers, this.startDeliveries, this.deliverMember];
  }
}
