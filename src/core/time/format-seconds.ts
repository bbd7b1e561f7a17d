/** `4 s`, `3 min 20 s`, `5 h 12 min`, `2 days 4 h`: the two largest units. */
export function formatSeconds(seconds: number): string {
  if (seconds > 0 && seconds < 0.9995) return `${Math.max(1, Math.round(seconds * 1000))} ms`;
  const rounded = Math.max(0, Math.round(seconds));
  const parts = [
    [Math.floor(rounded / 86_400), rounded < 2 * 86_400 ? 'day' : 'days'],
    [Math.floor(rounded / 3600) % 24, 'h'],
    [Math.floor(rounded / 60) % 60, 'min'],
    [rounded % 60, 's'],
  ] as const;
  const first = parts.findIndex(([count]) => count > 0);
  if (first === -1) return '0 s';
  const shown = parts.slice(first, first + 2).filter(([count]) => count > 0);
  return shown.map(([count, unit]) => `${count} ${unit}`).join(' ');
}

/** Like `formatSeconds`, but seconds count only in the first minute. */
export const formatAge = (seconds: number): string =>
  formatSeconds(seconds < 60 ? Math.floor(seconds) : Math.floor(seconds / 60) * 60);
