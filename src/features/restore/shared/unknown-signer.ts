import { isChainNode } from '#config/order.ts';
import { defineError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { UnknownFormat } from '#vault/logs/documents.ts';
import { listManifestSeqs, listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { resolveTrustedKeys, type Trust } from '#vault/logs/trust.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { readSetRecoveryPoint } from '#vault/sets/recovery-point.ts';
import { findLastSealedUntil } from '#vault/sets/sealed-until.ts';
import type { VaultContext } from '../../shared/context.ts';
import { parseRequestTime } from '../../shared/requests/request-time.ts';
import { findValidConfig } from '../../shared/vaults.ts';
import { type RestorePlanRequest } from '../contracts/request.ts';

export const NewerSignerUnknown = defineError(
  'NewerSignerUnknown',
  'refused',
  ({ node, seq, sealedAt, signer }: Manifest, olderPoint: string, option: string) => [
    `the newest backup, ${formatSetId(node, seq)} of ${sealedAt}, is signed by an unknown key, ${signer}`,
    'Every recovery on a new machine makes a key, so look for a newer recovery page. If it has this key, or you know that recovery, add the ' +
      'fingerprint to `signing.earlier` in the config. To get the newer config too, run `ledgerhold init --vault` in an ' +
      `empty folder, with both keys after --public-key. To restore the backup of ${olderPoint} instead, and lose ` +
      `what came after it, add ${option}`,
  ],
);

interface Choice extends Pick<RestorePlanRequest, 'node' | 'lost' | 'set' | 'to' | 'at'> {
  /** The operator has chosen to pass over newer backups under an unknown key. */
  readonly older?: boolean;
}

/**
 * Rejects with `NewerSignerUnknown` or `UnknownFormat` if a plan would fall back to an older backup that nobody has chosen. A chain needs
 * no such guard: its history does not verify without all its keys.
 */
export async function assertNewestSignerKnown(ctx: VaultContext, choice: Choice): Promise<void> {
  const { node, lost, set = 'latest', to = choice.at ?? 'latest' } = choice;
  if (choice.older === true || set !== 'latest') return;
  const vault = await ctx.openVault();
  const config = findValidConfig(ctx)?.config;
  const limit = to === 'latest' ? undefined : parseRequestTime(to, config?.timeZone ?? 'UTC');
  // The loss of one node may take others back too.
  const listAll = async () => config?.nodes.map(({ name }) => name) ?? listVaultSubfolderNames(vault);
  const isChain = (name: string) => config?.nodes.some((each) => each.name === name && isChainNode(each)) === true;
  const names = (node === undefined ? await listAll() : [node]).filter((name) => !isChain(name));
  if (names.length === 0) return;
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  const formatOption = (older: Manifest) =>
    (lost ?? choice.at ?? choice.to) === undefined ? `--set ${formatSetId(older.node, older.seq)}` : '--older';
  for (const name of trust.size === 0 ? [] : names) {
    const [newest, older] = (await findFallback(vault, trust, name, limit, formatOption)) ?? [];
    if (newest === undefined || older === undefined) continue;
    throw new NewerSignerUnknown(newest, await readSetRecoveryPoint(vault, older), formatOption(older));
  }
}

/** The newest backup up to `limit`, if its signer is unknown, and the newest one whose signer is known. */
async function findFallback(
  vault: Vault,
  trust: Trust,
  node: string,
  limit: Date | undefined,
  formatOption: (older: Manifest) => string,
) {
  let unknown: Manifest | undefined;
  const unread: Finding[] = [];
  const context = { vault, node, trust, network: undefined };
  const last = limit && (await findLastSealedUntil(context, await listManifestSeqs(vault, node), limit));
  // A plan reads the next two as well, in case a clock was wrong.
  const upTo = last === undefined ? undefined : last + 2;

  for await (const { value } of readManifestsNewestFirst(vault, node, unread, upTo)) {
    const newer = unread.splice(0).find(({ code }) => code === 'FORMAT_UNKNOWN');
    if (limit !== undefined && Date.parse(value.sealedAt) > limit.getTime()) continue;
    if (newer !== undefined) {
      const point = await readSetRecoveryPoint(vault, value);
      const remedy = `Use a newer version of ledgerhold. To restore the backup of ${point} instead, and lose what came after it, add ${formatOption(value)}`;
      throw new UnknownFormat(newer.text, remedy);
    }
    if (trust.has(value.signer)) return unknown && ([unknown, value] as const);
    unknown ??= value;
  }
  return undefined;
}
