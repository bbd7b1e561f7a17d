import { globSync } from 'node:fs';

/**
 * The parts of `npm run test:long`, each with the beginnings of its files' paths. If several match a file, the longest
 * decides. A part should take at most about 15 minutes on two cores. test/README.md and the CI workflow name each one.
 */
export const PARTS: Readonly<Record<string, readonly string[]>> = {
  backups: ['test/acceptance/', 'test/cli/', 'test/core/', 'test/features/', 'test/io/'],
  recovery: ['test/cli/commands/restore/', 'test/features/restore/'],
  changes: [
    'test/features/restore/changes/',
    'test/ledgers/lightning/restore/changes',
    'test/ledgers/multichain/restore/changes',
  ],
  disasters: [
    'test/acceptance/archived-logs',
    'test/acceptance/disasters',
    'test/acceptance/failover',
    'test/acceptance/logins',
    'test/acceptance/lost-nodes',
    'test/acceptance/managed-database',
    'test/acceptance/mixed-logs',
    'test/acceptance/pgbackrest',
    'test/acceptance/validator-year',
  ],
  postgres: [
    'test/acceptance/postgres-versions',
    'test/docs/warm-database',
    'test/acceptance/standard-tools',
    'test/io/postgres/',
  ],
  canton: [
    'test/acceptance/canton',
    'test/acceptance/causal-order',
    'test/acceptance/standby-order',
    'test/acceptance/super-validator',
    'test/acceptance/synchronizer-order',
    'test/acceptance/topologies',
    'test/cli/ledgers/canton/',
    'test/docs/canton',
    'test/protocols/_template/',
    'test/protocols/canton/',
    'test/stories/canton/',
    'test/stories/splice/',
  ],
  chains: [
    'test/acceptance/chain-network',
    'test/acceptance/clique-network',
    'test/acceptance/private-payloads',
    'test/cli/commands/chain/',
    'test/cli/commands/restore/chain',
    'test/cli/commands/restore/quorum',
    'test/cli/commands/restore/stored-state',
    'test/cli/commands/sets/private-payloads',
    'test/ledgers/ethereum/',
    'test/ledgers/multichain/',
    'test/protocols/ethereum/',
    'test/protocols/multichain/',
    'test/stories/ethereum/',
  ],
  lightning: ['test/docs/lightning', 'test/examples/lightning', 'test/fakes/lightning/', 'test/ledgers/lightning/'],
  members: [
    'test/aws/members/',
    'test/cli/commands/members/',
    'test/cli/commands/serve-delivery',
    'test/emulators/consortium',
    'test/lib/members/',
    'test/local/members/',
  ],
  stores: ['test/aws/', 'test/stores/'],
  console: ['test/web/'],
  constructs: [
    'test/acceptance/drill-task',
    'test/acceptance/dump-task',
    'test/config/',
    'test/features/doctor/deploy/',
    'test/lambdas/',
    'test/lib/',
  ],
  'aws-deployment': ['test/cli/commands/doctor-before-deploy', 'test/emulators/'],
  'aws-recovery': [
    'test/lambdas/denied-calls',
    'test/emulators/archive',
    'test/emulators/cdk-app',
    'test/emulators/estate',
    'test/emulators/moto-rds',
    'test/emulators/rds',
    'test/emulators/recovery',
  ],
  packaging: [
    'test/acceptance/own-cdk-app',
    'test/acceptance/python-app',
    'test/bin/',
    'test/deploy/',
    'test/examples/',
    'test/released/',
    'test/scripts/',
  ],
  benchmarks: ['test/bench/'],
};

/** From the root of the checkout. */
export const listLongFiles = (root: string): string[] => globSync('test/**/*.long.test.ts', { cwd: root }).sort();

/** The part that runs a file. Undefined if the table has no entry for it. */
export function findPart(file: string): string | undefined {
  const entries = Object.entries(PARTS).flatMap(([part, prefixes]) => prefixes.map((prefix) => ({ part, prefix })));
  const matches = entries.filter(({ prefix }) => file.startsWith(prefix));
  return matches.toSorted((a, b) => b.prefix.length - a.prefix.length)[0]?.part;
}
