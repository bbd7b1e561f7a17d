import type { ChainFileReport } from '../report.ts';
import { OtherForm } from './other-forms.ts';
import { beginsFile, type GivenFile } from './parts.ts';

/** Matches parts of a split file: `chain.rlp.aa`, `chain.rlp.gz.001`, `chain.rlp.part2`, or `split`'s default `xaa`. */
const PIECE =
  /^(.*\.(?:rlp|gz|zst|bz2|tar|tgz|era1|ere)|(?:.*\/)?x(?=[a-z]{2}$))[._-]?(?!gz$)(?:part[._-]?)?(?:\d{1,4}|[a-z]{2})$/i;

/**
 * Groups the parts of each split file, sorted by name. Files with such names stay separate if each starts like a
 * complete file. A missing part is detected later, when the blocks are verified.
 */
export async function joinPieces(
  names: readonly string[],
  pathOf: (name: string) => string,
): Promise<readonly GivenFile[]> {
  const alone = (name: string): GivenFile => ({ name, pieces: [pathOf(name)] });
  const byWhole = Map.groupBy(names, (name) => PIECE.exec(name)?.[1]);
  const given = (byWhole.get(undefined) ?? []).map(alone);
  byWhole.delete(undefined);
  for (const [whole = '', all] of byWhole) {
    const [first = '', ...others] = all.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
    const begin = await Promise.all(others.map((name) => beginsFile(pathOf(name), name)));
    if (begin.every(Boolean)) given.push(...all.map(alone));
    else given.push({ name: whole, pieces: [first, ...others].map(pathOf) });
  }
  return given;
}

/** Throws `OtherForm` if a damaged file is named like a part of a split file, because the split explains the damage. */
export function refusePieces(reports: readonly ChainFileReport[]): void {
  const piece = reports.find(
    ({ file, problems }) =>
      PIECE.test(file) && problems.some(({ error }) => error === 'ChainFileDamaged' || error === 'CompressionDamaged'),
  );
  if (piece === undefined) return;
  throw new OtherForm(piece.file, { is: 'one of several pieces of a file', remedy: 'Give all of its pieces.' });
}
