import { CfnOutput, Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import { getDeliveryDispatchMachineName, getMemberDeliveryMachineName } from '#core/aws/deployed-names.ts';
import { CONFIG_STACK, MEMBERS_SCHEDULE, MESSAGE_TOPIC, MESSAGES_PREFIX } from '#core/checks/messages.ts';
import type { MemberAccounts } from '#core/members/list.ts';
import type { MemberId } from '#core/members/members.ts';
import { MEMBER_LOG_PATTERNS } from '#core/storage/vault-folders.ts';
import { deliverMember } from '#lambdas/deliver-member/contract.ts';
import { listMembers } from '#lambdas/list-members/contract.ts';
import { startDeliveries } from '#lambdas/start-deliveries/contract.ts';
import { Alarms } from '../alarms/alarms.ts';
import type { Watch } from '../alarms/watch.ts';
import { type AwsTarget, applyAwsTarget } from '../app/aws-target.ts';
import { markPartAdded } from '../app/own-app.ts';
import { listBucketKeyArns } from '../permissions/bucket-encryption.ts';
import { addRolePermission, allowStartingExecutions, getStackMachineArn } from '../permissions/grants.ts';
import { scheduleHourlyExecution } from '../steps/schedule-starts.ts';
import { StepLambda, type StepOf } from '../steps/step-lambda.ts';
import type { Workflow } from '../steps/workflow-parts.ts';
import type { Storage } from '../storage/storage.ts';
import { createDeliveryRole, getStackDeliveryRoleArn } from './delivery-role.ts';
import { createDeliveryWorkflow } from './delivery-workflow.ts';
import { createMemberWorkflow } from './member-workflow.ts';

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
  readonly listMembers: StepLambda<typeof listMembers>;
  readonly startDeliveries: StepLambda<typeof startDeliveries>;
  readonly deliverMember: StepLambda<typeof deliverMember>;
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
    this.listMembers = new StepLambda(this, 'ListMembers', {
      step: listMembers,
      timeout: Duration.minutes(14),
      memoryMiB: 1024,
      environment: { ...storage.environment, NETWORK: storage.network, MEMBER_MACHINE: memberMachine },
      settings: { off },
      grant: (role) => {
        const sentMessages = `${MESSAGES_PREFIX}${MEMBERS_SCHEDULE}/*`;
        storage.grant(role, {
          read: ['keys/*', ...MEMBER_LOG_PATTERNS, 'chain/*/manifests/*', sentMessages],
          writeOnce: [sentMessages],
          setsLocks: false,
        });
        watch.topics.allowSendingMessages(role);
        addRolePermission(role, {
          because: 'It lists running deliveries, so that no member gets two at the same time.',
          actions: ['states:ListExecutions'],
          resources: [memberMachine],
        });
        addRolePermission(role, {
          because: 'It reads how many Lambdas the account may run, to leave room for backups. That has no ARN.',
          actions: ['lambda:GetAccountSettings'],
          resources: ['*'],
        });
      },
    });
    this.listMembers.lambda.addEnvironment(MESSAGE_TOPIC, watch.messageTopic.topicArn);
    this.listMembers.lambda.addEnvironment(CONFIG_STACK, Stack.of(watch).stackName);
    this.startDeliveries = new StepLambda(this, 'StartDeliveries', {
      step: startDeliveries,
      timeout: Duration.minutes(5),
      environment: { MEMBER_MACHINE: memberMachine },
      grant: (role) =>
        allowStartingExecutions(role, [memberMachine], 'It starts the delivery to each member that lacks something.'),
    });
    const deliveryRoleArn = getStackDeliveryRoleArn(this, storage);
    // Reads the files for members, and writes receipts. It writes to a member's bucket only through the delivery role.
    this.deliverMember = new StepLambda(this, 'DeliverMember', {
      step: deliverMember,
      timeout: Duration.minutes(14),
      memoryMiB: 1024,
      environment: {
        ...storage.lockingEnvironment,
        VAULT_KEY: listBucketKeyArns(storage.bucketKey).join(' '),
        SIGNING_KEY: storage.signingKey.keyArn,
        NETWORK: storage.network,
        DELIVERY_ROLE: deliveryRoleArn,
      },
      settings: { members: accounts, off },
      grant: (role) => {
        storage.grant(role, {
          read: ['format.json', 'keys/*', 'chain/*', ...MEMBER_LOG_PATTERNS, 'begun/*'],
          writeOnce: [...MEMBER_LOG_PATTERNS, 'keys/*', 'begun/*'],
        });
        storage.grantSigning(role, 'It signs receipts, and stores the public key beside them.');
        addRolePermission(role, {
          because: 'It assumes the role that members allow, each time limited to one bucket and prefix.',
          actions: ['sts:AssumeRole'],
          resources: [deliveryRoleArn],
        });
      },
    });
    this.role = createDeliveryRole(this, storage, accounts, this.deliverMember.role);
    this.workflow = createDeliveryWorkflow(this, this, getDeliveryDispatchMachineName(network));
    this.ofMember = createMemberWorkflow(this, this.deliverMember, getMemberDeliveryMachineName(network));
    scheduleHourlyExecution(this, this.workflow.stateMachine, {
      description: `Ledgerhold: deliveries of ${network}`,
      because: 'The schedule starts deliveries.',
    });
    this.alarms = new Alarms(this, 'Alarms', { network, topics: watch.topics, nodes: [], members: true });
    new CfnOutput(this, 'Arn', { value: this.workflow.stateMachine.stateMachineArn });
    new CfnOutput(this, 'RoleArn', { value: this.role.roleArn });
  }

  get all(): StepOf<Delivery>[] {
    return [this.listMembers, this.startDeliveries, this.deliverMember];
  }
}
