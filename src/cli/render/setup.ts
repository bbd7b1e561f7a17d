import { basename, dirname, join } from 'node:path';
import { formatCount } from '#core/text/format-count.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { AdoptedResources } from '#features/setup/adopt-retained.ts';
import type { NewAwsConfig } from '#features/setup/create-aws-config.ts';
import type { NewConfig } from '#features/setup/create-config.ts';
import type { WorkingConfig } from '#features/setup/create-working-config.ts';
import { FIRST_WITH_ICU, type PostgresInstall } from '#features/setup/install-postgres.ts';
import type { RecoveredConfig } from '#features/setup/recover-config.ts';
import type { TakeOver } from '#features/setup/take-over.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { formatTable } from '#features/shared/format.ts';
import { PACKAGE_ROOT } from '#features/shared/system/package-root.ts';
import type { ChartProject } from '#ledgers/canton/setup/create-chart-project.ts';
import { OWN_SECRET } from '#ledgers/canton/setup/namespace.ts';

const KEY_PURPOSES: Readonly<Record<string, string>> = {
  'signing-key.pem': 'signs backups. Keep it on this machine only',
  'identity.txt': 'decrypts backups. Move it to a safe place: without it nothing can be restored',
};
const PUBLIC_KEY_PURPOSE = 'verifies backups. Copy it to another place';

export const formatNewConfig = (
  { gitignore, keys, placeholderLines, page }: NewConfig,
  configFile: string,
  formatCommand: BaseContext['formatCommand'],
): string[] => [
  `Wrote ${configFile}${gitignore.isNew ? ' and .gitignore' : ''}.${keys.length === 0 ? '' : ' Its keys are next to it:'}`,
  ...formatTable(
    keys.map(({ name, isNew }) => [`  ${name}`, isNew ? 'new' : 'kept', KEY_PURPOSES[name] ?? PUBLIC_KEY_PURPOSE]),
  ),
  `Keep a copy of ${basename(page)} offline: it says how to restore on a new machine.`,
  '',
  `${formatPlaceholderAdvice(placeholderLines, configFile)} Then run:`,
  ...['doctor', 'backup', 'verify'].map((command) => `  ${formatCommand([command])}`),
];

const formatPlaceholderAdvice = (lines: readonly number[], file: string): string =>
  `Replace the placeholders in ${lines.length === 1 ? 'line' : 'lines'} ${lines.join(', ')} of ${file}.`;

export function formatRecoveredConfig(
  recovered: RecoveredConfig,
  formatCommand: BaseContext['formatCommand'],
  identity: string | undefined,
  trusted: readonly string[] = [],
): string[] {
  const { file, nodes, asOf, placeholderLines } = recovered;
  const origin = formatConfigOrigin(recovered);
  const placeholders = placeholderLines.length === 0 ? [] : [formatPlaceholderAdvice(placeholderLines, basename(file))];

  const nodeOption = nodes.length > 1 ? ['--node', 'NAME'] : [];
  const access = { ...(identity && { identity }), ...(asOf && { publicKey: trusted }) };
  const formatRestore = (subcommand: string) => `  ${formatCommand(['restore', subcommand, ...nodeOption], access)}`;

  if (recovered.isRehearsal === true)
    return [origin, REHEARSAL_NOTE, '', ...placeholders, ...formatRehearsalSteps(recovered, formatRestore('test'))];

  const takeOver = `  ${formatCommand(['init', '--take-over'])}`;
  // After an attack, the backup that is chosen deserves a look first.
  const restore = formatRestore(asOf ? 'plan' : 'run');
  return [
    origin,
    ...formatVaultNotes(recovered),
    ...formatOmittedNote(recovered),
    ...formatUnitNote(recovered),
    ...formatNewKeyNote(recovered),
    '',
    ...placeholders,
    ...formatMissingInputs(recovered),
    ...formatRecoverySteps(recovered, { takeOver, restore }),
  ];
}

