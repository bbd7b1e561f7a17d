/** False if either is unknown. */
export const isOlderVersion = (version: string | undefined, other: string | undefined): boolean =>
  version !== undefined && other !== undefined && version.localeCompare(other, 'en', { numeric: true }) < 0;
