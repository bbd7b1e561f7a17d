import { ignoreError } from '#core/errors.ts';
import { getKindOfId, listData } from '#core/kinds/kinds.ts';
import { buildControl, type Control, type RowParts } from '#core/reports/report.ts';
import { isAbsentIdentitiesArtifact } from '#core/sets/absent-identities.ts';
import { isChunked } from '#core/sets/chunks.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { findEbsVolume } from '#core/sets/volumes-ebs.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readSnapshotReference } from '../sets/snapshot-reference.ts';
import { ArtifactDamaged, readChunkList } from '../transfer/artifact.ts';
import {
  buildNodeRows,
  citeEnds,
  getBasis,
  type ReportedBackup,
  type ReportedNode,
  type ReportFacts,
} from './backups.ts';

const HEADING = {
  id: 'encryption',
  title: 'Backups are encrypted',
  criterion:
    'The signed receipts of each backup of the period show that its dumps, keys and snapshots were encrypted, with age or AWS KMS.',
} as const;

/** `expired`: retention has removed the document that says it. */
type Protection = 'age' | 'AWS KMS' | 'plain' | 'unknown' | 'expired';

export async function assessEncryption({ vault, nodes }: ReportFacts): Promise<Control> {
  return buildControl(HEADING, await buildNodeRows(nodes, (node) => judgeEncryption(vault, node)));
}

async function judgeEncryption(vault: Vault, { isChain, inPeriod, before }: ReportedNode): Promise<RowParts> {
  if (isChain) {
    const text = 'Ledgerhold does not encrypt chain files: members must be able to read them.';
    return { result: 'not-applicable', basis: 'recorded', text, evidence: [inPeriod.at(-1) ?? before] };
  }
  if (inPeriod.length === 0)
    return { result: 'not-applicable', basis: 'recorded', text: 'No backup in the period.', evidence: [before] };
  const found = await mapConcurrent(inPeriod, (backup) => readProtections(vault, backup));
  const states = found.map((all) => (['plain', 'unknown', 'expired'] as const).find((each) => all.includes(each)));
  const select = (state: Protection | undefined) => inPeriod.filter((_, index) => states[index] === state);
  const encrypted = select(undefined);
  const plain = select('plain');
  const unknown = select('unknown');
  const expired = select('expired');
  const methods = (['age', 'AWS KMS'] as const).filter((method) => found.some((all) => all.includes(method)));
  const how = encrypted.length === 0 ? '' : `, with ${methods.join(' and ')}`;
  return {
    result: plain.length > 0 ? 'not-met' : unknown.length > 0 || encrypted.length === 0 ? 'unknown' : 'met',
    basis: plain.length === 0 && unknown.length > 0 ? 'unknown' : getBasis([...encrypted, ...plain]),
    text: `${encrypted.length} of ${formatCount(inPeriod.length - expired.length, 'backup')} encrypted${how}.`,
    details: [
      ...(expired.length === 0 ? [] : [`Not counted: ${expired.length} expired, whose records of it are removed`]),
      ...plain.map(({ id }) => `${id} is not encrypted`),
      ...unknown.map(({ id, status }) =>
        status === 'violated' ? `${id} is damaged` : `${id}: the vault does not say how its snapshot is stored`,
      ),
    ],
    figures: { encrypted: encrypted.length, plain: plain.length, unknown: unknown.length, expired: expired.length },
    evidence: [...citeEnds(inPeriod), ...plain, ...unknown],
  };
}

async function readProtections(vault: Vault, { set, status, isExpired }: ReportedBackup): Promise<Protection[]> {
  if (set === undefined || status === 'violated') return ['unknown'];
  const protections: Protection[] = [];
  for (const { component, artifacts } of set.receipts) {
    if (listData(set.manifest, 'janitor').some((each) => each.component === component)) {
      const volume = findEbsVolume(set.manifest, component);
      protections.push(volume === undefined ? 'unknown' : volume.key === undefined ? 'plain' : 'AWS KMS');
    }
    for (const artifact of artifacts.filter((each) => !isAbsentIdentitiesArtifact(each))) {
      if (!isChunked(artifact) && getKindOfId(artifact.key).keptBy !== 'aws') protections.push(getProtection(artifact));
      else protections.push(...(isExpired ? (['expired'] as const) : await readListedProtections(vault, artifact)));
    }
  }
  return protections;
}

const getProtection = ({ encodings }: Pick<Artifact, 'encodings'>): Protection =>
  encodings.includes('age') ? 'age' : encodings.includes('kms-envelope-v1') ? 'AWS KMS' : 'plain';

/** A list of chunks or a reference to a snapshot holds no data itself. */
async function readListedProtections(vault: Vault, artifact: Artifact): Promise<Protection[]> {
  const read = async (): Promise<Protection[]> =>
    isChunked(artifact)
      ? [...new Set((await readChunkList(vault, artifact)).map(getProtection))]
      : [(await readSnapshotReference(vault, artifact)).kmsKey === null ? 'plain' : 'AWS KMS'];
  return (await readOrAddFinding([], artifact.key, read).catch(ignoreError(ArtifactDamaged))) ?? ['unknown'];
}
