import type { Reader } from './positions.ts';

/** How the databases of a node are captured. */
export interface Layout {
  readonly components: readonly Reader[];
  /** By component: the RDS instance, volume or pgBackRest stanza whose one backup has it. Dumps have none. */
  readonly servers: ReadonlyMap<string, string>;
}
