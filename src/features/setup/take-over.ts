import { parse } from 'yaml';
import { toRecoveryMark } from '#config/aws/recovery-mark.ts';
import { moveToSecondAccount } from '#config/aws/second-account.ts';
import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { tryOrUndefined } from '#core/errors.ts';
import { FILE } from '#core/kinds/file.ts';
import { listData } from '#core/kinds/kinds.ts';
import { WHOLE_NODE } from '#core/restore/backup-guard.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import type { Vault } from '#core/vault.ts';
import { rewriteFile } from '#io/system/replace-file.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { isFingerprint, toFingerprint } from '#vault/logs/trust.ts';
import { addAdoptionMark, readAdoptionMarks } from '#vault/sets/adoptions.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { BaseContext, Context } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { readPublicKeys } from '../shared/signing-keys.ts';
import { UsageError } from '../shared/usage-error.ts';
import { parseVaultLocation } from '../shared/vaults.ts';
import {
  assertPrefixIsNetworkName,
  assertVaultBelongsToNetwork,
  NothingRetained,
  writeRetainedResourcesIntoConfig,
} from './adopt-retained.ts';
import { NotWritable, setYamlKey } from './deployed-config.ts';
import type { TakeOverJson } from './json.ts';
import { chooseStoredConfig, findVault, type RecoverRequest } from './recover-config.ts';

export type TakeOver = Json<typeof TakeOverJson>;

const loadAws = () => import('#aws/account/retained.ts');

/**
 * After the loss of the first Region or account: deletes the second vault's stack, and adopts its bucket in the config.
 * A bucket that is read with `asOf` is not adopted, because a thief may have written to it. May be repeated.
 */
export async function takeOverSecondVault(ctx: Context): Promise<TakeOver> {
  const { network, aws, vault, secondVault, nodes } = ctx.config;
  const { s3 } = vault;
  if (aws === undefined || s3 === undefined || secondVault?.s3?.bucket === s3.bucket || s3.account !== aws.account) {
    throw new NothingRetained(
      `${ctx.configFile} is not a config for the account of the second vault`,
      'Write one with `ledgerhold init --vault` and the second vault’s address: docs/region-lost.md.',
    );
  }
  const isAdopted = s3.asOf === undefined;
  if (isAdopted) assertPrefixIsNetworkName(s3, network);
  await assertVaultBelongsToNetwork(await ctx.openVault(), network);
  await assertCallerAccount(aws);
  const deletedStack = await deleteStack(ctx, aws.region, s3.bucket);
  if (!isAdopted) {
    await renewRecoveryMark(ctx);
    return { deletedStack, isAdopted, paused: [] };
  }
  const lost = (await isDeployed(network, aws.region)) ? [] : nodes.filter(isSetNode);
  const paused = await pauseBackups(ctx, await ctx.openVault(), lost, { sparesRestored: true });
  await writeRetainedResourcesIntoConfig(ctx, { isTakingOver: true });
  await renewRecoveryMark(ctx);
  return { deletedStack, isAdopted, paused };
}

/** `init --vault` may have run long ago, as a rehearsal. If the mark cannot be written, each refusal prints it. */
async function renewRecoveryMark(ctx: Context): Promise<void> {
  const file = ctx.resolvePath(ctx.configFile);
  const text = await readTextFile(file);
  const mark = toRecoveryMark(ctx.clock.now());

  const marked = tryOrUndefined(() => setYamlKey(text, 'recoveryStarted', mark), NotWritable) ?? text;
  if (marked !== text) await rewriteFile(file, marked);
}

