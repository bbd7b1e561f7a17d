import {
  CopyDBClusterSnapshotCommand,
  CopyDBSnapshotCommand,
  DeleteDBClusterSnapshotCommand,
  DeleteDBSnapshotCommand,
  ModifyDBClusterSnapshotAttributeCommand,
  ModifyDBSnapshotAttributeCommand,
  type RDSClient,
} from '@aws-sdk/client-rds';
import { adviseOnDenial, findDenial } from '#core/aws/denial.ts';
import { buildCopyTags, type CopyOrder, type SnapshotCopier, SnapshotNotCopied } from '#core/copies/copies.ts';
import { DEFAULT_KEY_REMEDY } from '#core/copies/database-keys.ts';
import type { IntermediateCopier } from '#core/copies/intermediate.ts';
import type { RdsRef } from '#core/snapshots/snapshots.ts';
import { fetchInstance, fetchSnapshotFacts, toRdsTags } from './describe.ts';
import { callRds, RdsRefused } from './errors.ts';
import { listIntermediateCopies } from './intermediates.ts';
import { fetchSnapshotQuotas } from './quotas.ts';

export interface CopierDeps {
  /** RDS in the first account and Region. */
  readonly here: RDSClient;
  /** RDS in the second account and Region, with credentials of that account. */
  readonly there: RDSClient;
  /** The second account's id. Undefined if it equals the first account, in which case no sharing is needed. */
  readonly shareWith: string | undefined;
  /** ARN of the second vault's key, or of its alias. */
  readonly key: string;
}

/**
 * Copies snapshots to another account, another Region or both, in one call (RDS User Guide, "Copying a DB snapshot",
 * November 2026). Aurora can do so since September 2025. The client signs the URL that GovCloud needs between two Regions.
 */
export function createRdsCopier(deps: CopierDeps): SnapshotCopier {
  const { here, there, shareWith, key } = deps;
  return {
    source: ({ kind, source }) => fetchSnapshotFacts(here, kind, source.id),
    copy: ({ kind, id }) => fetchSnapshotFacts(there, kind, id),
    share: async (order) =>
      shareWith === undefined || updateSnapshotSharingUnlessBusy(here, order, { ValuesToAdd: [shareWith] }),
    unshare: async (order) =>
      shareWith === undefined || updateSnapshotSharingUnlessBusy(here, order, { ValuesToRemove: [shareWith] }),
    begin: (order, now, originalTags) =>
      startSnapshotCopyUnlessBusy(order, buildCopyTags(order, now, originalTags), {
        rds: there,
        key,
        from: order.source.arn,
        remedies: FINAL_REMEDIES,
      }),
    quotas: () => fetchSnapshotQuotas(there),
    backupWindow: async (instance) => {
      const found = await fetchInstance(here, instance);
      return found?.BackupRetentionPeriod === 0 ? undefined : found?.PreferredBackupWindow;
    },
  };
}

interface IntermediateCopierDeps {
  /** RDS in the first account and Region. */
  readonly rds: RDSClient;
  readonly network: string;
  /** ARN of the key that the second account may use. */
  readonly key: string;
  readonly isAwsManagedKey: (kmsKey: string) => Promise<boolean>;
}

export const createIntermediateCopier = ({
  rds,
  network,
  key,
  isAwsManagedKey,
}: IntermediateCopierDeps): IntermediateCopier => ({
  isNeededFor: isAwsManagedKey,
  list: () => listIntermediateCopies(rds, network),
  begin: (order, now, originalTags) =>
    startSnapshotCopyUnlessBusy(order, buildCopyTags(order, now, originalTags), {
      rds,
      key,
      from: order.source.id,
      remedies: INTERMEDIATE_REMEDIES,
    }),
  remove: (copy) => deleteCopyUnlessBusy(rds, copy),
  quotas: () => fetchSnapshotQuotas(rds),
});

async function deleteCopyUnlessBusy(rds: RDSClient, { kind, id }: RdsRef): Promise<boolean> {
  const outcome = await tryRdsCall(id, 'deleted', INTERMEDIATE_REMEDIES, () =>
    kind === 'cluster'
      ? rds.send(new DeleteDBClusterSnapshotCommand({ DBClusterSnapshotIdentifier: id }))
      : rds.send(new DeleteDBSnapshotCommand({ DBSnapshotIdentifier: id })),
  );
  return outcome !== 'busy';
}

type SharingChange = { readonly ValuesToAdd: string[] } | { readonly ValuesToRemove: string[] };

