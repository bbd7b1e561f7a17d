import { Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import type { Construct } from 'constructs';
import type { BackupNode } from '#config/sets/backup-nodes.ts';
import type { CaptureSources } from '#core/aws/capture-sources.ts';
import { toRecordedSchedule } from '#core/time/recorded-schedule.ts';
import { type ScheduledChain, startMissingBackups } from '#lambdas/start-missing-backups/contract.ts';
import { addRolePermission, allowInvoking } from '../permissions/grants.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import { allowReadingPublicKey, type Storage } from '../storage/storage.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
import { MAINTENANCE_REASON } from './backup-steps.ts';
import { allowPreflight } from './preflight.ts';
import type { DatabaseProbe } from './probe.ts';
import type { SchedulesProps } from './schedules.ts';

export interface StartMissingBackupsProps extends SchedulesProps {
  readonly storage: Storage;
  readonly nodes: readonly BackupNode[];
  readonly captures: CaptureSources;
  /** The probes that it asks for new keys and packages. Default: none. */
  readonly probes?: readonly DatabaseProbe[] | undefined;
  /** Set if the state machine is that of a chain. */
  readonly chain?: ScheduledChain;
  /** The role of the nodes' schedules. It is shared, because a stack is limited to 500 resources. */
  readonly scheduleRole: Role;
}

/** The Lambda that starts first, missed and extra backups. Its schedule calls it once it is deployed, then every 4 minutes. */
export class StartMissingBackups extends StepLambda<typeof startMissingBackups> {
  constructor(scope: Construct, props: StartMissingBackupsProps) {
    const { storage, stateMachine, captures, timeZone, scheduleRole, probes = [] } = props;
    super(scope, 'StartMissing', {
      step: startMissingBackups,
      // Shorter than the 4 minutes until the next call.
      timeout: Duration.seconds(220),
      environment: {
        ...storage.environment,
        SIGNING_KEY: storage.signingKey.keyArn,
        BACKUP_MACHINE: stateMachine.stateMachineArn,
      },
      grant: (role) => {
        storage.grantRead(role, DOCUMENTS);
        allowReadingPublicKey(role, storage, MAINTENANCE_REASON);
        allowPreflight(role, { network: storage.network, captures });
        addRolePermission(role, {
          because: 'It starts the backups that are missing, and looks whether the newest one is older than this stack.',
          actions: ['states:StartExecution', 'states:DescribeStateMachine'],
          resources: [stateMachine.stateMachineArn],
        });
        const probeArns = probes.map(({ lambda }) => lambda.functionArn);
        allowInvoking(role, probeArns, 'It asks a node’s probe for keys and packages that the newest backup lacks.');
      },
    });
    allowInvoking(scheduleRole, [this.lambda.functionArn], 'It calls the step that starts missing backups.');
    const probed: string[] = probes.map(({ deployment }) => deployment.probed.node);
    const nodes = props.nodes
      .filter(({ enabled }) => enabled)
      .map(({ run, everySeconds, at, enabled }) => ({
        run: { ...run, schedule: toRecordedSchedule({ enabled, everySeconds, timeZone }), at },
        captures: captures[run.node] ?? {},
        isProbed: probed.includes(run.node) ? true : undefined,
      }));
    const schedule = new CfnSchedule(this, 'Schedule', {
      description: 'Ledgerhold: starts first, missed and extra runs',
      scheduleExpression: 'rate(4 minutes)',
      flexibleTimeWindow: { mode: 'OFF' },
      target: {
        arn: this.lambda.functionArn,
        roleArn: scheduleRole.roleArn,
        input: Stack.of(this).toJsonString({
          nodes: props.chain ? [props.chain] : nodes,
          isRetained: storage.retained !== undefined,
        }),
        retryPolicy: { maximumRetryAttempts: 0, maximumEventAgeInSeconds: 240 },
      },
    });
    // Its first call comes at once, and needs the role's policy.
    schedule.node.addDependency(scheduleRole);
  }
}
