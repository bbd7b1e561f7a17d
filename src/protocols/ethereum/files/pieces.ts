import type { ChainFileReport } from '../report.ts';
import { OtherForm } from './other-forms.ts';
import { beginsFile, type GivenFile } from './parts.ts';

/** Names of pieces: `chain.rlp.aa`, `chain.rlp.gz.001`, `chain.rlp.part2`; `xaa` if `split` gets no name. */
const PIECE =
  /^(.*\.(?:rlp|gz|zst|bz2|tar|tgz|era1|ere)|(?:.*\/)?x(?=[a-z]{2}$))[._-]?(?!gz$)(?:part[._-]?)?(?:\d{1,4}|[a-z]{2})$/i;

/**
 * Joins pieces of the same file, in the order of their names. Whole files with such names stay: each begins as a file does. A
 * missing piece shows in the blocks.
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

/** Throws `OtherForm` if a damaged file has the name of a piece, so that the damage comes from the split. */
export function refusePieces(reports: readonly ChainFileReport[]): void {
  const piece = reports.find(
    ({ file, problems }) =>
      PIECE.test(file) && problems.some(({ error }) => error === 'ChainFileDamaged' || error === 'CompressionDamaged'),
  );
  if (piece === undefined) return;
  throw new OtherForm(piece.file, { is: 'one of several pieces of a file', remedy: 'Give all of its pieces.' });
}