const REHEARSAL_NOTE =
  'This is a rehearsal: only tests, dry runs and reading work, and this machine writes nothing to the vault.';

const formatConfigOrigin = ({ file, vault, storedAt, nodes }: RecoveredConfig): string =>
  storedAt === null
    ? `Wrote ${basename(file)} from an example, because ${vault} has no verified config. Describe ${nodes[0]} in it.`
    : `Wrote ${basename(file)}: the config of ${storedAt} from ${vault}, verified with your public key.`;

function formatRehearsalSteps({ nodes, missing, omitted }: RecoveredConfig, restoreTest: string): string[] {
  const lacking = [...missing, ...omitted];
  return [
    ...(lacking.length === 0
      ? []
      : [`A real recovery would also need these, which this machine lacks: ${lacking.join(', ')}.`]),
    'Restore the newest backup into a temporary server:',
    restoreTest,
    ...(nodes.length > 1 ? [`NAME is one of: ${nodes.join(', ')}.`] : []),
  ];
}

/** How the config differs from the stored one because of the vault in which it was found. */
function formatVaultNotes({ isMemberCopy = false, isSecondVault, asOf }: RecoveredConfig): string[] {
  const notes: string[] = [];
  if (isMemberCopy)
    notes.push(
      'That is a member’s copy. The config only reads it (`vault.readOnly`), so deliveries go on.',
      'Give your own node as `monitor`, and remove the validators that you cannot reach.',
    );
  if (isSecondVault)
    notes.push(
      'That was your second vault. It is the only one of this config, so add another `secondVault`.',
      'The config has no `retention`, so that its older backups stay. Add one when you no longer need them.',
    );
  if (asOf !== undefined)
    notes.push(
      `It reads only what was stored before ${asOf}, and does not name the stolen key. To back up again, fill a new vault: see docs/attack.md.`,
    );
  return notes;
}

const formatOmittedNote = ({ omitted }: RecoveredConfig): string[] =>
  omitted.length === 0
    ? []
    : [`Add these from the copy that you have kept, because they can hold secrets: ${omitted.join(', ')}.`];

function formatNewKeyNote({ keys, page, isMemberCopy = false }: RecoveredConfig): string[] {
  const [signingKey, publicKey] = keys;
  if (signingKey?.isNew !== true || isMemberCopy) return [];

  return [
    `${signingKey.name} is new. Give ${publicKey?.name} to all who verify, and keep the new ${basename(page)} offline.`,
  ];
}

function formatMissingInputs({ missing, moved }: RecoveredConfig): string[] {
  const lines: string[] = [];
  if (missing.length > 0) lines.push(`The config needs these, and this machine lacks them: ${missing.join(', ')}.`);
  if (moved !== undefined && moved.outdated.length > 0)
    lines.push(`Replace these with resources in ${moved.account}, ${moved.region}: ${moved.outdated.join(', ')}.`);
  return lines;
}

/** In another account, the backups are deployed before the restore. After an attack, they are deployed last. */
function formatRecoverySteps(
  { nodes, moved, asOf }: RecoveredConfig,
  { takeOver, restore }: Readonly<Record<'takeOver' | 'restore', string>>,
): string[] {
  const restoreSteps = [`Check the addresses of ${nodes.join(', ')} in the config. Then restore:`, restore];
  if (moved === undefined) return restoreSteps;
  if (!asOf) return ['Take the vault over, and deploy the backups in this account:', takeOver, DEPLOY, ...restoreSteps];

  return [
    'First shut the thief out:',
    takeOver,
    ...restoreSteps,
    'When the nodes run, and the config names their databases, back them up in this account:',
    DEPLOY,
  ];
}

const formatUnitNote = ({ unit }: RecoveredConfig): string[] =>
  unit === undefined ? [] : [`${basename(unit)} runs the scheduled backups. Start it only after the recovery.`];

