import type { Config } from '#config/schema.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { getTargetForm, goesIntoRunningNode } from '#core/restore/targets.ts';
import type { Encoding } from '#core/sets/receipts.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { Vault } from '#core/vault.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { VaultAccess, VaultContext } from '../../shared/context.ts';
import { formatVaultAddress, hasBucketSettings } from '../../shared/vaults.ts';

interface FetchOptions {
  readonly vault: Vault;
  readonly set: string;
  readonly component: string;
  readonly file: string;
  readonly encodings: readonly Encoding[];
  readonly identity: string | undefined;
}

/** Formats the command that writes one component of a set to a file. */
export function formatExtractComponentCommand(
  ctx: VaultContext,
  { vault, set, component, file, encodings, identity = 'IDENTITY' }: FetchOptions,
): string {
  const target = file === '-' ? file : quoteShellPath(file);
  return ctx.formatCommand(['restore', '--only', component, '--set', set, '--to', target], {
    ...ctx.access,
    ...(ctx.access.vault !== undefined && { vault: formatVaultAddress(ctx, vault) }),
    ...pickIdentity(encodings, identity),
  });
}

/** The option that decrypts such files. Only KMS opens an envelope, and it opens the age files from AWS too. */
function pickIdentity(encodings: readonly Encoding[], identity: string): { identity?: string } {
  if (encodings.includes('kms-envelope-v1')) return { identity: 'kms' };
  return encodings.includes('age') ? { identity } : {};
}

interface PlanCommandOptions {
  readonly vault: string;
  readonly accept: readonly string[];
  readonly identity: string | undefined;
}

/** Formats the command that plans the restore of another set of the same vault. */
export function formatPlanCommand(
  ctx: VaultContext,
  { vault, accept, identity }: PlanCommandOptions,
  set: string,
): string {
  const argv = ['restore', 'plan', '--set', set, ...(accept.length === 0 ? [] : ['--accept', ...accept])];
  return ctx.formatCommand(argv, { ...ctx.access, ...(vault && { vault }), ...(identity && { identity }) });
}

/** The options that a command with a plan needs, because the plan does not record them. */
export const pickAccessBeyondPlan = ({ vault, publicKey }: VaultAccess): VaultAccess => ({
  ...(vault !== undefined && hasBucketSettings(vault) && { vault }),
  ...(publicKey && { publicKey }),
});

export interface ApplyCommands {
  /** What a second person runs first. Absent if the config requires no approval. */
  readonly approve?: string;
  readonly apply: string;
  /** Carries out all steps. */
  readonly run: string;
  /** The dry run of `apply`. */
  readonly preview: string;
  /** Fetches the config from the vault. Only for a plan that was made without one. */
  readonly fetchConfig?: string;
}

/** Formats the commands that approve, apply and preview the plan in `file`. */
export function formatApplyCommands(
  ctx: VaultContext,
  config: Config | undefined,
  plan: RestorePlan,
  file: string,
  identity = 'FILE',
): ApplyCommands {
  const encodings = plan.components.flatMap(({ artifact, target }) =>
    getTargetForm(target).needsKey ? artifact.encodings : [],
  );
  const options = { ...pickAccessBeyondPlan(ctx.access), ...pickIdentity(encodings, identity) };
  const apply = ['restore', 'apply', quoteShellPath(file)];
  // If the ledger itself checks that the old node is stopped, `--fenced` is only needed when that check is inconclusive.
  const checksFence = getSetLedger(plan.protocol).fence !== undefined && goesIntoRunningNode(plan);
  const needsApproval = (config?.restore?.people ?? 1) >= 2;
  return {
    ...(needsApproval && {
      approve: ctx.formatCommand(['restore', 'approve', quoteShellPath(file)], pickAccessBeyondPlan(ctx.access)),
    }),
    apply: ctx.formatCommand(checksFence ? apply : [...apply, '--fenced'], options),
    run: ctx.formatCommand(['restore', 'run', quoteShellPath(file)], options),
    preview: ctx.formatCommand([...apply, '--dry-run'], options),
    ...(config === undefined && {
      fetchConfig: ctx.formatCommand(['init'], { ...ctx.access, ...(identity !== 'FILE' && { identity }) }),
    }),
  };
}
