import type { CliContext, CommandResult } from '../../cli/command.ts';
import type { ExitCode } from '../../cli/exit-codes.ts';
import { chainNouns, chainText } from '../../cli/render/chain/chain.ts';
import type { RuleChoice } from '../../protocols/ethereum/blocks/hash-rules.ts';
import type { InputFile } from '../../protocols/ethereum/files/parts.ts';
import { assertNoPartialSplitFile } from '../../protocols/ethereum/files/split-files.ts';
import {
  type ChainStatus,
  findHistoryProblems,
  getChainStatus,
  sortByFirstBlock,
} from '../../protocols/ethereum/history.ts';
import type { ChainFileReport } from '../../protocols/ethereum/report.ts';
import { findGenesisProblems } from '../../protocols/ethereum/seals/verify-genesis.ts';
import { type SealVerification, verifySeals } from '../../protocols/ethereum/seals/verify-seals.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { UsageError } from '../shared/usage-error.ts';
import { type Genesis, readGenesis } from './genesis.ts';
import { blocksAgain, filesMeant, listProblems, withoutChecksums } from './given-files.ts';
import { verifyFilesInThreads } from './threads.ts';

export interface ChainVerifyFlags {
  readonly after?: string;
  readonly expectHead?: string;
  readonly genesis?: string;
  readonly rule: RuleChoice;
}

/** Exit 0 proven, 1 damaged or broken, 3 unknown: an unknown last hash, or a file that cannot be decompressed. */
export async function chainVerify(
  shell: CliContext,
  { after, expectHead, genesis, rule }: ChainVerifyFlags,
  given: readonly string[],
): Promise<CommandResult> {
  const expected = {
    ...(after !== undefined && { after: hashMeant('--after', after) }),
    ...(expectHead !== undefined && { head: hashMeant('--expect-head', expectHead) }),
  };
  const { files, lists } = await withoutChecksums(await filesMeant(shell, given));
  const known = genesis === undefined ? undefined : await readGenesis(resolveUserPath(shell.cwd, genesis), genesis);
  const how = { rule, hash: lists.length > 0, ...(known && { consensus: known.consensus }) };
  const sorted = sortByFirstBlock(await verifyFilesInThreads(shell, files, how));
  assertNoPartialSplitFile(sorted);
  const problems = [...listProblems(lists, files, sorted), ...findHistoryProblems(sorted, expected)];
  const trusted = expectHead !== undefined && problems.length === 0;
  const { reports, ranges } =
    known === undefined ? { reports: sorted } : await provenSeals(files, sorted, known, trusted);
  const status = getChainStatus([...problems, ...reports.flatMap((report) => report.problems)]);
  const verified = { reports, problems, status, expected, ...(ranges && { ranges }) };
  return { exit: EXIT[status], code: CODE[status], data: chainNouns(verified), text: chainText(verified) };
}

/** Without `ranges` if the genesis is of another chain. */
async function provenSeals(
  files: readonly InputFile[],
  reports: readonly ChainFileReport[],
  { genesis, consensus }: Genesis,
  trusted: boolean,
): Promise<Partial<SealVerification> & Pick<SealVerification, 'reports'>> {
  const [first, ...rest] = reports;
  if (first?.first?.number === 0) {
    const differing = await findGenesisProblems(genesis, blocksAgain(files, first.file));
    if (differing.length > 0) return { reports: [{ ...first, problems: [...differing, ...first.problems] }, ...rest] };
  }
  return verifySeals(reports, consensus, trusted);
}

const EXIT: Readonly<Record<ChainStatus, ExitCode>> = { proven: 0, violated: 1, unknown: 3 };
const CODE: Readonly<Record<ChainStatus, string>> = { proven: 'PROVEN', violated: 'VIOLATED', unknown: 'UNKNOWN' };

function hashMeant(option: string, text: string): string {
  if (/^(?:0x)?[0-9a-f]{64}$/i.test(text)) return `0x${text.replace(/^0x/i, '').toLowerCase()}`;
  throw new UsageError(`${option} "${text}" is not a block hash`, 'Give the 64 hexadecimal digits of a block’s hash.');
}
