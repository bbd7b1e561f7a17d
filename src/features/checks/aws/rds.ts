import type { RdsSourceFacts } from '#aws/snapshots/describe.ts';
import { isSecondVaultCopiedOnAws, usesIntermediateCopies } from '#config/from-aws.ts';
import type { SetNode } from '#config/nodes.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  toOkFinding,
  toSkippedFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { explainWhyNotCopyable } from '#core/copies/copies.ts';
import { DEFAULT_KEY_REMEDY, UNENCRYPTED_REMEDY } from '#core/copies/database-keys.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { listSnapshotSources, type SnapshotSource } from '../../backup/snapshot-sources.ts';
import type { AccountCheck } from '../check.ts';

/** A database in RDS that is ready for a snapshot. */
export type RdsSourceInfo = Pick<
  RdsSourceFacts,
  'engine' | 'engineVersion' | 'status' | 'encrypted' | 'logDays' | 'settings' | 'unreadGlobalRole'
> & { readonly hasDefaultKey?: boolean };

/** Rejects if no usable snapshot can be taken. `checksKey`: also ask KMS for `hasDefaultKey`. */
export type SourceInspector = (source: Omit<SnapshotSource, 'component'>, checksKey: boolean) => Promise<RdsSourceInfo>;

/** Checks that every RDS database exists, is of the configured kind, is no replica, is ready, and has a usable key. */
export const createRdsSnapshotReadinessCheck = (
  loadSourceInspector: (region?: string) => Promise<SourceInspector>,
): AccountCheck => ({
  id: 'rds',
  title: 'databases in RDS',
  run: async ({ config, setNodes, isProbing = false }) => {
    const sources = setNodes.flatMap((node) =>
      listSnapshotSources(node).map((source) => ({ ...source, isInApp: isDefinedInApp(node, source) })),
    );
    if (sources.length === 0) return [];

    const isCopied = isSecondVaultCopiedOnAws(config);
    const isOtherAccount = config.secondVault?.s3?.account !== config.aws?.account;
    const sharesOriginals = isCopied && isOtherAccount && !usesIntermediateCopies(config);

    const inspect = await loadSourceInspector(config.aws?.region);
    const checkSource = async ({ isInApp, ...source }: (typeof sources)[number]) => {
      const found = await inspect(source, sharesOriginals);
      if (isCopied) assertCopyable(source, found);

      // Synthesis has checked the databases that the app defines.
      const ofDeletion = isProbing && !isInApp ? checkDeletionProtection(source, found, config.aws?.region) : [];
      return [...toSourceFindings(source, found), ...ofDeletion];
    };
    // Queries the databases one at a time, because RDS rate-limits API calls per account.
    const findings = (
      await Array.fromAsync(sources, (source) => catchErrorAsFinding(() => checkSource(source)))
    ).flat();
    // RDS has answered, so this is a result, and no failure to check.
    return findings.map(({ error, ...finding }) => (error instanceof SourceUnusable ? finding : { ...finding, error }));
  },
});

/** The check of the RDS databases. It imports the AWS SDK only if the config has such a database. */
export const rdsCheck = createRdsSnapshotReadinessCheck(async (region) =>
  (await import('#aws/snapshots/open.ts')).createRdsSourceValidator(region),
);

/** Throws `SourceUnusable` if the database's snapshots cannot reach the second vault. */
function assertCopyable({ kind, id }: SnapshotSource, found: RdsSourceInfo): void {
  const refusal = explainWhyNotCopyable({ kind, source: id, engine: found.engine });
  if (refusal !== undefined) throw new SourceUnusable(refusal.message, refusal.remedy);

  const consequence = 'so its backups reach only the first vault';
  if (!found.encrypted) throw new SourceUnusable(`${id} is not encrypted, ${consequence}`, UNENCRYPTED_REMEDY);
  if (found.hasDefaultKey === true) {
    const message = `${id} is encrypted with the default key aws/rds, which another account cannot use, ${consequence}`;
    throw new SourceUnusable(message, DEFAULT_KEY_REMEDY);
  }
}

const isDefinedInApp = ({ components }: SetNode, { component }: SnapshotSource): boolean =>
  Object.entries(components).some(([name, { inApp }]) => name === component && inApp === true);

/** Only a warning: whoever deletes a database may choose to keep its log, and RDS does not show that intention. */
function checkDeletionProtection(
  { component, kind, id }: SnapshotSource,
  { logDays, settings }: RdsSourceInfo,
  region: string | undefined,
): CheckFinding[] {
  if (logDays === 0 || settings.deletionProtection) return [];

  const inRegion = region === undefined ? '' : ` --region ${region}`;
  const command = `aws rds modify-db-${kind} --db-${kind}-identifier ${id} --deletion-protection${inRegion}`;
  return [
    toWarnFinding(
      'RDS_DELETABLE',
      `${component}: ${id} has no deletion protection, and by default its transaction log is deleted with it, so a recovery would lose everything since the last snapshot`,
      `Run \`${command}\`. If CloudFormation or Terraform manages it, turn on deletion protection there. CloudFormation then also applies its pending modifications, which can restart it.`,
    ),
  ];
}

function toSourceFindings({ component, kind, id }: SnapshotSource, found: RdsSourceInfo): CheckFinding[] {
  const about = `${component}: ${kind} ${id}, ${found.engine} ${found.engineVersion}, ${found.status}`;
  const findings: CheckFinding[] = [toOkFinding(about)];
  if (found.unreadGlobalRole !== undefined) {
    const text = `not checked: whether ${id} is the primary of its global database (${found.unreadGlobalRole})`;
    findings.push(
      toSkippedFinding('RDS_GLOBAL_ROLE_UNREAD', text, 'Deploy this version, or allow rds:DescribeGlobalClusters.'),
    );
  }
  if (!found.encrypted) {
    findings.push(
      toWarnFinding(
        'RDS_UNENCRYPTED',
        `${component}: ${id} is not encrypted, and neither are its snapshots`,
        UNENCRYPTED_REMEDY,
      ),
    );
  }
  if (found.logDays === 0) {
    const text = `${component}: ${id} has no transaction log, so a recovery would lose everything since the last snapshot`;
    findings.push(
      toWarnFinding(
        'RDS_LOG_OFF',
        text,
        'Give it a backup retention period of at least one day. RDS restarts it for that.',
      ),
    );
  }
  // A Multi-AZ instance takes its snapshots from the standby, and Aurora from its storage.
  if (kind === 'instance' && !found.settings.multiAz) {
    const text = `${component}: ${id} is a Single-AZ instance, so each snapshot briefly suspends its I/O`;
    const remedy = 'If the node cannot tolerate that pause, make the instance Multi-AZ.';
    findings.push({ ...toOkFinding(text), remedy });
  }
  return findings;
}
