import {
  CopyDBClusterSnapshotCommand,
  CopyDBSnapshotCommand,
  ModifyDBClusterSnapshotAttributeCommand,
  ModifyDBSnapshotAttributeCommand,
  type RDSClient,
} from '@aws-sdk/client-rds';
import { buildCopyTags, type CopyOrder, type SnapshotCopier, SnapshotNotCopied } from '../../core/copies/copies.ts';
import { fetchSnapshotFacts, toRdsTags } from './describe.ts';
import { callRds, RdsRefused } from './errors.ts';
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
 * November 2026). The client signs the URL that GovCloud needs between two Regions.
 */
export function createRdsCopier(deps: CopierDeps): SnapshotCopier {
  const { here, there, shareWith } = deps;
  return {
    source: ({ kind, source }) => fetchSnapshotFacts(here, kind, source.id),
    copy: ({ kind, id }) => fetchSnapshotFacts(there, kind, id),
    share: async (order) =>
      shareWith === undefined || updateSnapshotSharingUnlessBusy(here, order, { ValuesToAdd: [shareWith] }),
    unshare: async (order) =>
      shareWith === undefined || updateSnapshotSharingUnlessBusy(here, order, { ValuesToRemove: [shareWith] }),
    begin: (order, now, originalTags) =>
      startSnapshotCopyUnlessBusy(order, buildCopyTags(order, now, originalTags), deps),
    quotas: () => fetchSnapshotQuotas(there),
  };
}

type SharingChange = { readonly ValuesToAdd: string[] } | { readonly ValuesToRemove: string[] };

async function updateSnapshotSharingUnlessBusy(
  sourceRds: RDSClient,
  { kind, source }: CopyOrder,
  change: SharingChange,
): Promise<boolean> {
  const common = { AttributeName: 'restore', ...change };
  const outcome = await tryRdsCall(source.id, () =>
    kind === 'cluster'
      ? sourceRds.send(
          new ModifyDBClusterSnapshotAttributeCommand({ DBClusterSnapshotIdentifier: source.id, ...common }),
        )
      : sourceRds.send(new ModifyDBSnapshotAttributeCommand({ DBSnapshotIdentifier: source.id, ...common })),
  );
  if (outcome === 'gone' && 'ValuesToAdd' in change) throw createSnapshotGoneError(source.id);
  return outcome !== 'busy';
}

async function startSnapshotCopyUnlessBusy(
  order: CopyOrder,
  tags: CopyOrder['tags'],
  { there, key: KmsKeyId }: CopierDeps,
): Promise<boolean> {
  const { kind, id, source } = order;
  const common = { KmsKeyId, Tags: toRdsTags(tags), CopyTags: false };
  const outcome = await tryRdsCall(source.id, () =>
    kind === 'cluster'
      ? there.send(
          new CopyDBClusterSnapshotCommand({
            SourceDBClusterSnapshotIdentifier: source.arn,
            TargetDBClusterSnapshotIdentifier: id,
            ...common,
          }),
        )
      : there.send(
          new CopyDBSnapshotCommand({
            SourceDBSnapshotIdentifier: source.arn,
            TargetDBSnapshotIdentifier: id,
            ...common,
          }),
        ),
  );
  if (outcome === 'gone') throw createSnapshotGoneError(source.id);
  return outcome !== 'busy';
}

/** Runs an RDS call and classifies its outcome. Throws `SnapshotNotCopied` if a retry cannot help. */
async function tryRdsCall(source: string, call: () => Promise<unknown>): Promise<'done' | 'busy' | 'gone'> {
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
    throw new SnapshotNotCopied(`snapshot ${source} is not copied: ${error.message}`, getRemedy(error), {
      cause: error,
    });
  }
}

const createSnapshotGoneError = (id: string): SnapshotNotCopied =>
  new SnapshotNotCopied(
    `snapshot ${id} cannot be copied: it was deleted or is not shared`,
    'Find out who deletes snapshots or changes whom they are shared with: CloudTrail names the call.',
  );

const KEY_POLICY_REMEDY =
  'Let the policy of the key that encrypts the database allow the second account to use it: docs/second-vault.md has the statement. A snapshot with the default key of RDS can never be shared.';
const DEPLOY_REMEDY =
  'Deploy both stacks of this network again: Ledgerhold-<network>, and -Second in the second account.';

const SERVICE_ROLE_REMEDY =
  'In the second account, run `aws iam create-service-linked-role --aws-service-name rds.amazonaws.com`.';

function getRemedy({ code, message }: RdsRefused): string {
  if (/service.?linked.?role/i.test(message)) return SERVICE_ROLE_REMEDY;
  return REMEDIES[code] ?? (/^(AccessDenied|Unauthorized)/.test(code) ? DEPLOY_REMEDY : KEY_POLICY_REMEDY);
}

const REMEDIES: Readonly<Record<string, string>> = {
  SnapshotQuotaExceeded:
    'Delete copies in the second account that nobody needs, or ask Service Quotas there for more manual snapshots.',
  SharedSnapshotQuotaExceeded: 'Check with whom the snapshot is shared: RDS shares one with at most 20 accounts.',
};
