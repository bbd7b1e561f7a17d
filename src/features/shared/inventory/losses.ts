import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import { isSetNode } from '#config/order.ts';
import { listOpenLosses } from '#core/audit/audit.ts';
import { dropFailure, readOrElse } from '#core/errors.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import { isSameVault } from '#core/vault.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';
import { findVersions } from '#vault/access/versions.ts';
import { listStoredNodes } from '#vault/audit/audit.ts';
import type { NodeLog } from '#vault/audit/backups.ts';
import { findLostKnownBackups } from '#vault/audit/losses.ts';
import { getLogPrefix, listExistingNodes } from '#vault/audit/nodes.ts';
import { readAuditRecord } from '#vault/audit/records.ts';
import type { AuditPorts } from '#vault/audit/request.ts';
import { auditNow, hasNewestChanged } from '#vault/audit/schedule.ts';
import {
  type AddressedLosses,
  describeLosses,
  findCurrentLosses,
  type Losses,
  SEARCH_TIMEOUT_SECONDS,
  type WitnessedBackup,
} from '#vault/checks/loss.ts';
import { FORMAT_KEY } from '#vault/layout/layout.ts';
import { getManifestLog, readHeadManifest } from '#vault/logs/manifest-log.ts';
import { listKeyFingerprints, resolveTrustedKeys, type Trust } from '#vault/logs/trust.ts';
import type { LoadedConfig } from '../config.ts';
import type { VaultContext } from '../context.ts';
import { readJobFailures } from '../schedules/job-failures.ts';
import { assertDiskStillMounted, formatVaultAddress, formatVaultLocation, isReadOnly, openVault } from '../vaults.ts';
import { readKnownBackups } from './known-backups.ts';
import { isInConfig } from './retired-nodes.ts';

export interface AuditedVault extends AuditPorts {
  readonly address: string;
}

const findStatedPolicy = ({ config }: LoadedConfig, node: string): RetentionPolicy =>
  config.nodes.filter(isSetNode).find(({ name }) => name === node)?.retention ?? config.retention ?? {};

/** The vaults that this machine audits, the first one first. The second account on AWS audits its own. */
export async function openAuditedVaults(ctx: VaultContext, given?: Trust): Promise<[AuditedVault, ...AuditedVault[]]> {
  const { clock, signal } = ctx;
  const vault = await ctx.openVault();
  const known = given ?? (await resolveTrustedKeys(vault, await ctx.readTrustedKeys()));
  // A reader without keys still sees the losses, by the vault's own keys.
  const trust = known.size > 0 ? known : await resolveTrustedKeys(vault, await listKeyFingerprints(vault));
  const first = { vault, role: 'first', trust, clock, signal, address: formatVaultAddress(ctx, vault) } as const;
  const loaded = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  const location = loaded?.config.secondVault;
  if (loaded === undefined || location === undefined || isSecondVaultCopiedOnAws(loaded.config)) return [first];
  const second = await openVault(location, loaded);
  if (isSameVault(second, vault)) return [first];
  // A folder without a policy of its own follows the first vault's, so it need not keep an expired backup.
  const followsFirst = location.retention === undefined && location.folder !== undefined;
  const keep = followsFirst ? { keepLast: 1 } : location.retention;
  const getFollowedPolicy = followsFirst ? (node: string) => findStatedPolicy(loaded, node) : undefined;
  const assertReachable = async () => {
    if (location.folder !== undefined && (await second.stat(FORMAT_KEY)) === undefined)
      await assertDiskStillMounted(location, loaded.path);
  };
  const address = formatVaultLocation(location, loaded.path);
  const retention = keep && { keep, timeZone: loaded.config.timeZone };
  const target = { retention, getFollowedPolicy, address, assertReachable };
  return [first, { ...first, ...target, vault: second, role: 'second', firstVault: vault }];
}

