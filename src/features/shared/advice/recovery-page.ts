import { isRecoveredByWorkflow } from '#config/aws/recovery.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { removeSecrets } from '#config/yaml/without-secrets.ts';
import { getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineUrl } from '#core/aws/executions.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { type LoadedConfig, openSigner } from '../config.ts';
import { formatVaultLocation } from '../vaults.ts';
import { formatSpliceInstallations, type Installations } from './splice-page.ts';

/** The page beside the config that its owner keeps offline. */
export const getRecoveryPagePath = ({ configFile, path }: PageSource): string =>
  path(`${configFile.replace(/^.*\/|\.ya?ml$/g, '')}-recovery.txt`);

export type PageSource = Pick<LoadedConfig, 'configFile' | 'path'> & {
  readonly config: Pick<Config, 'vault' | 'secondVault' | 'encryption' | 'signing' | 'aws' | 'nodes' | 'network'>;
  /** The signing key's, where that key may be out of reach. Default: read from the key. */
  readonly fingerprint?: string | undefined;
  readonly installations?: Installations | undefined;
  /** The name or ARN of the stack that the config comes from. */
  readonly stack?: string | undefined;
};

/** Where the chart mounts the signing key. */
export const POD_KEY_FILE = '/run/secrets/ledgerhold/signing-key.pem';

/** Begins the last parts of the page, which older pages lack. A change below it does not make a stored page outdated. */
export const REHEARSAL_HEADING = 'REHEARSE';

/** What a person needs on a new machine. It has no secret. */
export async function formatRecoveryPage(source: PageSource): Promise<string> {
  const { vault, secondVault, encryption } = source.config;
  const address = formatVaultLocation(vault, source.path);
  const fingerprint = source.fingerprint ?? (await (await openSigner(source)).fingerprint());
  const recipients = encryption === 'none' ? [] : (encryption.recipients ?? []);
  const kms = encryption === 'none' ? undefined : encryption.kms;
  const identity = recipients.length > 0 ? ' --identity identity.txt' : '';
  const init = `  ledgerhold init --vault ${quoteShellArg(address)} --public-key ${fingerprint}${identity}`;
  const options = `${source.config.nodes.length > 1 ? ' --node NAME' : ''}${identity || (kms === undefined ? '' : ' --identity kms')}`;
  return [
    'LEDGERHOLD: RESTORE ON A NEW MACHINE',
    '',
    'Keep this page offline, with the decryption key and a login for the vault. It has no secret.',
    'After you change a vault or a key, write it again with `ledgerhold init --page`.',
    '',
    `Vault           ${address}`,
    ...(secondVault === undefined ? [] : [`Second vault    ${formatVaultLocation(secondVault, source.path)}`]),
    `Signing key     ${fingerprint}`,
    ...recipients.map((each) => `Encrypted to    ${each}`),
    ...(kms === undefined ? [] : [`Encrypted by    ${kms}`]),
    ...formatStackKey(source.config),
    '',
    ...formatKeptSettings(source.config),
    ...formatPgBackRestNeeds(source.config),
    ...formatSpliceInstallations(source.config.nodes, source.installations),
    ...formatKeptOfNodes(source.config),
    ...formatWorkflowRecovery(source.config),
    ...formatStackRecovery(source),
    'Install Ledgerhold, and run this in an empty folder. The first command fetches your config, and the second recovers a node:',
    '',
    init,
    `  ledgerhold restore run${options}`,
    '',
    'It asks you to confirm that every old copy of your node is stopped. Without a terminal, confirm that with --fenced.',
    ...formatChartRecovery(source.config),
    ...(source.config.nodes.length > 1
      ? ['If several nodes of a Canton network are lost, name them all with --lost instead of --node.']
      : []),
    ...(secondVault === undefined ? [] : ['If the vault is lost, give the address of the second vault.']),
    ...(secondVault?.s3 && source.config.aws
      ? ['If the account or Region of your own CDK app is lost, also add --take-over, and follow what it prints.']
      : []),
    'Do not run `ledgerhold init` without --vault: it makes a new key, which opens none of your backups.',
    '',
    REHEARSAL_HEADING,
    '',
    'While the node runs, do not use the commands above: they change the live node or its backups. Use an empty folder on a spare machine.',
    '',
    '1. Fetch a config that can change neither the node nor the vault:',
    `   ${init} --rehearsal`,
    '2. Restore the newest backup into a temporary server:',
    `     ledgerhold restore test${options}`,
    ...(source.config.aws?.drills
      ? ['   For databases in RDS, this starts the deployment’s own test, which records its result.']
      : []),
    '',
    ...formatStandardTools({ isKmsOnly: kms !== undefined && recipients.length === 0 }),
  ].join('\n');
}