async function updateSnapshotSharingUnlessBusy(
  sourceRds: RDSClient,
  { kind, source }: CopyOrder,
  change: SharingChange,
): Promise<boolean> {
  const common = { AttributeName: 'restore', ...change };
  const outcome = await tryRdsCall(source.id, 'copied', FINAL_REMEDIES, () =>
    kind === 'cluster'
      ? sourceRds.send(
          new ModifyDBClusterSnapshotAttributeCommand({ DBClusterSnapshotIdentifier: source.id, ...common }),
        )
      : sourceRds.send(new ModifyDBSnapshotAttributeCommand({ DBSnapshotIdentifier: source.id, ...common })),
  );
  if (outcome === 'gone' && 'ValuesToAdd' in change) throw createSnapshotGoneError(source.id);
  return outcome !== 'busy';
}

interface CopyRequest {
  /** RDS in the account and Region of the copy. */
  readonly rds: RDSClient;
  readonly key: string;
  /** The source's name within an account and Region, and else its ARN. */
  readonly from: string;
  readonly remedies: Remedies;
}

async function startSnapshotCopyUnlessBusy(
  order: CopyOrder,
  tags: CopyOrder['tags'],
  { rds, key: KmsKeyId, from, remedies }: CopyRequest,
): Promise<boolean> {
  const { kind, id, source } = order;
  const common = { KmsKeyId, Tags: toRdsTags(tags), CopyTags: false };
  const outcome = await tryRdsCall(source.id, 'copied', remedies, () =>
    kind === 'cluster'
      ? rds.send(
          new CopyDBClusterSnapshotCommand({
            SourceDBClusterSnapshotIdentifier: from,
            TargetDBClusterSnapshotIdentifier: id,
            ...common,
          }),
        )
      : rds.send(
          new CopyDBSnapshotCommand({
            SourceDBSnapshotIdentifier: from,
            TargetDBSnapshotIdentifier: id,
            ...common,
          }),
        ),
  );
  if (outcome === 'gone') throw createSnapshotGoneError(source.id);
  return outcome !== 'busy';
}

/** Runs an RDS call and classifies its outcome. Throws `SnapshotNotCopied` if a retry cannot help. */
async function tryRdsCall(
  source: string,
  action: 'copied' | 'deleted',
  remedies: Remedies,
  call: () => Promise<unknown>,
): Promise<'done' | 'busy' | 'gone'> {
  try {
    await callRds(source, call);
    return 'done';
  } catch (error) {
    if (!(error instanceof RdsRefused)) throw error;
    const { code } = error;
    // Either an earlier call of ours or someone else created the copy. The next poll shows which.
    if (/^DB(Cluster)?SnapshotAlreadyExists$/.test(code)) return 'done';
    if (/^InvalidDB(ClusterSnapshot|Snapshot|Cluster)State$/.test(code)) return 'busy';
    // Other users of the account share the limit of concurrent copies. RDS reports it with the code of the quota.
    if (code === 'SnapshotQuotaExceeded' && /cannot copy more than/i.test(error.message)) return 'busy';
    if (/^DB(Cluster)?SnapshotNotFound$/.test(code)) return 'gone';
    throw new SnapshotNotCopied(`snapshot ${source} is not ${action}: ${error.message}`, getRemedy(error, remedies), {
      cause: error,
    });
  }
}

const createSnapshotGoneError = (id: string): SnapshotNotCopied =>
  new SnapshotNotCopied(
    `snapshot ${id} cannot be copied: it was deleted or is not shared`,
    'Find out who deletes snapshots or changes whom they are shared with: CloudTrail names the call.',
  );

const DEPLOY_REMEDY =
  'Deploy both stacks of this network again: Ledgerhold-<network>, and -Second in the second account.';

const SERVICE_ROLE_REMEDY =
  'In the second account, run `aws iam create-service-linked-role --aws-service-name rds.amazonaws.com`.';

function getRemedy(error: RdsRefused, remedies: Remedies): string {
  const { code, message } = error;
  if (/service.?linked.?role/i.test(message)) return SERVICE_ROLE_REMEDY;

  const denial = findDenial(error);
  if (denial !== undefined) return adviseOnDenial(denial, DEPLOY_REMEDY);
  return remedies[code] ?? remedies.other;
}

/** By the error code of RDS. */
type Remedies = Readonly<Record<string, string>> & { readonly other: string };

const INTERMEDIATE_REMEDIES: Remedies = {
  SnapshotQuotaExceeded: 'Keep fewer backups, or ask Service Quotas in the first account for more manual snapshots.',
  other:
    'In the first account, check that the KMS key ledgerhold-<network>_Intermediate is enabled, and has the policy that was deployed.',
};

const FINAL_REMEDIES: Remedies = {
  SnapshotQuotaExceeded:
    'Delete copies in the second account that nobody needs, or ask Service Quotas there for more manual snapshots.',
  SharedSnapshotQuotaExceeded: 'Check with whom the snapshot is shared: RDS shares one with at most 20 accounts.',
  other: `The policy of the key that encrypts the database must let the second vault use it: docs/second-vault.md has the statement. The default key of RDS can never be shared, so it needs an intermediate copy to reach another account. ${DEFAULT_KEY_REMEDY}`,
};
