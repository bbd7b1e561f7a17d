const MAX_NAMES = 5;

/** `a, b, c`, or the first few of a long list, and how many more it has. */
export function formatShortList(names: readonly string[]): string {
  const shown = names.slice(0, MAX_NAMES).join(', ');
  return names.length > MAX_NAMES ? `${shown} and ${names.length - MAX_NAMES} more` : shown;
}
