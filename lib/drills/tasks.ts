import { Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import { type DrillTaskPlan, planDrillTasks, type TaskNode } from '#config/aws/drill-tasks.ts';
import { listOldestTested } from '#config/aws/drilled-nodes.ts';
import type { Config } from '#config/schema.ts';
import { getDrillTaskMachineName } from '#core/aws/deployed-names.ts';
import { OLDER_TESTS_PREFIX } from '#core/sets/drill.ts';
import { Alarms } from '../alarms/alarms.ts';
import { applyAwsTarget, getAwsTarget } from '../app/aws-target.ts';
import { loadEarlierKeyFingerprints } from '../app/earlier-keys.ts';
import { markPartAdded } from '../app/own-app.ts';
import { getUploadEncryption } from '../permissions/bucket-encryption.ts';
import { addRolePermission } from '../permissions/grants.ts';
import type { Storage } from '../storage/storage.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
import type { DrillsProps } from './drills.ts';
import { TaskNetwork } from './isolated-network.ts';
import { createTaskWorkflow, listFilePatterns } from './task-workflow.ts';

export interface DrillTasksProps extends DrillTaskPlan, Pick<DrillsProps, 'storage' | 'watch' | 'aws'> {
  /** The fingerprints of the keys that signed before the stack's own. */
  readonly earlierKeys: readonly string[];
}

/** Undefined if the config has no `aws.drills.fargate`. */
export function buildDrillTasksProps(config: Config): Omit<DrillTasksProps, 'storage' | 'watch'> | undefined {
  const plan = planDrillTasks(config);
  return plan && { ...plan, aws: getAwsTarget(config), earlierKeys: loadEarlierKeyFingerprints(config).fingerprints };
}

/** The restore tests of dumps and chains, in Fargate, with their alarms. */
export class DrillTasks extends Construct {
  constructor(scope: Construct, id: string, { storage, watch, aws, earlierKeys, ...plan }: DrillTasksProps) {
    super(scope, id);
    applyAwsTarget(this, aws);
    markPartAdded(storage, 'drill-tasks');
    const { network, lock } = storage;
    const { account, region } = Stack.of(this);
    const oldest = listOldestTested(plan.nodes, plan.oldestEveryDays);
    const stateMachine = createTaskWorkflow(this, {
      ...plan,
      network,
      isSecondAccount: false,
      stateMachineName: getDrillTaskMachineName(network),
      vault: {
        bucket: storage.bucket.bucketName,
        prefix: network,
        account,
        region,
        serverSideEncryption: getUploadEncryption(storage.bucket),
      },
      getAccount: () => ({ signing: { kms: storage.signingKey.keyArn, earlier: [...earlierKeys] }, lock }),
      ownVpc: plan.nodes.every(({ vpc }) => vpc) ? undefined : new TaskNetwork(this, 'Network', 2, plan.testVpc).reader,
      grant: (role, node) => allowTesting(role, storage, node, oldest.includes(node.node)),
    });
    const drills = { nodes: plan.nodes.map(({ node }) => node), oldest, everyDays: plan.everyDays, stateMachine };
    new Alarms(this, 'Alarms', { network, topics: watch.topics, nodes: [], drills, part: ['Fargate'] });
  }
}

function allowTesting(role: Role, storage: Storage, tested: TaskNode, testsOldest: boolean): void {
  const { node, hasEncryptedFiles = false, storesState = false } = tested;
  const records = ['drills', 'evidence', 'holds', ...(storesState ? ['states'] : [])].map(
    (folder) => `${folder}/${node}/*`,
  );
  if (testsOldest) records.push(`${OLDER_TESTS_PREFIX}${node}/*`);
  storage.grant(role, { read: [...DOCUMENTS, ...listFilePatterns(tested)], writeOnce: ['keys/*', ...records] });
  if (storesState) storage.grantStateRemoval(role, node);
  storage.grantSigning(role, 'It signs the test’s record, and checks the backup with the public key from KMS.');
  const context = { 'kms:EncryptionContext:network': storage.network, 'kms:EncryptionContext:node': node };
  addRolePermission(role, {
    because: 'It decrypts the dumps and identities of its own node, to restore them.',
    actions: ['kms:Decrypt'],
    resources: hasEncryptedFiles ? [storage.envelopeKey.keyArn] : [],
    conditions: { StringEquals: context },
  });
}
