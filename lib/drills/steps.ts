import { Duration } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { getDrillMachineName } from '#core/aws/deployed-names.ts';
import { OLDER_TESTS_PREFIX } from '#core/sets/drill.ts';
import { drillBegin } from '#lambdas/drill-begin/contract.ts';
import { drillCheck } from '#lambdas/drill-check/contract.ts';
import { drillClean } from '#lambdas/drill-clean/contract.ts';
import { drillOpen } from '#lambdas/drill-open/contract.ts';
import { drillRead } from '#lambdas/drill-read/contract.ts';
import { drillRestore } from '#lambdas/drill-restore/contract.ts';
import { addRolePermission, allowInvoking, getStackMachineArn } from '../permissions/grants.ts';
import { StepLambda, type StepOf } from '../steps/step-lambda.ts';
import { allowReadingPublicKey, getSigningEnvironment, type Storage } from '../storage/storage.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
import type { IsolatedNetwork } from './isolated-network.ts';
import { allowDeletingCopies, allowPreparingCopies, allowRestoringSnapshots } from './permissions.ts';

export interface DrillStepsProps {
  readonly storage: Storage;
  readonly network: IsolatedNetwork;
  readonly everyDays: number;
  readonly oldestEveryDays?: number | undefined;
  /** Whether drills may decrypt dumps and identities. */
  readonly decrypts: boolean;
}

/** The Lambdas of a drill, each with its own role. */
export class DrillSteps extends Construct {
  readonly begin: StepLambda<typeof drillBegin>;
  readonly clean: StepLambda<typeof drillClean>;
  readonly open: StepLambda<typeof drillOpen>;
  readonly restore: StepLambda<typeof drillRestore>;
  readonly read: StepLambda<typeof drillRead>;
  readonly check: StepLambda<typeof drillCheck>;

  constructor(scope: Construct, id: string, props: DrillStepsProps) {
    super(scope, id);
    const { storage, network, everyDays, oldestEveryDays, decrypts } = props;
    const machine = getStackMachineArn(this, getDrillMachineName(storage.network));
    const { subnetGroup, securityGroup } = network.databases;
    this.begin = new StepLambda(this, 'DrillBegin', {
      step: drillBegin,
      timeout: Duration.minutes(1),
      environment: {
        ...getSigningEnvironment(storage),
        DRILL_MACHINE: machine,
        EVERY_DAYS: String(everyDays),
        OLDEST_EVERY_DAYS: String(oldestEveryDays ?? ''),
        ENVELOPE_KEY: decrypts ? storage.envelopeKey.keyArn : '',
      },
      grant: (role) => {
        storage.grant(role, {
          // A hold protects the set from retention during the drill.
          read: DOCUMENTS,
          writeOnce: ['holds/*'],
        });
        allowReadingPublicKey(role, storage, 'It checks the signature of the last drill with the public key from KMS.');
        addRolePermission(role, {
          because: 'It finds out whether another drill of the node is running.',
          actions: ['states:ListExecutions'],
          resources: [machine],
        });
        addRolePermission(role, {
          because: 'It reads which node a running drill is of.',
          actions: ['states:DescribeExecution'],
          resources: [`${machine.replace(':stateMachine:', ':execution:')}:*`],
        });
      },
    });
    // Only this role can delete databases, and only copies of drills.
    this.clean = new StepLambda(this, 'DrillClean', {
      step: drillClean,
      timeout: Duration.minutes(2),
      environment: { NETWORK: storage.network },
      grant: (role) => allowDeletingCopies(role, storage.network),
    });
    // Reads a set's files, with no write access. Only this role can decrypt them, and only if the config allows it.
    this.open = new StepLambda(this, 'DrillOpen', {
      step: drillOpen,
      timeout: Duration.minutes(15),
      // 1,769 MiB gives one full vCPU.
      memoryMiB: 1769,
      environment: { ...storage.environment, ENVELOPE_KEY: decrypts ? storage.envelopeKey.keyArn : '' },
      grant: (role) => {
        storage.grantRead(role, [...DOCUMENTS, 'sets/*/runs/*', 'sets/*/pieces/*']);
        if (!decrypts) return;
        addRolePermission(role, {
          because: 'It decrypts dumps and identities of this network, to see that they can be restored.',
          actions: ['kms:Decrypt'],
          resources: [storage.envelopeKey.keyArn],
          conditions: { StringEquals: { 'kms:EncryptionContext:network': storage.network } },
        });
      },
    });
    this.restore = new StepLambda(this, 'DrillRestore', {
      step: drillRestore,
      timeout: Duration.minutes(2),
      environment: { ...storage.environment, SUBNET_GROUP: subnetGroup, SECURITY_GROUP: securityGroup },
      grant: (role) => {
        storage.grantRead(role, ['sets/*/manifests/*', 'sets/*/runs/*.snapshot.json']);
        allowRestoringSnapshots(role, storage.network, network.databases);
      },
    });
    // Queries the restored databases from inside the isolated network. Has only the permissions that Lambda needs.
    this.read = new StepLambda(this, 'DrillRead', {
      step: drillRead,
      timeout: Duration.minutes(8),
      environment: {},
      vpc: network.reader,
    });
    this.check = new StepLambda(this, 'DrillCheck', {
      step: drillCheck,
      // Long enough to wait for the new password and then for the reader Lambda's own timeout.
      timeout: Duration.minutes(15),
      memoryMiB: 1024,
      environment: {
        ...getSigningEnvironment(storage),
        SUBNET_GROUP: subnetGroup,
        SECURITY_GROUP: securityGroup,
        DRILL_READER: this.read.lambda.functionName,
      },
      grant: (role) => {
        const records = ['keys/*', 'drills/*', 'evidence/*', `${OLDER_TESTS_PREFIX}*`];
        storage.grant(role, { read: DOCUMENTS, writeOnce: records });
        storage.grantSigning(role, 'It signs the drill’s record, and checks the set with the public key from KMS.');
        allowPreparingCopies(role, storage.network);
        const because = 'It calls the Lambda in the isolated network, which reads the restored databases.';
        allowInvoking(role, [this.read.lambda.functionArn], because);
      },
    });
  }

  /** The steps that the state machine calls directly. `read` is invoked by `check`. */
  get all(): StepOf<DrillSteps>[] {
    return [this.begin, this.clean, this.open, this.restore, this.check];
  }
}