const DEPLOY = '  npx cdk deploy --all --outputs-file outputs.json';

export const formatTakeOver = ({ deletedStack, paused, ...adoption }: TakeOver): string[] => [
  `${deletedStack === null ? 'The second vault has no stack' : `Deleted the stack ${deletedStack}`}. Its bucket, key and copies stay.`,
  ...(paused.length === 0
    ? []
    : [
        `Backups of ${paused.join(', ')} are paused until the restore. Keep the nodes stopped.`,
        'For a node that has survived, run `ledgerhold restore resume --node NAME --has-data` after the deployment.',
      ]),
  ...formatStepsAfterTakeOver(adoption),
];

/** A prop as Python takes it: jsii accepts a dict for a struct, with its keys in snake case. */
export function formatPythonValue(value: unknown): string {
  if (typeof value === 'boolean') return value ? 'True' : 'False';
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return JSON.stringify(value);
  const toSnakeCase = (name: string) => name.replaceAll(/[A-Z]/g, '_$&').toLowerCase();
  const fields = Object.entries(value).filter(([, each]) => each !== undefined);
  return `{${fields.map(([name, each]) => `"${toSnakeCase(name)}": ${formatPythonValue(each)}`).join(', ')}}`;
}

function formatStepsAfterTakeOver({ isAdopted, adoptedVault }: Pick<TakeOver, 'isAdopted' | 'adoptedVault'>): string[] {
  if (!isAdopted)
    return [
      'Restore the nodes. Then back them up into a new vault:',
      DEPLOY,
      '  ledgerhold init --outputs outputs.json',
    ];
  if (adoptedVault === undefined)
    return ['The config adopts the bucket. No policy keeps its files from being overwritten until you deploy:', DEPLOY];
  const [, , , region, account] = adoptedVault.key.split(':');
  return [
    'Add this to the props of Ledgerhold, and leave it there:',
    '',
    ...`adoptedVault: ${JSON.stringify(adoptedVault, undefined, 2)},`.split('\n'),
    '',
    'In Python:',
    '',
    `adopted_vault=${formatPythonValue(adoptedVault)},`,
    '',
    `No policy protects the files until you deploy your app in ${account}, ${region}. Do so now, and restore:`,
    '  npx cdk deploy --all',
    '  ledgerhold restore run --stack NAME',
  ];
}

export const formatImportedOutputs = (isChanged: boolean, configFile: string): string[] => [
  `${isChanged ? 'Written' : 'Already there'} in ${configFile}: vault, signing and encryption of the deployed stack.`,
  'Now run `ledgerhold doctor`, and `ledgerhold init --page` for the page to keep offline.',
];