/** The same for a team's own CDK app. It writes no file, and resolves to the prop. May be repeated until the deployment. */
export async function takeOverForConstruct(
  ctx: BaseContext,
  { vault: address, publicKey, node }: Pick<RecoverRequest, 'vault' | 'publicKey' | 'node'>,
): Promise<TakeOver> {
  if (publicKey === undefined)
    throw new UsageError(
      'a vault is taken over only if your own public key verifies it',
      'Add --public-key, from your recovery page.',
    );
  const publicKeys = await readPublicKeys(publicKey, ctx.resolvePath);
  const {
    location: { s3 },
    vault,
    network,
  } = await findVault(parseVaultLocation(address, ctx.resolvePath('.')));
  if (s3?.asOf !== undefined)
    throw new UsageError(
      'a vault that a thief may have written to is not adopted',
      'Leave out --take-over, and follow the printed steps.',
    );
  const config: Config | null = parse((await chooseStoredConfig(ctx, vault, publicKeys, { node }))?.stored.text ?? '');
  const aws = config && moveToSecondAccount(config)?.aws;
  if (!config || !aws || s3 === undefined || config.secondVault?.s3?.bucket !== s3.bucket)
    throw new NothingRetained(
      `no config in ${vault.url} names it as a second vault in another account or Region`,
      'Give the address of the second vault, from your recovery page.',
    );
  assertPrefixIsNetworkName(s3, network);
  await assertCallerAccount(aws);
  const { account, region, regionInNames } = aws;
  if (await isDeployed(network, region))
    throw new NothingRetained(
      `${network} is deployed in ${account}, ${region} already`,
      'If that stack has `adoptedVault`, go on with `ledgerhold restore run --stack NAME`. Otherwise take the construct out of it first.',
    );
  const { createKmsSecretsSfnClients, discoverRetainedResources } = await loadAws();
  const clients = createKmsSecretsSfnClients(region);
  const { bucket, accessLogs, keys } = await discoverRetainedResources(
    clients,
    { ...s3, account, region },
    { network },
  );
  await (await import('#aws/account/second-stack.ts')).blockNewVault(clients.kms, network, keys.vault);
  const deletedStack = await deleteStack(ctx, region, bucket);
  const paused = await pauseBackups(ctx, vault, config.nodes.filter(isSetNode));
  const earlierKeys = [
    ...new Set([...publicKeys.map(toFingerprint), ...(config.signing.earlier ?? []).filter(isFingerprint)]),
  ];
  const recoveryStarted = toRecoveryMark(ctx.clock.now());
  const adoptedVault = { bucket, key: keys.vault, accessLogs, earlierKeys, regionInNames, recoveryStarted };
  return { deletedStack, isAdopted: true, paused, adoptedVault };
}

async function assertCallerAccount({ account, region }: RdsLocation): Promise<void> {
  if ((await (await loadAws()).tryFetchCallerAccount(region)) !== account)
    throw new NothingRetained(`these credentials are not of the account ${account}`, 'Check AWS_PROFILE.');
}

async function isDeployed(network: string, region: string): Promise<boolean> {
  const { isVaultStackDeployed, createKmsSecretsSfnClients } = await loadAws();
  return isVaultStackDeployed(createKmsSecretsSfnClients(region), network);
}

async function deleteStack(ctx: BaseContext, region: string, bucket: string): Promise<string | null> {
  ctx.report({ type: 'progress', message: `deleting the stack of ${bucket}; the bucket, its key and all copies stay` });
  const { deleteSecondVaultStack } = await import('#aws/account/second-stack.ts');
  return (await deleteSecondVaultStack(region, bucket, ctx.signal)) ?? null;
}

/**
 * Leaves out a node without a backup, because no restore could end its pause. A config may name databases that were
 * restored first, whereas an app creates new ones.
 */
export async function pauseBackups(
  { actor }: BaseContext,
  vault: Vault,
  nodes: readonly Pick<SetNode, 'name'>[],
  { sparesRestored = false } = {},
): Promise<string[]> {
  const paused = new Set<string>();
  for (const { name } of nodes) {
    const newest = await findNewestManifest(vault, name);
    if (newest === undefined) continue;
    const databases = listData(newest).flatMap(({ component, kind }) => (kind === FILE ? [] : component));
    const marks = await readAdoptionMarks(vault, name);
    const asOf = ((await readRestoreLog(vault, name)).at(-1)?.n ?? 0) + 1;
    for (const part of databases.length > 0 ? databases : [WHOLE_NODE]) {
      const mark = marks.get(part);
      // If the first account has made backups since, that restore was a rehearsal.
      if (sparesRestored && mark?.state === 'restored' && mark.asOf >= newest.seq) continue;
      await addAdoptionMark(vault, name, { part, state: 'lost', asOf }, actor);
      paused.add(name);
    }
  }
  return [...paused];
}
