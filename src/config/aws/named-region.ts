import type { Config } from '../schema.ts';

/** Returns the Region to include in role and dashboard names. Undefined in a network's first Region. */
export const getRegionIfUsedInNames = ({ aws }: Pick<Config, 'aws'>): string | undefined =>
  aws?.regionInNames === true ? aws.region : undefined;
