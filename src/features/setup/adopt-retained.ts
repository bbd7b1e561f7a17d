import type {
  KmsSecretsSfnClients,
  RetainedResources,
  RetainedSecondVault,
  RetainedSecrets,
} from '#aws/account/retained.ts';
import { getRegionIfUsedInNames } from '#config/aws/named-region.ts';
import type { Config } from '#config/schema.ts';
import { getSecondVaultKeyAlias } from '#core/aws/deployed-names.ts';
import { defineError } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { rewriteFile } from '#io/system/replace-file.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import type { Context } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { assertNotReadOnly } from '../shared/vaults.ts';
import { setAwsRetainedInYaml } from './deployed-config.ts';
import type { AdoptedResourcesJson, RetainedJson } from './json.ts';

/** The config does not say which vault and keys the earlier deployment had. */
export const NothingRetained = defineError('NothingRetained', 'usage');

export interface AdoptedResources extends Json<typeof AdoptedResourcesJson> {
  /** False if the config had this value already. */
  readonly isChanged: boolean;
  /** What was found in the first account. Undefined if the credentials belong to the second vault's account. */
  readonly first: FirstAccountResources | undefined;
  readonly second: RetainedSecondVault | undefined;
  /** Whether the deployment will create signing and encryption keys, because the old ones are in another Region. */
  readonly needsNewKeys: boolean;
}

type FirstAccountResources = RetainedSecrets & Partial<Pick<RetainedResources, 'bucket'>>;

/** Writes the secrets and vaults that outlived their stacks into the config, so that `cdk deploy` reuses them. */
export async function writeRetainedResourcesIntoConfig(
  ctx: Context,
  { isTakingOver = false } = {},
): Promise<AdoptedResources> {
  const { config, configText } = ctx;
  assertNotReadOnly(config.vault);
  const { aws } = config;
  if (aws === undefined) {
    throw new NothingRetained(`${ctx.configFile} has no \`aws\``, 'Write it as it was for the earlier deployment.');
  }
  const { mayBeFirstAccount, second } = await discoverSecondVault(config);
  const first = mayBeFirstAccount ? await discoverRetainedInFirstAccount(ctx, aws.region, isTakingOver) : undefined;
  const { retained: before } = aws;
  // A retained vault comes with all of its keys, so earlier entries are dropped.
  const keys = first?.bucket === undefined ? { ...before?.keys, ...first?.keys } : first.keys;
  const retained = { ...before, ...first, keys, ...(second && { second }) };
  const changed = setAwsRetainedInYaml(configText, retained);
  const file = ctx.resolvePath(ctx.configFile);
  if (changed !== configText) await rewriteFile(file, changed);
  const needsNewKeys = first?.bucket !== undefined && !('signing' in first.keys);
  return { file, retained, isChanged: changed !== configText, first, second, needsNewKeys };
}

/** Finds the value of the construct's prop `retained`. Rejects with `NothingRetained` or `RetainedUnusable`. */
export async function findRetainedProp(network: string, region?: string): Promise<Json<typeof RetainedJson>> {
  const retained = await (await import('#aws/account/retained-by-name.ts')).findRetainedByName(network, region);
  if ([...Object.values(retained.keys), ...retained.secrets, retained.second].some(Boolean)) return retained;
  const remedy = 'Check the name, AWS_PROFILE and AWS_REGION. A stack that still exists keeps its vault and keys.';
  throw new NothingRetained(`no destroyed stack of ${network} has left anything here`, remedy);
}

/** Finds retained resources in the first account. While the first stack exists, it owns the vault and the keys. */
async function discoverRetainedInFirstAccount(
  ctx: Context,
  region: string,
  isTakingOver: boolean,
): Promise<FirstAccountResources> {
  const { network } = ctx.config;
  const { findRetainedSecrets, isVaultStackDeployed, createKmsSecretsSfnClients } = await import(
    '#aws/account/retained.ts'
  );
  const clients = createKmsSecretsSfnClients(region);
  const hasStack = await isVaultStackDeployed(clients, network);
  return hasStack ? findRetainedSecrets(clients, network) : discoverFirstVault(ctx, clients, isTakingOver);
}

