import { readOrElse, tryRead } from '#core/errors.ts';
import { isAuroraClusterTarget, type RdsTarget } from '#core/restore/rds.ts';
import {
  chooseOfferedVersion,
  type DatedVersion,
  findVersionAt,
  type RestoredVersion,
} from '#core/restore/rds-versions.ts';

export const getTargetRegion = ({ snapshot }: RdsTarget): string => snapshot.arn.split(':')[3] ?? '';

/** Assumes the backup's version if RDS does not answer. Rejects with `OutsideLog` if an upgrade rules out the restore. */
export async function queryRestoredVersion(target: RdsTarget, isLogEnd = false): Promise<RestoredVersion> {
  const { snapshot, log } = target;
  if (log === undefined) return querySnapshotVersion(target);

  const { fetchVersionHistory } = await import('#aws/snapshots/versions.ts');
  const query = () =>
    fetchVersionHistory(getTargetRegion(target), { kind: snapshot.kind, id: log.source }, log.deleted);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the result says that the version is not certain
  const history = await readOrElse(query, () => undefined);
  if (history === undefined) return { version: snapshot.engineVersion, isCertain: false };

  // The backup may be of the database that the log's source has replaced, or of the one that has replaced it.
  const point = { database: log.source, at: Date.parse(log.to), isLogEnd, isAurora: isAuroraClusterTarget(target) };
  const backup: DatedVersion = {
    at: Date.parse(snapshot.createdAt),
    version: snapshot.engineVersion,
    source: 'backup',
  };
  const isOfPredecessor = backup.at < (history.createdAt ?? 0);
  const isOfSuccessor = backup.at > point.at && snapshot.source !== log.source;

  const versions = isOfPredecessor || isOfSuccessor ? history.versions : [backup, ...history.versions];
  return findVersionAt(point, { ...history, versions });
}

/** `ModifyDBSnapshot` can upgrade a snapshot after the backup has recorded its version. */
async function querySnapshotVersion(target: RdsTarget): Promise<RestoredVersion> {
  const rds = (await import('#aws/snapshots/open.ts')).openSnapshotRestorer(getTargetRegion(target));
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the result says that the version is not certain
  const found = await tryRead(() => rds.snapshot(target));
  if (found.failure !== undefined) return { version: target.snapshot.engineVersion, isCertain: false };
  return { version: found.value?.engineVersion || target.snapshot.engineVersion, isCertain: true };
}

/** What RDS says about the version that the request for a cluster's snapshot must name. */
export type VersionOffer =
  /** Also for an instance and a point in time, whose requests name no version. */
  | { readonly state: 'offered' }
  | { readonly state: 'replaced'; readonly version: string; readonly note: string }
  /** RDS offers no later version of that major version either. */
  | { readonly state: 'retired' }
  | { readonly state: 'unknown'; readonly why: string };

export async function queryVersionOffer(target: RdsTarget): Promise<VersionOffer> {
  const { kind, engine, engineVersion } = target.snapshot;
  if (kind !== 'cluster' || target.log !== undefined) return { state: 'offered' };

  const { fetchOfferedVersions } = await import('#aws/snapshots/versions.ts');
  const offered = await tryRead(() => fetchOfferedVersions(getTargetRegion(target), engine));
  if (offered.failure !== undefined) return { state: 'unknown', why: offered.failure.message };
  if (offered.value.length === 0) return { state: 'unknown', why: 'it lists no version' };

  const version = chooseOfferedVersion(engineVersion, offered.value);
  if (version === undefined) return { state: 'retired' };
  if (version === engineVersion) return { state: 'offered' };
  return { state: 'replaced', version, note: `it gets version ${version}, because RDS has retired ${engineVersion}` };
}

const GUIDE = 'docs/upgrade-postgres.md';

/** For a restored database that takes the name of a stack's database of another major version. */
export const describeVersionChange = (restored: string | undefined, ofStack: string): string =>
  `it ${restored === undefined ? 'may have an older version' : `will have version ${restored}`}, and the stack has ${ofStack}: see ${GUIDE}`;

export const AFTER_VERSION_CHANGE = `CloudFormation does not notice a restored database’s other major version. Before you deploy its stack again, follow ${GUIDE}.`;
