import { Duration } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import { AUDITS_PREFIX } from '#core/audit/audit.ts';
import { getReadBackRoleName } from '#core/aws/deployed-names.ts';
import { READ_BACK_LAMBDA } from '#core/cost/read-back-cost.ts';
import { type ReadBackSettings, readBack } from '#lambdas/read-back/contract.ts';
import { allowReadingSecondVault, READ_BACK_READER } from '../copies/readers.ts';
import { scheduleHourlyCall } from '../steps/schedule-starts.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import { getSigningEnvironment, type Storage } from '../storage/storage.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
import { allowReadingVersions } from '../storage/version-grants.ts';

/** Every hour, as far as it is due: audits the vault, reads the backups back from both vaults, and records the results. */
export class ReadBack extends Construct {
  /** `scheduleRole` is shared, because a stack is limited to 500 resources. */
  constructor(scope: Construct, id: string, storage: Storage, settings: ReadBackSettings, scheduleRole: Role) {
    super(scope, id);
    const { lambda } = new StepLambda(this, 'Read', {
      step: readBack,
      ...(settings.second && { roleName: getReadBackRoleName(storage.network, storage.namedRegion), namedAs: storage }),
      timeout: Duration.minutes(15),
      memoryMiB: READ_BACK_LAMBDA.memoryMiB,
      environment: getSigningEnvironment(storage),
      settings,
      grant: (role) => {
        // It puts back missing files, but can write no manifest.
        const writeOnce = [
          'evidence/*',
          'keys/*',
          'sets/*/runs/*',
          'sets/*/pieces/*',
          'chain/*.rlp*',
          `${AUDITS_PREFIX}first/*`,
        ];
        const read = [...READ_BACK_READER.patterns, ...DOCUMENTS, 'reports/*'];
        storage.grant(role, { read, writeOnce });
        const objects = [...DOCUMENTS, 'chain/*', 'reports/*'].map((pattern) => `${storage.network}/${pattern}`);
        allowReadingVersions(role, storage.bucket, objects, 'Its audit finds what was deleted or overwritten.');
        storage.grantSigning(role, 'It signs the records of what it has read.');
        if (settings.second !== undefined) allowReadingSecondVault(role, settings.second, READ_BACK_READER);
      },
    });
    scheduleHourlyCall(this, 'lambda:InvokeFunction', lambda.functionArn, {
      description: `Ledgerhold: reads the backups of ${storage.network} back`,
      because: 'The schedule starts the read-back.',
      sharedRole: scheduleRole,
    });
  }
}
