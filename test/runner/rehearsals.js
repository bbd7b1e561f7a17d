/**
 * The longest suites, in three groups of about equal length. `.ci/run` runs one group, chosen by the commit, and
 * `npm run test:rehearsals` runs them all.
 */
export const REHEARSAL_GROUPS = [
  [
    'aws/members/deliver.model',
    'io/postgres/every-version.slow',
    'emulators/delivery.slow',
    'emulators/member-api.slow',
    'scripts/release.slow',
    'acceptance/bad-endpoint.slow',
    'acceptance/pgbackrest-backups.slow',
    'protocols/multichain/state.slow',
    'cli/commands/sets/volumes.slow',
    'acceptance/archived-logs.slow',
    'stories/ethereum/stand-in.slow',
    'acceptance/failover.slow',
  ],
  [
    'emulators/runbooks.slow',
    'acceptance/bad-database.slow',
    'emulators/redeploy-second-vault.slow',
    'acceptance/postgres-versions.slow',
    'acceptance/verify-with-public-key.slow',
    'acceptance/bad-disk.slow',
    'emulators/recovery.slow',
    'lib/own-policies.slow',
    'acceptance/disasters.slow',
    'cli/commands/sets/quiesce.slow',
    'features/restore/killed.slow',
  ],
  [
    'acceptance/own-cdk-app.slow',
    'emulators/redeploy.slow',
    'emulators/redeploy-nodes.slow',
    'emulators/multichain.slow',
    'acceptance/one-backup-per-time.slow',
    'cli/commands/chain/memory.slow',
    'emulators/demo-aws.slow',
    'emulators/ministack.slow',
    'protocols/splice/disaster/disaster.slow',
    'stories/lightning/stand-in.slow',
    'acceptance/mixed-logs.slow',
    'lambdas/copy-vault/run.slow',
  ],
].map((names) => names.map((name) => `test/${name}.test.ts`));

/** Lists the rehearsals outside group number `group`. Without a number, none is left out. */
export const listSkippedRehearsals = (group) =>
  group === undefined
    ? []
    : REHEARSAL_GROUPS.filter((_, index) => index !== Number(group) % REHEARSAL_GROUPS.length).flat();
