import { BACKUP_KINDS, hasKind } from '#core/kinds/kinds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatCount } from '#core/text/format-count.ts';
import { type SeenLog } from '#core/verify/seen.ts';
import type { Limit } from '#core/verify/verify-report.ts';
import { type HistoryReport } from '../chain/verify-history.ts';

/** Data other than sets and chains that was not read. */
export interface Unread {
  /** Number of artifacts under `ledgers/` whose bytes were not read. */
  readonly records: number;
  readonly hasLightning: boolean;
}

interface VerifyScope extends Unread {
  /** `opened`: the artifacts were decrypted, and their positions read again. */
  readonly depth: 'structure' | 'bytes' | 'opened';
  readonly chainFiles: boolean;
  /** False if only some sets were asked for. */
  readonly isWhole: boolean;
}

/** The parts of a verification's report that decide which limits apply. */
interface VerifyResults {
  readonly trails: readonly SeenLog[];
  readonly sets: readonly unknown[];
  readonly chains: readonly HistoryReport[];
  readonly members: readonly unknown[];
}

const selectApplicableLimits = (
  ...limits: readonly (readonly [applies: boolean, code: string, text: string])[]
): Limit[] => limits.filter(([applies]) => applies).map(([, code, text]) => ({ code, text }));

/** Lists the claims in documents that cannot be checked, because a signature shows only who made them. */
export function listUnverifiableClaims(
  { sets, chains, members }: VerifyResults,
  unexpiredManifests: readonly Manifest[],
  { depth }: VerifyScope,
): Limit[] {
  const kinds = BACKUP_KINDS.filter((kind) => unexpiredManifests.some((set) => hasKind(set, kind)));
  return selectApplicableLimits(
    [sets.length + chains.length > 0, 'DATES', 'all dates: they come from the clocks of the operator’s machines'],
    [
      unexpiredManifests.length > 0 && depth !== 'opened',
      'CONTENTS',
      'the contents of encrypted files: `--deep` decrypts and checks them',
    ],
    [sets.length > 0, 'NOTES', 'the addresses, versions and notes recorded with each backup'],
    [sets.length > 0, 'ACTS', 'the records of restore tests, restores, holds and takeovers'],
    ...kinds.flatMap(({ outside }) => outside?.claim ?? []).map(({ code, text }) => [true, code, text] as const),
    [chains.length > 0, 'VALIDATORS', 'who the validators are, and what they answered: they have not signed it'],
    [chains.length > 0, 'RUNS', 'the records of each chain export, such as its first block'],
    [members.length > 0, 'REGISTRY', 'the newest settings of members: they are not signed'],
    [members.length > 0, 'COPIES', 'that members still have their copies: each can verify its own'],
  );
}

/** Lists the checks that were skipped, each with the option or command that runs it. */
export function listSkippedChecks({ trails, sets, chains }: VerifyResults, scope: VerifyScope): Limit[] {
  const { depth, chainFiles, isWhole, records, hasLightning } = scope;
  const sealed = trails.filter(({ kind }) => kind === 'sets').reduce((sum, { seals }) => sum + seals.length, 0);
  const older = sealed - sets.length;
  const files = chains.reduce((sum, each) => sum + each.filesSkipped, 0);
  const isRead = depth !== 'structure';
  const unsealed = chains
    .filter(({ status, findings }) => status === 'proven' && !findings.some(({ code }) => code === 'BLOCKS_COMMITTED'))
    .map(({ node }) => node);
  return selectApplicableLimits(
    [older > 0, 'SETS', `the files of ${formatCount(older, 'other backup')}. Add --all to read them.`],
    [!isWhole, 'HISTORIES', 'chain backups and deliveries to members: run `verify` without naming a backup'],
    [!isRead, 'BYTES', 'the contents of backups and chain files: `verify` without `--quick` reads them'],
    [files > 0, 'CHAIN_FILES', `${formatCount(files, 'chain file')}. Add --all to read them.`],
    [!chainFiles, 'CHAIN_FILES', 'chain files, and with them the blocks'],
    [
      isRead && chainFiles && unsealed.length > 0,
      'SEALS',
      `the validators’ signatures on the blocks of ${unsealed.join(', ')}: for QBFT, IBFT and Clique, add \`--genesis FILE\``,
    ],
    [isRead && records > 0, 'RECORDS', `${formatCount(records, 'file')} under ledgers/: \`--all\` reads them`],
    [hasLightning, 'LIGHTNING', 'the entries under lightning/: `lightning ship` checks them'],
  );
}
