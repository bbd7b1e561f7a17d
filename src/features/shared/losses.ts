import { isSecondVaultCopiedOnAws } from '../../config/from-aws.ts';
import type { VaultLocation } from '../../config/schema.ts';
import type { CheckFinding } from '../../core/checks/results.ts';
import { ignoreError, LedgerholdError } from '../../core/errors.ts';
import { quoteShellPath } from '../../core/shell-quote.ts';
import { withTimeLimit } from '../../io/async/time-limit.ts';
import { describeHiddenBackups, type LossPlaces, toLossFindings } from '../../vault/checks/loss.ts';
import type { NodeLog } from '../../vault/hidden-backups.ts';
import { findLosses, type Losses, type LossSearch } from '../../vault/losses.ts';
import { resolveTrustedKeys } from '../../vault/trust.ts';
import type { VaultContext } from './context.ts';
import { readKnownBackups } from './known-backups.ts';
import { formatVaultAddress, formatVaultLocation, isReadOnly, openVault } from './vaults.ts';

/** For searches that must not hold up their caller, which reports a vault that does not answer by itself. */
const SEARCH_TIMEOUT_SECONDS = 20;

/** Finds what has left the context's vaults. A vault that `--vault` names is compared only with its own versions. */
export async function findVaultLosses(
  ctx: VaultContext,
  nodes: readonly NodeLog[] | undefined,
  readTrust: LossSearch['readTrust'],
): Promise<{ readonly losses: Losses; readonly places: LossPlaces }> {
  const vault = await ctx.openVault();
  const loaded = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  const first = { vault, address: formatVaultAddress(ctx, vault) };
  const publicKey = formatPublicKey(ctx);
  if (loaded === undefined) return { losses: await findLosses({ vault, readTrust }), places: { first, publicKey } };
  const { config } = loaded;
  const open = async (location: VaultLocation) => ({
    vault: await openVault(location, loaded),
    address: formatVaultLocation(location, loaded.path),
  });
  const second =
    config.secondVault?.s3 && !isSecondVaultCopiedOnAws(config) ? await open(config.secondVault) : undefined;
  const searchSecond: LossSearch['searchSecond'] = async (search) =>
    second &&
    withTimeLimit(SEARCH_TIMEOUT_SECONDS, ctx.signal, () => search(second.vault)).catch(ignoreError(LedgerholdError));
  // With `asOf`, the newer backups are left out on purpose.
  const known = isReadOnly(config.vault) ? [] : await readKnownBackups(loaded, vault, nodes ?? []);
  const losses = await findLosses({ vault, readTrust, nodes, known, searchSecond });
  return { losses, places: { first, second, publicKey } };
}

/** `verify --vault` takes the keys of a config file by itself. */
function formatPublicKey({ access, stack }: VaultContext): string | undefined {
  if (access.publicKey !== undefined) return access.publicKey.map(quoteShellPath).join(' ');
  return stack === undefined ? undefined : 'FILE';
}

export async function checkLosses(...args: Parameters<typeof findVaultLosses>): Promise<CheckFinding[]> {
  const { losses, places } = await findVaultLosses(...args);
  return toLossFindings(losses, places);
}

/** For a command that has missed a backup: says how to read it, if the bucket has hidden versions. */
export async function explainMissingBackups(ctx: VaultContext): Promise<string | undefined> {
  const vault = await ctx.openVault();
  const readTrust = async () => resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  const search = () => findLosses({ vault, readTrust, includesFiles: true });
  const { hidden } = await withTimeLimit(SEARCH_TIMEOUT_SECONDS, ctx.signal, search);
  if (hidden === undefined) return undefined;
  const place = { vault, address: formatVaultAddress(ctx, vault) };
  const { text, verify } = await describeHiddenBackups(place, hidden, formatPublicKey(ctx));
  return `${text}. ${verify} reads them. To restore them, follow docs/attack.md.`;
}
