import { formatSeconds } from '../time/format-seconds.ts';

const PROVIDER_RECOVERY =
  'Raise `every`, and rely on the provider’s point-in-time recovery in between: docs/databases.md.';

/** What a managed server has instead of dumps, by the role that only its provider creates. */
const ALTERNATIVES: Readonly<Record<string, string>> = {
  rds_superuser: 'Name it as `rds` or `rdsCluster` instead of `postgres`, for snapshots: docs/aws/set-up.md.',
  cloudsqlsuperuser: PROVIDER_RECOVERY,
  alloydbsuperuser: PROVIDER_RECOVERY,
  azure_pg_admin: PROVIDER_RECOVERY,
  streaming_replica: 'Raise `every`, and rely on CloudNativePG’s point-in-time recovery in between: docs/databases.md.',
};
const SELF_HOSTED = 'Back it up with pgBackRest or volume snapshots: docs/pgbackrest.md compares them.';

export const PROVIDER_ROLES: readonly string[] = Object.keys(ALTERNATIVES);

/** From a dump's end receipt. The note `provider` has the `PROVIDER_ROLES` of its server. */
export interface TimedDump {
  readonly component: string;
  readonly startedAt: string;
  readonly endedAt: string;
  readonly notes?: Readonly<Record<string, string>> | undefined;
}

function getSeconds(dumps: readonly TimedDump[]): number {
  const times = dumps.flatMap(({ startedAt, endedAt }) => [Date.parse(startedAt), Date.parse(endedAt)]);
  return Math.round((Math.max(...times) - Math.min(...times)) / 1000);
}

export const findSlowestDump = (dumps: readonly TimedDump[]): TimedDump | undefined =>
  dumps.toSorted((a, b) => getSeconds([b]) - getSeconds([a]))[0];

/** Advises against the dumps of a backup if they take more than half of `every`, which raises the loss beyond its usual limit. */
export function describeSlowDumps(
  dumps: readonly TimedDump[],
  everySeconds: number,
): { readonly text: string; readonly remedy: string } | undefined {
  const slowest = findSlowestDump(dumps);
  const seconds = getSeconds(dumps);
  if (slowest === undefined || seconds <= everySeconds / 2) return undefined;
  const [provider = ''] = slowest.notes?.['provider']?.split('\n') ?? [];
  return {
    text: `${slowest.component} has outgrown dumps: the newest backup’s dumps took ${formatSeconds(seconds)}, and one is due every ${formatSeconds(everySeconds)}`,
    remedy: ALTERNATIVES[provider] ?? SELF_HOSTED,
  };
}