/** Finds what has left the context's vaults. A vault that `--vault` names is compared only with its own records. */
export async function findVaultLosses(
  ctx: VaultContext,
  configured: readonly NodeLog[],
  readTrust: () => Promise<Trust>,
): Promise<Losses> {
  const all = await openAuditedVaults(ctx, await readTrust());
  const [{ vault }] = all;
  const loaded = ctx.access.vault === undefined ? ctx.findConfig() : undefined;
  const versions = loaded === undefined ? await findVersions(vault) : undefined;
  const nodes = versions === undefined ? configured : await listStoredNodes(versions);
  const noted = loaded && (await readJobFailures(loaded, 'audit'));
  const vaults = await Array.fromAsync(all, async (each) => {
    const found = await findCurrentLosses(each, nodes);
    // An audit that cannot write its record cannot record its failure either.
    const unrecorded = noted?.get(each.address);
    const isCurrent = unrecorded !== undefined && unrecorded.lastAt > (found.completedAt ?? '');
    return { ...each, ...found, failure: found.failure ?? (isCurrent ? unrecorded : undefined) };
  });

  // With `asOf`, the newer backups are left out on purpose.
  const remembered =
    loaded && !isReadOnly(loaded.config.vault) ? await listWitnessedBackups(loaded, nodes, vaults) : [];
  return { known: await findLostKnownBackups(vault, remembered, readTrust), vaults, publicKey: formatPublicKey(ctx) };
}

/**
 * The newest backups that the first vault must have, whatever its own audit says: those that this machine remembers, and
 * those of a node that only the second vault names.
 */
export async function listWitnessedBackups(
  ctx: LoadedConfig,
  nodes: readonly NodeLog[],
  [first, second]: readonly AddressedLosses[],
): Promise<WitnessedBackup[]> {
  const witnessed: WitnessedBackup[] = first === undefined ? [] : await readKnownBackups(ctx, first.vault, nodes);
  if (first?.audit === undefined || second === undefined) return witnessed;

  for (const node of await listExistingNodes({ audits: [first.audit, second.audit] })) {
    if (isInConfig(ctx.config, node.name) || getLogPrefix(node) in first.audit.nodes) continue;

    const read = () => readHeadManifest(second.vault, getManifestLog(node), node.name);
    const head = await readOrElse(
      async () => withTimeLimit(SEARCH_TIMEOUT_SECONDS, undefined, read),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the second vault's audit still names the node, and its own check reports the failure
      () => undefined,
    );
    if (head !== undefined) witnessed.push({ ...node, seq: head.value.seq, sha256: head.sha256, isInSecond: true });
  }
  return witnessed;
}

/** `verify --vault` takes the keys of a config file by itself. */
export function formatPublicKey({ access, stack }: VaultContext): string | undefined {
  if (access.publicKey !== undefined) return access.publicKey.map(quoteShellPath).join(' ');
  return stack === undefined ? undefined : 'FILE';
}

/** For a command that may have missed a backup: says how to read it, if the bucket has hidden versions. */
export async function explainMissingBackups(ctx: VaultContext, hasFailed: boolean): Promise<string | undefined> {
  const [first] = await openAuditedVaults(ctx);
  const versions = await findVersions(first.vault);
  if (versions === undefined) return undefined;
  const last = await readAuditRecord(first, first.trust);
  const isNamed = ctx.access.vault !== undefined;
  const isSuspect =
    listOpenLosses(last?.audit).length > 0 ||
    (await hasNewestChanged(first, last, await listStoredNodes(versions), isNamed));
  if (!isSuspect && !hasFailed) return undefined;
  const search = (signal: AbortSignal) => auditNow({ ...first, signal }, last);
  const { audit } = isSuspect
    ? await search(ctx.signal)
    : // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the search only explains another check's failure
      ((await withTimeLimit(SEARCH_TIMEOUT_SECONDS, ctx.signal, search).catch(dropFailure(CheckTimedOut))) ?? {});
  const hidden = audit?.losses.filter(({ changedAt, acceptedAt }) => changedAt !== undefined && !acceptedAt) ?? [];
  if (hidden.length === 0) return undefined;
  const { text, verify } = await describeLosses({ ...first, audit }, hidden, formatPublicKey(ctx));
  return `${text}. ${verify} reads them. To restore them, follow docs/attack.md.`;
}
