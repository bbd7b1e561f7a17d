/** Further ranges are summarized as a count. */
const MAX_LISTED_RANGES = 20;

/** Names sets in a line: `validator-1/3–12, validator-1/14, validator-2/1`. They must be in order, as `<node>/<seq>`. */
export function formatSetRanges(sets: readonly string[]): string {
  const ranges: { node: string; from: number; to: number }[] = [];
  for (const set of sets) {
    const [node = '', seq] = set.split('/');
    const last = ranges.at(-1);
    if (last?.node === node && last.to === Number(seq) - 1) last.to += 1;
    else ranges.push({ node, from: Number(seq), to: Number(seq) });
  }
  const named = ranges
    .slice(0, MAX_LISTED_RANGES)
    .map(({ node, from, to }) => `${node}/${from}${from === to ? '' : `–${to}`}`);
  return [
    ...named,
    ...(ranges.length > MAX_LISTED_RANGES ? [`${ranges.length - MAX_LISTED_RANGES} more ranges`] : []),
  ].join(', ');
}