const NEW_KEYS = [
  'The keys for signing and encryption were in another Region: the deployment creates new ones.',
  'Name the public key of the old one in `signing.earlier`, so that older backups can still be verified.',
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

const WITHOUT_ICU = `Servers before ${FIRST_WITH_ICU} have no ICU: to test restores of databases that sort by it, install the system's packages.`;

export const formatPostgresInstall = ({ installed, hasServerWithoutIcu }: PostgresInstall): string[] => [
  ...installed.map(
    (each) => `PostgreSQL ${each.version}: ${each.kept ? 'already installed' : 'installed'}, ${each.folder}`,
  ),
  '`backup` and `restore` find them automatically.',
  ...(hasServerWithoutIcu ? [WITHOUT_ICU] : []),
];

export function formatWorkingConfig(
  { file, network, found, keepElsewhere, page, unit, missingPostgres, steps = [] }: WorkingConfig,
  { formatCommand }: BaseContext,
): string[] {
  const nodes = found.map(({ node, title, parts }) => `${node}, a ${title} (${parts.join(', ')})`);
  const loss = keepElsewhere.includes('identity.txt') ? ' Without identity.txt, nothing can be restored.' : '';
  const install = formatCommand(['postgres', 'install', ...missingPostgres.map(String)]);
  return [
    `Wrote ${basename(file)} for ${nodes.join('; ')}.`,
    `The network is named ${network}. To rename it, edit \`network\` before the first backup.`,
    `Keep these away from this machine: ${[...keepElsewhere, basename(page)].join(', ')}.${loss}`,
    ...(missingPostgres.length === 0 ? [] : [`First install PostgreSQL’s programs: ${install}`]),
    ...steps,
    `Start the backups: ${formatCommand(['serve'])}`,
    ...(unit === null ? [] : [`Or as a service:   sudo systemctl enable --now ${quoteShellPath(unit)}`]),
  ];
}

export function formatAwsConfig({ file, account, region, cdkFiles }: NewAwsConfig): string[] {
  const name = basename(file);
  const isDefault = name === 'ledgerhold.yaml';
  const flag = isDefault ? '' : ` --config ${quoteShellPath(name)}`;
  const context = isDefault || cdkFiles.length > 0 ? '' : ` -c config=${quoteShellPath(name)}`;
  return [
    `Wrote ${[file, ...cdkFiles.map((each) => basename(each))].join(', ')}.`,
    '',
    `Replace each put-your-…-here${account === null ? ', and the account' : ''}. Then, in that folder:`,
    ...(cdkFiles.length === 0 ? [] : ['  npm install LEDGERHOLD_TARBALL aws-cdk-lib constructs aws-cdk']),
    `  ledgerhold doctor --before-deploy${flag}`,
    `  npx cdk bootstrap aws://${account ?? 'ACCOUNT'}/${region}${context}`,
    `  npx cdk deploy --all --outputs-file outputs.json${context}`,
    `  ledgerhold init --outputs outputs.json${flag}`,
  ];
}

export function formatChartProject(
  project: ChartProject,
  formatPath: (path: string) => string,
  identity = 'identity.txt',
): string[] {
  const { file, values, page, namespace, databases, missingSecrets, vaultSecrets, isRecovery } = project;
  const kubectl = `  kubectl -n ${namespace}`;
  const chart = quoteShellPath(join(PACKAGE_ROOT, 'deploy/helm'));
  const install = `  helm -n ${namespace} install ledgerhold ${chart} --values ${formatPath(values)} --set-file config=${formatPath(file)}`;
  const formatLiterals = (names: readonly string[]) =>
    names.map((name) => ` --from-literal=${name}="$${name}"`).join('');
  const keys = vaultSecrets.length === 0 ? '' : `add${formatLiterals(vaultSecrets)} to the first command, or `;
  return [
    `Wrote ${basename(file)} and ${basename(values)} for the Splice validator in ${namespace} (${databases.join(', ')}).`,
    isRecovery
      ? `The config is the vault’s, so check its addresses. The signing key is new: keep the new ${basename(page)} offline.`
      : `Keep these offline: identity.txt, public-key.pem, ${basename(page)}. Without identity.txt, nothing can be restored.`,
    ...(missingSecrets.length === 0
      ? []
      : [`The node has these in no Secret, so set them in this shell: ${missingSecrets.join(', ')}.`]),
    isRecovery ? 'Check the recovery, and continue as in docs/containers.md#restore:' : 'Start the backups:',
    `${kubectl} create secret generic ${OWN_SECRET} --from-file=${formatPath(join(dirname(file), 'signing-key.pem'))}${formatLiterals(missingSecrets)}`,
    ...(isRecovery
      ? [
          `${kubectl} create secret generic ledgerhold-identity --from-file=identity.txt=${quoteShellPath(identity)}`,
          `${install} --set restore.identitySecret=ledgerhold-identity --set-json 'restore.args=["run","--dry-run"]'`,
        ]
      : [install]),
    `The pod needs a login for the vault: ${keys}give its service account access (\`serviceAccount.annotations\`).`,
  ];
}
