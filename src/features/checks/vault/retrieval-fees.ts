import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { type CheckFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { estimateRetrievalCost, type RetrievalCost } from '#core/cost/retrieval-cost.ts';
import { readOrElse } from '#core/errors.ts';
import { DEFAULT_READ_BACK_BYTES_PER_DAY } from '#core/evidence/due.ts';
import type { VaultRole } from '#core/evidence/record.ts';
import type { ChargedFiles } from '#core/storage/storage-classes.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getChainPrefix } from '#vault/layout/layout.ts';
import { resolveGivenOrOwnKeys } from '#vault/logs/trust.ts';
import { listClasses } from '#vault/read-back/classes.ts';
import { openReadRegister } from '#vault/read-back/coverage.ts';
import type { Context } from '../../shared/context.ts';
import { openVault } from '../../shared/vaults.ts';

export interface RetrievalFee extends RetrievalCost {
  readonly node: string;
  readonly vault: VaultRole;
}

/** What the read-back pays for these nodes' files. Has no entry for files that are free to read. */
export async function measureRetrievalFees(
  ctx: Context,
  first: Vault,
  nodes: readonly AnyNode[],
): Promise<RetrievalFee[]> {
  const { readBack, secondVault } = ctx.config;
  const bytesPerDay = readBack?.perDay ?? DEFAULT_READ_BACK_BYTES_PER_DAY;
  if (bytesPerDay === 0) return [];

  // The second account is closed to most identities of the first.
  const canListSecond = secondVault !== undefined && !isSecondVaultCopiedOnAws(ctx.config);
  const second = canListSecond
    ? await readOrElse(
        async () => openVault(secondVault, ctx),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- what the read-back last saw there stands in
        () => undefined,
      )
    : undefined;
  const vaults = { first, second };
  const roles: VaultRole[] = secondVault === undefined ? ['first'] : ['first', 'second'];

  const places = nodes.flatMap((node) => roles.map((role) => ({ node, role })));
  const fees = await mapConcurrent(places, async ({ node, role }): Promise<RetrievalFee[]> => {
    const charged = await readOrElse(
      async () => findChargedFiles(vaults, role, node),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a fee is advice about cost, and `plan` must work without the vault
      () => undefined,
    );
    if (charged === undefined) return [];

    const kind = isChainNode(node) ? 'chain' : 'sets';
    const cost = estimateRetrievalCost(charged, { kind, bytesPerDay, everySeconds: getIntervalSeconds(node) });
    return [{ node: node.name, vault: role, ...cost }];
  });
  return fees.flat();
}

/** From a listing, or else as the read-back last saw them. */
async function findChargedFiles(
  vaults: { readonly first: Vault; readonly second: Vault | undefined },
  role: VaultRole,
  node: AnyNode,
): Promise<ChargedFiles | undefined> {
  const { first, [role]: vault } = vaults;
  const prefix = isChainNode(node) ? getChainPrefix(node.name) : `sets/${node.name}/`;
  const listed =
    vault &&
    (await readOrElse(
      async () => listClasses(vault, prefix),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- what the read-back last saw stands in
      () => undefined,
    ));
  if (listed !== undefined) return listed.charged;

  const register = await openReadRegister(first, node.name, { trust: await resolveGivenOrOwnKeys(first, []) }).read();
  return register?.[role]?.charged;
}

export function describeRetrievalFee(fee: RetrievalFee): string {
  const files = `${formatBytes(fee.bytes)} in ${fee.classes.join(' and ')} in the ${fee.vault} vault`;
  const cost = `about $${fee.dollars.toFixed(2)} a month in retrieval fees`;
  return `${fee.node}: reading back ${files} every ${fee.everyDays} days costs ${cost}; the class saves $${fee.savedDollars.toFixed(2)} in storage`;
}

/** A smaller monthly loss gets only a note. */
const TOLERATED_DOLLARS = 1;

export function judgeRetrievalFee(fee: RetrievalFee): CheckFinding {
  const text = describeRetrievalFee(fee);
  if (fee.dollars - fee.savedDollars < TOLERATED_DOLLARS)
    return { ...toOkFinding(text), remedy: 'docs/cold-storage.md compares the storage classes.' };

  return toWarnFinding(
    'RETRIEVAL_FEES',
    text,
    'The standard class would cost less. Change the bucket’s default class or lifecycle rule: see docs/cold-storage.md.',
  );
}
