import { Duration } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { VpcPlacement } from '#config/nodes.ts';
import type { BackupNode } from '#config/sets/backup-nodes.ts';
import { computeCaptureEnvironmentBytes, ENVIRONMENT_LIMIT } from '#core/aws/capture-environment.ts';
import { type CaptureSources, type DumpPlacements, listCaptureSecretArns } from '#core/aws/capture-sources.ts';
import { listNodesWithTokenSecret } from '#core/aws/token-secrets.ts';
import { defineError } from '#core/errors.ts';
import type { SharedServers } from '#core/snapshots/turns.ts';
import { listRecordPatterns } from '#core/storage/vault-folders.ts';
import { startCapture } from '#lambdas/start-capture/contract.ts';
import { requireApiRoutes } from '../network/api-routes.ts';
import { addRolePermission, allowInvoking, allowReadingSecrets } from '../permissions/grants.ts';
import { allowCreatingSnapshots, buildRdsArns } from '../permissions/rds-permissions.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import type { Storage } from '../storage/storage.ts';
import type { DumpTasks } from './dump-tasks.ts';
import type { IdentitiesSecrets } from './identities-secrets.ts';
import type { DatabaseProbe } from './probe.ts';
import { TokenSecrets } from './token-secrets.ts';

export interface StartCaptureProps {
  readonly captures: CaptureSources;
  readonly nodes?: readonly BackupNode[] | undefined;
  readonly secrets: IdentitiesSecrets;
  /** The private network of the nodes. Only this step calls nodes; the later ones call AWS. */
  readonly vpc?: VpcPlacement | undefined;
  /** The Fargate tasks that dump databases. Undefined if no node has `fargate` in the config. */
  readonly dumps?: DumpTasks | undefined;
  /** The probes that look into databases before their snapshots. */
  readonly probes?: readonly DatabaseProbe[] | undefined;
  /** The servers on which these nodes take turns with others. */
  readonly sharedServers?: SharedServers | undefined;
  /** Tags for each RDS snapshot. */
  readonly snapshotTags?: Readonly<Record<string, string>> | undefined;
  /** The age recipients that can decrypt what this step stores. */
  readonly recipients?: readonly string[] | undefined;
}

export class StartCapture extends StepLambda<typeof startCapture> {
  constructor(
    scope: Construct,
    storage: Storage,
    {
      captures,
      nodes = [],
      secrets,
      vpc,
      dumps,
      snapshotTags: tags = {},
      recipients = [],
      probes = [],
      sharedServers = [],
    }: StartCaptureProps,
  ) {
    const probed = probes.map(({ deployment }) => ({
      node: deployment.probed.node,
      identity: deployment.identity ?? null,
      ...(deployment.isAutomatic === true && { isAutomatic: true }),
    }));
    const tokenSecrets = listNodesWithTokenSecret(nodes, captures);
    const tokens = new TokenSecrets(scope, 'Tokens', storage.network, tokenSecrets);
    super(scope, 'StartCapture', {
      step: startCapture,
      // One invocation fetches and stores identities, with three requests of at most 30 s each: for a token, the
      // identities and Scan. A ledger-specific capture times out one minute before the Lambda does.
      timeout: Duration.minutes(5),
      vpc,
      settings: { tags, recipients, probed, tokenSecrets, sharedServers },
      environment: {
        ...storage.runLockingEnvironment,
        CAPTURES: stringifyCapturesWithinEnvLimit(storage.network, captures, dumps?.places),
        DUMP_PLACES: JSON.stringify(dumps?.places ?? {}),
        ENVELOPE_KEY: storage.envelopeKey.keyArn,
      },
      grant: (role) => {
        storage.grant(role, {
          read: [
            'leases/*',
            'sets/*/receipts/*',
            'sets/*/manifests/*',
            'sets/*/runs/*.snapshot.json',
            'sets/*/runs/*.absent.json',
            // The step reads restore records, to refuse a run during a restore or from a source that was replaced.
            ...listRecordPatterns('capture'),
          ],
          writeOnce: ['leases/*', 'sets/*/runs/*'],
        });
        addRolePermission(role, {
          because: 'It encrypts all that may contain a secret, and cannot decrypt it.',
          actions: ['kms:GenerateDataKey'],
          resources: [storage.envelopeKey.keyArn],
        });
        const because = 'It logs in to the nodes in the config.';
        allowReadingSecrets(role, Object.values(captures).flatMap(listCaptureSecretArns), because);
        secrets.grantStore(role);
        tokens.grantReadWrite(role);
        const resources = buildRdsArns(scope, storage.network, captures);
        allowCreatingSnapshots(role, storage.network, resources);
        dumps?.grantStart(role);
        const probeArns = probes.map(({ lambda }) => lambda.functionArn);
        allowInvoking(role, probeArns, 'It asks a node’s probe about each database before its snapshot.');
      },
    });
    if (vpc !== undefined && probes.some(({ deployment }) => deployment.isAutomatic !== true))
      requireApiRoutes(this, 'the backup step that invokes the probe', vpc.subnets, ['lambda']);
  }
}

/** The sources do not fit into a Lambda's environment. */
export const CapturesTooLarge = defineError('CapturesTooLarge', 'usage');

function stringifyCapturesWithinEnvLimit(
  network: string,
  captures: CaptureSources,
  placements?: DumpPlacements,
): string {
  const size = computeCaptureEnvironmentBytes(network, captures, placements);
  if (size <= ENVIRONMENT_LIMIT) return JSON.stringify(captures);
  throw new CapturesTooLarge(
    `with the sources of all captures a Lambda's environment has ${size} bytes, and AWS allows ${ENVIRONMENT_LIMIT}`,
    'Use shorter names, or put some of the nodes into another stack.',
  );
}
