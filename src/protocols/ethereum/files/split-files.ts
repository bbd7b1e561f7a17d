import type { ChainFileReport } from '../report.ts';
import { OtherForm } from './other-formats.ts';
import { type InputFile, startsLikeBlockFileOrArchive } from './parts.ts';

/** Matches parts of a split file: `chain.rlp.aa`, `chain.rlp.gz.001`, `chain.rlp.part2`, or `split`'s default `xaa`. */
const SPLIT_PART_NAME =
  /^(.*\.(?:rlp|gz|zst|bz2|tar|tgz|era1|ere)|(?:.*\/)?x(?=[a-z]{2}$))[._-]?(?!gz$)(?:part[._-]?)?(?:\d{1,4}|[a-z]{2})$/i;

/**
 * Groups the parts of each split file, sorted by name. Files with such names stay separate if each starts like a
 * complete file. A missing part is detected later, when the blocks are verified.
 */
export async function groupSplitFiles(
  names: readonly string[],
  resolvePath: (name: string) => string,
): Promise<readonly InputFile[]> {
  const toSingleFile = (name: string): InputFile => ({ name, paths: [resolvePath(name)] });
  const byBaseName = Map.groupBy(names, (name) => SPLIT_PART_NAME.exec(name)?.[1]);
  const inputFiles = (byBaseName.get(undefined) ?? []).map(toSingleFile);
  byBaseName.delete(undefined);
  for (const [baseName = '', all] of byBaseName) {
    const [first = '', ...others] = all.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
    const begin = await Promise.all(others.map((name) => startsLikeBlockFileOrArchive(resolvePath(name), name)));
    if (begin.every(Boolean)) inputFiles.push(...all.map(toSingleFile));
    else inputFiles.push({ name: baseName, paths: [first, ...others].map(resolvePath) });
  }
  return inputFiles;
}

/** Throws `OtherForm` if a damaged file is named like a part of a split file, because the split explains the damage. */
export function assertNoDamagedFileIsSplitPart(reports: readonly ChainFileReport[]): void {
  const splitPart = reports.find(
    ({ file, problems }) =>
      SPLIT_PART_NAME.test(file) &&
      problems.some(({ error }) => error === 'ChainFileDamaged' || error === 'CompressionDamaged'),
  );
  if (splitPart === undefined) return;
  throw new OtherForm(splitPart.file, { is: 'one of several pieces of a file', remedy: 'Give all of its pieces.' });
}
