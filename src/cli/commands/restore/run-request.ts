import { isChainNode } from '#config/order.ts';
import { createPlanChecks } from '#features/checks/restore-plan.ts';
import type { Recovery } from '#features/restore/contracts/recovery.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import type { RecoveryVault } from '#features/restore/run/fill.ts';
import { describeLiveSchedulers } from '#features/restore/run/new-machine.ts';
import { DEFAULT_TIMEOUT_SECONDS, type RunRequest } from '#features/restore/run/run.ts';
import { describeRunningNodes } from '#features/restore/run/running.ts';
import { FenceMissing } from '#features/restore/shared/errors.ts';
import type { FenceConfirmation } from '#features/restore/shared/fence-statement.ts';
import type { Context, VaultAccess } from '#features/shared/context.ts';
import { loadHooksOfAll } from '#features/shared/ledger-table.ts';
import { warnOfIgnoredOptions } from '#features/shared/usage-error.ts';
import type { CliContext } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { createSetAsideQuestion } from '../../options/set-aside.ts';
import { openRestoreProgress } from '../../render/restore/apply-progress.ts';
import { formatRecoveryPreview, formatStepEvent } from '../../render/restore/run.ts';
import { NO_CHAIN, pickChainOptions } from './client-options.ts';
import { type FenceFlags, toFenceConfirmation } from './fence-options.ts';

type RequestFlags = Pick<RunRequest, 'done' | 'skip' | 'dryRun' | 'jobs' | 'takeOver' | 'undo'>;

export interface RunFlags extends Omit<RestorePlanRequest, 'accept'>, VaultAccess, FenceFlags, RequestFlags {
  readonly accept?: string[];
  readonly timeout?: number;
  readonly stay?: number;
  readonly tolerance?: string;
  readonly setAside?: boolean;
  readonly abandon?: boolean;
  readonly workflow?: boolean;
}

/** One call of `restore run`. */
export interface RunCall {
  readonly cli: CliContext;
  /** The context of the vault that the recovery uses. */
  readonly ctx: Context;
  readonly flags: RunFlags;
  readonly planFile: string | undefined;
  /** The flags, with only those hazards that a plan can accept. */
  readonly choice: RestorePlanRequest;
  readonly toleranceSeconds: RunRequest['toleranceSeconds'];
}

const DETACH_HINT =
  'Closing the terminal stops this run. For a long one, use tmux, or detach it with setsid and --fenced.';

/** The request for a recovery on this machine, which prints its progress and asks its questions on the terminal. */
export function buildRunRequest(call: RunCall, vault: RecoveryVault): RunRequest {
  const { cli, ctx, flags, planFile, choice, toleranceSeconds } = call;
  const { accept, datadir, binary, genesis, timeout = DEFAULT_TIMEOUT_SECONDS } = flags;
  const ask = findAsk(cli);
  const print = (lines: readonly string[]) => lines.forEach((line) => cli.note(line));

  return {
    ...flags,
    planFile,
    choice,
    options: {
      ...(accept && { accept }),
      ...(binary && { binary }),
      ...(datadir && { datadir: ctx.resolvePath(datadir) }),
      ...(genesis && { genesis: ctx.resolvePath(genesis) }),
    },
    timeoutSeconds: timeout,
    staySeconds: flags.stay,
    toleranceSeconds,
    fill: vault.fill,
    reloadContext: () => loadContext(cli).then(vault.adapt),
    maySetAside: createSetAsideQuestion(ask, flags.setAside),
    openProgress: (components) => openRestoreProgress(cli, components),
    ...createPlanChecks(ctx, choice),
    onStep: (event) => print(formatStepEvent(event, cli.renderAdvice)),
    askDone:
      ask && (async () => /^y(es)?$/i.test(await ask('      Is this done, or is there nothing to do? (yes/no) '))),
    confirm: async (recovery, isContinued) => {
      print(formatRecoveryPreview(recovery, isContinued, cli.renderAdvice));
      // --quiet hides the preview, but not these.
      if (cli.flags.quiet === true) for (const { message } of recovery.notices ?? []) cli.warn(message);
      if ((cli.env['TMUX'] ?? cli.env['STY']) === undefined) cli.note(DETACH_HINT);
      await warnBeforeRecovery(call, recovery, isContinued);
      return confirmFence(call, recovery.nodes);
    },
  };
}

/** With --quiet, a question would come without what it is about. */
const findAsk = (cli: CliContext): CliContext['ask'] => (cli.flags.quiet === true ? undefined : cli.ask);

/** Warns of options that do not apply and, before a new recovery, of nodes and schedulers that still run. */
export async function warnBeforeRecovery(
  { cli, ctx, flags, choice }: RunCall,
  recovery: Recovery,
  isContinued: boolean,
): Promise<void> {
  const nodes = ctx.config.nodes.filter(({ name }) => recovery.nodes.includes(name));
  if (!nodes.some(isChainNode)) {
    warnOfIgnoredOptions(ctx, pickChainOptions(choice), NO_CHAIN);
    const protocols = nodes.map(({ protocol }) => protocol);
    const ledgers = await loadHooksOfAll(ctx.ledgers, 'restore', protocols);
    const usesFolder = ledgers.some(({ buildRecovery }) => buildRecovery !== undefined);
    if (!usesFolder) warnOfIgnoredOptions(ctx, { datadir: flags.datadir }, 'no node is restored into a folder');
  }

  if (isContinued || flags.undo === true) return;
  for (const message of await describeRunningNodes(ctx, recovery)) cli.warn(cli.renderAdvice(message));
  for (const message of await describeLiveSchedulers(ctx, recovery.nodes)) cli.warn(cli.renderAdvice(message));
}

/** Takes the confirmation from the flags, or else asks for it. Rejects with `FenceMissing`. */
export async function confirmFence(
  { cli, ctx: { config }, flags }: RunCall,
  nodes: readonly string[],
): Promise<FenceConfirmation> {
  const given = toFenceConfirmation(flags);
  if (given !== undefined) return given;

  const name = nodes.length === 1 ? nodes.join() : config.network;
  // The other members' nodes of a chain may run on.
  const chains: string[] = config.nodes.filter(isChainNode).map((chain) => chain.name);
  const subject = nodes.map((node) => (chains.includes(node) ? `your node of ${node}` : node)).join(', ');

  const answer = await findAsk(cli)?.(
    `Is every old copy of ${subject} stopped, or stopped by these steps? Type ${name} to continue: `,
  );
  if (answer !== name) throw new FenceMissing(subject);
  return {};
}
