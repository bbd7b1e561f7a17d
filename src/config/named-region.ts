import type { Config } from './schema.ts';

/** The Region that names of roles and dashboards have: undefined where a network was deployed first. */
export const namedRegion = ({ aws }: Pick<Config, 'aws'>): string | undefined =>
  aws?.regionInNames === true ? aws.region : undefined;
