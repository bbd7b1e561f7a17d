import type { ComposeDeployment } from '../../protocol.ts';

/**
 * Variables that a Splice validator's `start.sh` sets. Since Splice 0.6.8, its PostgreSQL needs them to start
 * (canton-network/splice, `cluster/compose/validator`: `start.sh`, `compose.yaml`, `postgres-entrypoint.sh`). In older
 * versions, the participant's database was always `participant-<migration id>`; now this is so only with `start.sh -m`.
 */
export function buildComposeEnvironment({ databases, variables, imageTag }: ComposeDeployment): Record<string, string> {
  const { PARTICIPANT_DB_NAME = 'participant', MIGRATION_ID = '', IMAGE_TAG } = variables;
  const name = databases.get('participant') ?? PARTICIPANT_DB_NAME;
  return {
    PARTICIPANT_DB_NAME: name,
    MIGRATION_ID: /^participant-(\d+)$/.exec(name)?.[1] ?? MIGRATION_ID,
    // Any value works, because the PostgreSQL version comes from `.env`.
    IMAGE_TAG: imageTag ?? IMAGE_TAG ?? 'unknown',
    // If the participant's database is lost, one that an earlier restore has kept would prevent PostgreSQL's start.
    ENABLE_PARTICIPANT_DB_CONFLICT_CHECK: 'false',
  };
}
