import { distance as computeEditDistance } from 'fastest-levenshtein';

/** The candidate that is most similar to `word`; undefined if none is. */
export function findNearestWord(word: string, candidates: readonly string[]): string | undefined {
  const near = candidates
    .map((candidate) => ({ candidate, distance: computeEditDistance(word, candidate) }))
    // If more than a third of the word differs, a suggestion is usually wrong.
    .filter(
      ({ candidate, distance }) => distance <= Math.max(1, Math.floor(Math.max(word.length, candidate.length) / 3)),
    )
    .sort((a, b) => a.distance - b.distance);
  return near[0]?.candidate;
}

/** `Did you mean "x"?` with the nearest candidate, or else a list of all. */
export function formatSuggestion(word: string, candidates: readonly string[]): string {
  const near = findNearestWord(word, candidates);
  return near === undefined ? `Use one of ${candidates.join(', ')}.` : `Did you mean "${near}"?`;
}
