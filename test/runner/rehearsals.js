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
  ],
  [
    'emulators/runbooks.slow',
    'acceptance/bad-database.slow',
    'emulators/redeploy-second-vault.slow',
    'acceptance/postgres-versions.slow',
    'acceptance/verify-with-public-key.slow',
    'acceptance/bad-disk.slow',
  ],
  [
    'acceptance/own-cdk-app.slow',
    'emulators/redeploy.slow',
    'emulators/redeploy-nodes.slow',
    'emulators/multichain.slow',
    'acceptance/one-backup-per-time.slow',
    'cli/commands/chain/memory.slow',
  ],
].map((names) => names.map((name) => `test/${name}.test.ts`));

/** Lists the rehearsals outside group number `group`. Without a number, none is left out. */
export const listSkippedRehearsals = (group) =>
  group === undefined
    ? []
    : REHEARSAL_GROUPS.filter((_, index) => index !== Number(group) % REHEARSAL_GROUPS.length).flat();