/** A deployment also encrypts to a key of its own, which the config does not name beside `recipients`. */
function formatStackKey({ aws, encryption }: PageSource['config']): string[] {
  if (aws === undefined || encryption === 'none' || encryption.recipients === undefined) return [];
  return ['Also opened by  the stack’s KMS key Backups, with --identity kms and the role that restores'];
}

function formatStandardTools({ isKmsOnly }: { readonly isKmsOnly: boolean }): string[] {
  return [
    'WITHOUT LEDGERHOLD',
    '',
    'Standard tools, such as openssl, age, zstd and pg_restore, can also verify and restore the backups.',
    'The commands are in spec/formats/vault-v1.md in Ledgerhold’s source. Keep a copy of that file with this page.',
    ...(isKmsOnly
      ? ['age cannot open files that only KMS has encrypted. For those, follow spec/formats/kms-envelope-v1.md.']
      : []),
    '',
  ];
}

function formatWorkflowRecovery({ aws, network, nodes }: PageSource['config']): string[] {
  if (aws?.recoveryWorkflow !== true) return [];
  const node = nodes.find(isRecoveredByWorkflow);
  if (node === undefined) return [];
  return [
    'FROM THE AWS CONSOLE',
    '',
    `Take the role with \`grantRestore\` in account ${aws.account}, and open the recovery workflow:`,
    '',
    `  ${buildStateMachineUrl(aws, getRecoveryMachineName(network))}`,
    '',
    `Start an execution with the input {"node": "${node.name}"}. It is a dry run, and its output has the input that recovers the node.`,
    '',
  ];
}

/** Only a recovery with `--stack` gives restored databases the names that the app has. */
function formatStackRecovery({ stack, config: { aws, nodes } }: PageSource): string[] {
  if (stack === undefined) return [];
  const region = aws?.region === undefined ? '' : `AWS_REGION=${aws.region} `;
  return [
    `IF THE STACK ${stack} EXISTS`,
    '',
    `Install Ledgerhold, take the role with \`grantRestore\` in account ${aws?.account}, and run:`,
    '',
    `  ${region}ledgerhold restore run --stack ${quoteShellArg(stack)}${nodes.length > 1 ? ' --node NAME' : ''} --identity kms`,
    '',
    'IF THE STACK IS LOST',
    '',
  ];
}

/** The config's addresses work only inside the cluster. */
function formatChartRecovery({ signing, nodes }: PageSource['config']): string[] {
  const [node] = nodes;
  const cluster = node?.deployment?.kubernetes ?? node?.deployment?.eks;
  const namespace = node?.protocol === 'splice' ? cluster?.namespace : undefined;
  if (signing.keyFile !== POD_KEY_FILE || namespace === undefined) return [];
  return [
    `In Kubernetes, first install Splice’s charts again. Add --namespace ${namespace} to the first command, and follow what it prints instead of the second.`,
  ];
}

/** Names the settings that no vault has, because they can hold secrets and nothing encrypts them. */
function formatKeptSettings(config: PageSource['config']): string[] {
  if (config.encryption !== 'none' && config.aws === undefined) return [];
  const kept = removeSecrets(JSON.stringify(config)).omitted.sort();
  if (kept.length === 0) return [];
  const title = 'Kept by you: these settings can hold secrets, so the vault does not have them. Keep a copy.';
  return [title, ...kept.map((path) => `  ${path}`), ''];
}

function formatKeptOfNodes({ nodes, encryption }: PageSource['config']): string[] {
  return nodes.flatMap((node) => {
    const kept = isSetNode(node)
      ? getSetLedger(node.protocol).listKept?.(node, encryption !== 'none')
      : node.restore?.keyFile === undefined && ['the key of your own node; `restore.keyFile` would back it up'];
    return kept
      ? [`Kept by you for ${node.name}, because no backup has it:`, ...kept.map((each) => `  ${each}`), '']
      : [];
  });
}

/** The recovery page's lines on each pgBackRest stanza: what the backups hold of it, and what the operator keeps. */
function formatPgBackRestNeeds({ nodes, encryption }: Pick<Config, 'nodes' | 'encryption'>): string[] {
  const paragraphs = nodes.filter(isSetNode).flatMap(({ name, components }) =>
    // `init --vault` passes the config as it was written, without defaults.
    Object.values({ ...components })
      .flatMap(({ postgres }) => postgres?.pgbackrest ?? [])
      .map(({ stanza, backup = false }) =>
        [
          `${name}: its ${backup ? 'data' : 'archived log'} is in the repository of pgBackRest’s stanza ${stanza}, not in the vault.`,
          backup && encryption !== 'none'
            ? '  The backups hold its place, settings and passphrase, and PostgreSQL’s config files.'
            : '  Kept by you: pgbackrest.conf with the passphrase, and PostgreSQL’s config files and start options.',
          '  Kept by you: the login to the repository’s store or host, and TLS keys and certificates.\n',
        ].join('\n'),
      ),
  );
  return [...new Set(paragraphs)];
}
