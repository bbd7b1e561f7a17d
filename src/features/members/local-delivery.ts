import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { LedgerholdError } from '#core/errors.ts';
import type { Deliverable } from '#core/members/delivery.ts';
import { isAwaited, type Member } from '#core/members/members.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatCount } from '#core/text/format-count.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { waitAtMost } from '#io/async/time-limit.ts';
import { findSpoolSpace, type SharedDownloads, shareDownloads } from '#local/members/shared-downloads.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { recheckMemberIfDiskReturned, runDestinationCheck } from '#vault/members/check.ts';
import { compareLog, getNodeLogs, isBehindOrForked, VaultOutdated } from '#vault/members/compare-logs.ts';
import {
  type DeliverOptions,
  type DeliverPorts,
  type DeliveryResult,
  deliverToMembers,
} from '#vault/members/deliver.ts';
import { isDamageError } from '#vault/members/deliverables.ts';
import { readMembers, type UnreadableMember } from '#vault/members/members.ts';
import { limitDeliveredFiles } from '#vault/members/rate-limit.ts';
import { limitReadAhead } from '#vault/transfer/rate-limit.ts';
import type { BaseContext } from '../shared/context.ts';
import { openVaultSigner } from '../shared/signing-keys.ts';
import { findBackgroundRateLimit } from '../shared/transfer/background-rate.ts';
import { openVault } from '../shared/vaults.ts';
import { openAwsDeliveryIfDeployed } from './deployed-delivery.ts';
import { isMemberDisabled } from './disabled.ts';
import type { OpenRegistry } from './registry.ts';

export interface LocalDelivery {
  readonly results: readonly DeliveryResult[];
  /** How many of the stored objects are chain files. */
  readonly chainFiles: number;
  readonly unreadable: readonly UnreadableMember[];
  /** Damage to a chain or to receipts. Everything else was delivered. */
  readonly damages: readonly LedgerholdError[];
}

export interface LocalDeliveryOptions
  extends Pick<DeliverPorts, 'onArrived' | 'looksFor'>,
    Pick<DeliverOptions, 'now'> {
  /** Filters the members that this machine delivers to; called once for each. Default: all of them. */
  readonly takes?: (member: Member) => boolean;
}

/** Delivers missing files from this machine. Damage is returned; any other error rejects once all deliveries end. */
export async function deliverLocally(
  { report, signal }: Pick<BaseContext, 'report' | 'signal'>,
  registry: OpenRegistry,
  { takes = () => true, now = false, looksFor = 'oldest', ...callbacks }: LocalDeliveryOptions = {},
): Promise<LocalDelivery> {
  const signer = await openVaultSigner(registry.ctx, registry.vault);
  const { members, unreadable } = await readMembers(registry.vault);
  const selected = (await listMembersServedByThisMachine(registry, members)).filter(takes);
  const behind = selected.length === 0 ? undefined : await findRunsOnlyInSecondVault(registry);
  if (behind !== undefined) return { results: [], chainFiles: 0, unreadable, damages: [behind] };

  const hasCommonDownloads = selected.length > 1 && !registry.vault.url.startsWith('file:');
  const limit = findBackgroundRateLimit(registry.ctx);
  const source = limit === undefined ? registry.vault : limitReadAhead(registry.vault, limit);
  await using shared = hasCommonDownloads ? await openSharedDownloads(source, report) : undefined;
  const reportProgress = createProgressReporter(report);
  let chainFiles = 0;
  const onObject = (member: string, item: Deliverable) => {
    if (item.kind === 'file') chainFiles += 1;
    reportProgress(member, item);
  };
  const ports = { ...registry, ...shared, signer, signal, onObject, looksFor, ...callbacks };
  const limited = limit === undefined ? ports : { ...ports, readFile: limitDeliveredFiles(ports, limit) };

  const { results, failures } = await deliverToMembers(limited, selected, { now });
  const others = failures.filter((error) => !isDamageError(error));
  if (others.length > 0) throw others[0];
  return { results, chainFiles, unreadable, damages: failures.filter(isDamageError) };
}

async function openSharedDownloads(vault: Vault, report: BaseContext['report']): Promise<SharedDownloads> {
  const space = await findSpoolSpace();
  const message = `some files are downloaded separately for each member, because the ${formatBytes(space.maxBytes)} that deliveries may use in ${space.folder} are not enough. See docs/deliver.md#shared-downloads`;
  let hasReported = false;

  return shareDownloads(vault, space, () => {
    if (!hasReported) report({ type: 'progress', message });
    hasReported = true;
  });
}

/** A second vault that is slower than this does not hold up the members. */
const SECOND_VAULT_TIMEOUT_MS = 10_000;

/** Shows that the vault is behind also where a member cannot: one that we may not read, or that lacks the same runs. */
async function findRunsOnlyInSecondVault({ vault, ctx }: OpenRegistry): Promise<VaultOutdated | undefined> {
  const { secondVault } = ctx.config;
  if (secondVault === undefined || isSecondVaultCopiedOnAws(ctx.config)) return undefined;
  const second = await openVault(secondVault, ctx);
  const chains = await listVaultSubfolderNames(vault, 'chain');
  const comparing = mapConcurrent(chains, (node) => compareLog(vault, second, getNodeLogs(node).chain));
  const compared = await waitAtMost(comparing, SECOND_VAULT_TIMEOUT_MS, () => []).catch((error: unknown) => {
    if (!(error instanceof VaultUnavailable)) throw error;
    ctx.report({ type: 'progress', message: `not checked whether the second vault has newer runs: ${error.message}` });
    return [];
  });
  const ahead = compared.find(isBehindOrForked);
  return ahead && new VaultOutdated(second.url, ahead.key);
}

/** Checks invited members, and those whose disk was missing. A failed check does not stop the others. */
export async function recheckWaitingMembers(
  registry: OpenRegistry,
  isSelected: (member: Member) => boolean,
): Promise<void> {
  const members = await listMembersServedByThisMachine(registry, (await readMembers(registry.vault)).members);
  const recheck = (member: Member) =>
    isAwaited(member) ? runDestinationCheck(registry, member) : recheckMemberIfDiskReturned(registry, member);
  await Promise.allSettled(members.filter(isSelected).map(recheck));
}

/** The members that this machine delivers to: those that are enabled and that the deployed workflow does not serve. */
export async function listMembersServedByThisMachine(
  registry: Pick<OpenRegistry, 'ctx' | 'clock'>,
  members: readonly { readonly value: Member }[],
): Promise<Member[]> {
  const deployed = await openAwsDeliveryIfDeployed(registry);
  return members
    .map(({ value }) => value)
    .filter((member) => deployed?.serves(member) !== true && !isMemberDisabled(registry.ctx.config, member));
}

const PROGRESS_INTERVAL_MS = 5_000;

function createProgressReporter(report: BaseContext['report']): (member: string, item: Deliverable) => void {
  const sums = new Map<string, { objects: number; bytes: number; reportedAt: number }>();
  return (member, { size }) => {
    const sum = sums.getOrInsertComputed(member, () => ({ objects: 0, bytes: 0, reportedAt: performance.now() }));
    sum.objects += 1;
    sum.bytes += size;
    if (performance.now() - sum.reportedAt < PROGRESS_INTERVAL_MS) return;
    sum.reportedAt = performance.now();
    report({
      type: 'progress',
      message: `${member}: ${formatCount(sum.objects, 'file')}, ${formatBytes(sum.bytes)} delivered so far`,
    });
  };
}
