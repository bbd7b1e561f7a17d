import { formatCount } from '../../core/format-count.ts';
import type { AdoptedResources } from '../../features/setup/adopt-retained.ts';
import type { NewConfig } from '../../features/setup/create-config.ts';
import type { ImportedOutputs } from '../../features/setup/import-outputs.ts';
import { FIRST_WITH_ICU, type PostgresInstall } from '../../features/setup/install-postgres.ts';
import { formatTable } from '../../features/shared/format.ts';

const KEY_PURPOSES = {
  'identity.txt': 'decrypts the backup: without it nothing can be restored. It is best to delete it here',
  'public-key.pem': 'verifies that the backup is yours and complete',
};

export const formatNewConfig = ({ gitignore, unignored, keepElsewhere }: NewConfig, configFile: string): string[] => [
  `Wrote ${configFile}${gitignore.isNew ? ' and .gitignore' : ''}.`,
  'Its comments say which values to change, and how to make your keys. Then run `ledgerhold doctor`.',
  ...(unignored.length === 0 ? [] : [`Add to ${gitignore.file}, so that git ignores secrets: ${unignored.join(' ')}`]),
  'When you have made the keys, copy these files to another place. You need them if this machine is lost:',
  ...formatTable(keepElsewhere.map((name) => [`  ${name}`, KEY_PURPOSES[name]])),
];

export const formatImportedOutputs = ({ isChanged }: ImportedOutputs, configFile: string): string[] => [
  `${isChanged ? 'Written' : 'Already there'} in ${configFile}: vault, signing and encryption of the deployed stack.`,
  'Now run `ledgerhold doctor`.',
];

const NEW_KEYS = [
  'The keys for signing and encryption were in another Region: the deployment creates new ones.',
  'Name the public key of the old one in `signing.earlier`, so that older sets can still be verified.',
];

export function formatAdoptedResources(result: AdoptedResources, configFile: string): string[] {
  const { first, second, isChanged, needsNewKeys } = result;
  const found = [
    ...(first?.bucket === undefined ? [] : [`the vault ${first.bucket} and its keys`]),
    ...(first === undefined ? [] : [formatCount(first.secrets.length, 'node secret')]),
    ...(second === undefined ? [] : ['the second vault and its key']),
  ];
  return [
    `Found: ${found.join(', ') || 'nothing'}. ${isChanged ? 'Written' : 'Already there'} in ${configFile}.`,
    ...(needsNewKeys ? NEW_KEYS : []),
    'Leave these lines in the config, and deploy.',
  ];
}

const WITHOUT_ICU = `Servers before ${FIRST_WITH_ICU} have no ICU: to drill databases that sort by it, install the system's packages.`;

export const formatPostgresInstall = ({ installed, hasServerWithoutIcu }: PostgresInstall): string[] => [
  ...installed.map((each) => `PostgreSQL ${each.version}: ${each.kept ? 'was there' : 'installed'}, ${each.folder}`),
  '`backup`, `restore` and `drill` find them automatically.',
  ...(hasServerWithoutIcu ? [WITHOUT_ICU] : []),
];
