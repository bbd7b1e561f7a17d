import { parse } from 'yaml';
import type { Config } from '#config/schema.ts';
import { readOrElse } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import { isSameVault } from '#core/vault.ts';
import { listUncopiedComponents } from '#vault/copies/usable-copy.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readStoredConfigs } from '#vault/records/configs.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import type { VaultContext } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { findValidConfig, openVault } from '../../shared/vaults.ts';
import { listRecoveryGaps, type RecoveryGap } from './recovery-gaps.ts';

/** The account and Region of the deployed second vault, if `--vault` names it and the credentials are of that account. */
export async function findOwnSecondAccount(ctx: VaultContext): Promise<RdsLocation | undefined> {
  const loaded = ctx.access.vault === undefined ? undefined : findValidConfig(ctx);
  const { aws, secondVault } = loaded?.config ?? {};
  const { account, region, endpoint } = secondVault?.s3 ?? {};
  if (!loaded || !aws || !secondVault || !account || !region || endpoint !== undefined) return undefined;
  // There, the snapshots have no copies, and the restored databases would collide with those of scheduled tests.
  if (account === aws.account && region === aws.region) return undefined;
  if (!isSameVault(await openVault(secondVault, loaded), await ctx.openVault())) return undefined;
  const { tryFetchCallerAccount } = await import('#aws/account/retained.ts');
  return (await tryFetchCallerAccount(region)) === account ? { account, region } : undefined;
}

/** The number of `set`. Unless `isNamed`, falls back to the newest backup whose data is all in `place`, as a plan does. */
export async function findCopiedBackup(ctx: VaultContext, set: StoredManifest, isNamed: boolean, place: RdsLocation) {
  const vault = await ctx.openVault();
  let why: string | undefined;
  for await (const { value } of isNamed ? [set] : readManifestsNewestFirst(vault, set.value.node)) {
    const uncopied = await listUncopiedComponents(vault, value, place);
    if (uncopied.length === 0) {
      if (why !== undefined) ctx.report({ type: 'warning', message: `${why}, so an earlier backup is tested` });
      return value.seq;
    }
    why ??= `${formatSetId(value.node, value.seq)} has no snapshot copy of ${uncopied.join(', ')} in ${place.region}`;
  }
  throw new UsageError(why ?? 'there is no backup', 'Wait for the next copy: docs/runbooks/second-vault-behind.md.');
}

/** The stored config that a recovery here starts from. */
export async function readRecoveryConfig(ctx: VaultContext, node: string): Promise<Config | undefined> {
  const vault = await ctx.openVault();
  const { current } = await readStoredConfigs(vault, await resolveTrustedKeys(vault, await ctx.readTrustedKeys()));
  const stored = current.find(({ nodes }) => nodes.some((each) => each === node));
  if (stored === undefined) return undefined;

  // The text lacks the schema's defaults, so a node without databases has no `components`.
  const document: { readonly nodes: readonly object[] } = parse(stored.text);
  const nodes = document.nodes.map((each): object => ({ components: {}, ...each }));
  return { ...document, nodes } as Config;
}

const NO_CONFIG: RecoveryGap = {
  text: 'the second vault has no verified config of this node, so it cannot be taken over',
  remedy: 'Deploy the first account with this version, and wait for the next copy.',
};

/** Warns of what a real recovery would lack. */
export async function reportRecoveryGaps(ctx: VaultContext, node: string): Promise<RecoveryGap[]> {
  const listGaps = async () => {
    const config = await readRecoveryConfig(ctx, node);
    return config === undefined ? [NO_CONFIG] : listRecoveryGaps(config, await ctx.openVault(), node);
  };
  const gaps = await readOrElse(listGaps, ({ message, remedy }) => [
    { text: `what a recovery here would lack was not checked: ${message}`, remedy },
  ]);
  for (const { text, remedy } of gaps) ctx.report({ type: 'warning', message: `${text}. ${remedy}` });
  return gaps;
}
