import { writeFile } from 'node:fs/promises';
import type { NodeClients, RetainedResources, RetainedSecondVault, RetainedSecrets } from '../../aws/retained.ts';
import type { CliContext, CommandResult } from '../../cli/command.ts';
import { getRegionForNames } from '../../config/named-region.ts';
import type { Config } from '../../config/schema.ts';
import { getSecondStackName, getSecondVaultKeyAlias } from '../../core/deployed-names.ts';
import { defineError } from '../../core/errors.ts';
import type { Vault } from '../../core/vault.ts';
import { readVaultFormat } from '../../vault/format.ts';
import { loadConfig } from '../shared/config.ts';
import { resolveUserPath } from '../shared/paths.ts';
import { openVault } from '../shared/vaults.ts';
import { withRetained } from './deployed-config.ts';

/** The config does not say which vault and keys the earlier deployment had. */
const NothingRetained = defineError('NothingRetained', 'usage');

/** Lets the next `cdk deploy` go on with what has outlived its stack: secrets of nodes, and whole vaults. */
export async function takeUp(shell: CliContext): Promise<CommandResult> {
  const { config, configText: text } = await loadConfig(shell);
  const { aws } = config;
  if (aws === undefined) {
    throw new NothingRetained(`${shell.flags.config} has no \`aws\``, 'Write it as it was for the earlier deployment.');
  }
  const { ours, second } = await secondOf(config);
  const first = ours ? await firstOf(shell, config, aws.region) : undefined;
  const { retained: before } = aws;
  // A whole vault names all of its keys.
  const keys = first?.bucket === undefined ? { ...before?.keys, ...first?.keys } : first.keys;
  const retained = { ...before, ...first, keys, ...(second && { second }) };
  const changed = withRetained(text, retained);
  const file = resolveUserPath(shell.cwd, shell.flags.config);
  if (changed !== text) await writeFile(file, changed);
  const found = [
    ...(first?.bucket === undefined ? [] : [`the vault ${first.bucket} and its keys`]),
    ...(first === undefined ? [] : [`${first.secrets.length} secrets of nodes`]),
    ...(second === undefined ? [] : ['the second vault and its key']),
  ];
  return {
    exit: 0,
    code: 'WRITTEN',
    data: { file, retained },
    text: [
      `Found: ${found.join(', ') || 'nothing'}. ${changed === text ? 'Already there' : 'Written'} in ${shell.flags.config}.`,
      ...(first?.bucket !== undefined && !('signing' in first.keys) ? NEW_KEYS : []),
      'Leave these lines in the config, and deploy.',
    ],
  };
}

const NEW_KEYS = [
  'The keys for signing and encryption were in another Region: the deployment creates new ones.',
  'Name the public key of the old one in `signing.earlier`, so that older sets stay proven.',
];

/** What the first account has left. While the first stack exists, it keeps the vault and the keys. */
async function firstOf(
  shell: CliContext,
  config: Config,
  region: string,
): Promise<RetainedSecrets & Partial<Pick<RetainedResources, 'bucket'>>> {
  const { findRetainedSecrets, isDeployed, openNodeClients } = await import('../../aws/retained.ts');
  const clients = openNodeClients(region);
  const isKept = await isDeployed(clients, config.network);
  return isKept ? findRetainedSecrets(clients, config.network) : vaultOf(shell, config, clients);
}

/** What a network without stacks has left. */
async function vaultOf({ cwd, flags }: CliContext, config: Config, clients: NodeClients): Promise<RetainedResources> {
  const { network, aws, vault, secondVault, signing, encryption } = config;
  const backups = encryption === 'none' ? undefined : encryption.kms;
  if (vault.s3 === undefined || signing.kms === undefined || backups === undefined) {
    throw new NothingRetained(
      `${flags.config} does not name the vault and the keys of an earlier deployment`,
      'Write `vault`, `signing` and `encryption` as the outputs of that stack had them. docs/keys.md says how to find the keys.',
    );
  }
  if (secondVault?.s3?.bucket === vault.s3.bucket) {
    throw new NothingRetained(
      `\`vault\` and \`secondVault\` are the same bucket, ${vault.s3.bucket}`,
      'Remove `secondVault`, or name another bucket there.',
    );
  }
  refuseOtherFolder(vault.s3, network);
  await expectOurs(await openVault(vault, resolveUserPath.bind(undefined, cwd)), network);
  const { resolveKeyArn } = await import('../../aws/key-states.ts');
  const { discoverRetainedResources } = await import('../../aws/retained.ts');
  const place = { region: aws?.region, account: aws?.account, ...vault.s3 };
  const lost = [signing.kms, backups].every((key) => isElsewhere(key, aws?.region));
  const left = await discoverRetainedResources(clients, place, {
    network,
    ...(!lost && { signing: signing.kms, backups }),
  });
  if (left.keys.vault !== (await resolveKeyArn(clients.kms, getSecondVaultKeyAlias(network)))) return left;
  throw new NothingRetained(
    `the bucket ${left.bucket} still belongs to the stack ${getSecondStackName(network)}, and two stacks cannot have it`,
    'Delete that stack first: bucket, key and copies stay. docs/region-lost.md has the commands.',
  );
}

/** Stacks have their vault in the folder that is called like the network. */
function refuseOtherFolder({ bucket, prefix = '' }: NonNullable<Config['vault']['s3']>, network: string): void {
  const folder = prefix.replace(/\/$/, '');
  if (folder === network) return;
  const from = `s3://${bucket}/${folder === '' ? '' : `${folder}/`}`;
  throw new NothingRetained(
    `the vault is in ${from}, and a stack can only use s3://${bucket}/${network}/`,
    `Copy it: \`aws s3 sync ${from} s3://${bucket}/${network}/ --exclude '${network}/*'\`. Then write \`prefix: ${network}\` into \`vault\`.`,
  );
}

/** Stacks cannot use a key of another Region. After the loss of the first one, they create new keys. */
function isElsewhere(key: string, region: string | undefined): boolean {
  const [, , , its] = key.split(':');
  return its !== undefined && its !== region;
}

/** The second vault, if our credentials are its owner's. `ours`: whether they may also be the first account's. */
async function secondOf(config: Config): Promise<{ ours: boolean; second?: RetainedSecondVault }> {
  const { network, aws, secondVault } = config;
  const { s3 } = secondVault ?? {};
  const { account, region } = s3 ?? {};
  if (s3 === undefined || account === undefined || region === undefined || s3.endpoint !== undefined)
    return { ours: true };
  const { discoverRetainedSecondVault, fetchCallerAccount } = await import('../../aws/retained.ts');
  const ours = account === aws?.account;
  if (!ours && (await fetchCallerAccount(region)) !== account) return { ours: true };
  const second = await discoverRetainedSecondVault(
    region,
    s3,
    getSecondVaultKeyAlias(network, getRegionForNames(config)),
  );
  return { ours, ...(second && { second }) };
}

async function expectOurs(vault: Vault, network: string): Promise<void> {
  const format = await readVaultFormat(vault);
  if (format?.network === network) return;
  throw new NothingRetained(
    `${vault.url} ${format === undefined ? 'is empty' : `belongs to network ${format.network}, not ${network}`}`,
    'Correct `vault` in the config.',
  );
}