/** Finds the vault, keys and secrets of a network whose stacks were deleted. */
async function discoverFirstVault(
  ctx: Context,
  clients: KmsSecretsSfnClients,
  isTakingOver: boolean,
): Promise<RetainedResources> {
  const { network, aws, vault, secondVault, signing, encryption } = ctx.config;
  if (vault.s3 === undefined || signing.kms === undefined || encryption === 'none') {
    throw new NothingRetained(
      `${ctx.configFile} does not name the vault and the keys of an earlier deployment`,
      'Write `vault`, `signing` and `encryption` as the outputs of that stack had them. docs/aws/keep.md says how to find the keys.',
    );
  }
  if (secondVault?.s3?.bucket === vault.s3.bucket) {
    throw new NothingRetained(
      `\`vault\` and \`secondVault\` are the same bucket, ${vault.s3.bucket}`,
      'Remove `secondVault`, or name another bucket there.',
    );
  }
  assertPrefixIsNetworkName(vault.s3, network);
  await assertVaultBelongsToNetwork(await ctx.openVault(), network);
  const { tryResolveKeyAliasToArn } = await import('#aws/kms/key-states.ts');
  const { discoverRetainedResources } = await import('#aws/account/retained.ts');
  const address = { region: aws?.region, account: aws?.account, ...vault.s3 };
  // A config with recipients names no key for backups, so the stack creates one. Earlier files name their own.
  const backups = encryption.kms;
  // `init --vault` has named the keys that the deployment will create by their aliases.
  const isLost = (key: string) => isKeyElsewhere(key, aws) || (isTakingOver && key.includes(':alias/'));
  const areKeysLost = [signing.kms, backups ?? signing.kms].every(isLost);
  const resources = await discoverRetainedResources(clients, address, {
    network,
    ...(!areKeysLost && { signing: signing.kms, backups }),
  });
  if (resources.keys.vault !== (await tryResolveKeyAliasToArn(clients.kms, getSecondVaultKeyAlias(network))))
    return resources;
  throw new NothingRetained(
    `the bucket ${resources.bucket} still belongs to the second vault’s stack, and two stacks cannot have it`,
    '`ledgerhold init --take-over` deletes that stack: bucket, key and copies stay. See docs/region-lost.md.',
  );
}

/** A stack can only use a vault whose prefix is the network's name. */
export function assertPrefixIsNetworkName(
  { bucket, prefix = '' }: NonNullable<Config['vault']['s3']>,
  network: string,
): void {
  const folder = prefix.replace(/\/$/, '');
  if (folder === network) return;
  const from = `s3://${bucket}/${folder === '' ? '' : `${folder}/`}`;
  throw new NothingRetained(
    `the vault is in ${from}, and a stack can only use s3://${bucket}/${network}/`,
    `Copy it: \`aws s3 sync ${from} s3://${bucket}/${network}/ --exclude '${network}/*'\`. Then write \`prefix: ${network}\` into \`vault\`.`,
  );
}

/** Stacks cannot use a key of another Region or account. After the loss of the first one, they create new keys. */
function isKeyElsewhere(key: string, aws: Config['aws']): boolean {
  const [, , , region, account] = key.split(':');
  return region !== undefined && (region !== aws?.region || account !== aws.account);
}

/** Finds the second vault, if the credentials belong to its account. They may belong to the first account, too. */
async function discoverSecondVault(
  config: Config,
): Promise<{ mayBeFirstAccount: boolean; second?: RetainedSecondVault }> {
  const { network, aws, secondVault } = config;
  const { s3 } = secondVault ?? {};
  const { account, region } = s3 ?? {};
  if (s3 === undefined || account === undefined || region === undefined || s3.endpoint !== undefined)
    return { mayBeFirstAccount: true };
  const { discoverRetainedSecondVault, tryFetchCallerAccount } = await import('#aws/account/retained.ts');
  const mayBeFirstAccount = account === aws?.account;
  if (!mayBeFirstAccount && (await tryFetchCallerAccount(region)) !== account) return { mayBeFirstAccount: true };
  const second = await discoverRetainedSecondVault(
    region,
    s3,
    getSecondVaultKeyAlias(network, getRegionIfUsedInNames(config)),
  );
  return { mayBeFirstAccount, ...(second && { second }) };
}

export async function assertVaultBelongsToNetwork(vault: Vault, network: string): Promise<void> {
  const format = await readVaultFormat(vault);
  if (format?.network === network) return;
  throw new NothingRetained(
    `${vault.url} ${format === undefined ? 'is empty' : `belongs to network ${format.network}, not ${network}`}`,
    'Correct `vault` in the config.',
  );
}
