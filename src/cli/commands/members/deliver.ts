import type { Command } from 'commander';
import { READ_BACK_FAULTS, toMemberFault } from '../../../core/members/delivery.ts';
import type { Member } from '../../../core/members/members.ts';
import { deliverNow, isOff, takeUpReturned } from '../../../features/members/deliver-now.ts';
import { deployedDelivery } from '../../../features/members/deployed-delivery.ts';
import { memberNamed, openRegistry } from '../../../features/members/members.ts';
import { loadConfig } from '../../../features/shared/config.ts';
import { listKeyWarnings } from '../../../features/shared/signing-keys.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import type { DeliveryEnd } from '../../../vault/members/deliver.ts';
import { updateMember } from '../../../vault/members/members.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { DELIVERY_EXITS, pickWorstExitCode } from '../../exit-codes.ts';
import { deliveryNouns, deliveryText } from '../../render/members/delivery.ts';

interface Options {
  readonly member?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--member <id>', 'only this one; default: every member that is a backup target')
    .action(act<Options>(deliver));
}

/** Delivers now what the history has and a member's receipts do not show. */
export async function deliver(shell: CliContext, { member }: Options): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const registry = await openRegistry(shell, loaded);
  const only = member === undefined ? undefined : await memberNamed(registry, member);
  if (only !== undefined && isOff(registry, only)) {
    const what = `${only.member} is disabled in the configuration (enabled: false)`;
    throw new UsageError(what, 'Remove that to deliver to it.');
  }
  const deployed = await deployedDelivery(registry);
  if (only !== undefined && deployed?.serves(only) === true) {
    // Retries a failed member at once, not at its next time. Each execution has a new name, so that it also finds what was
    // sealed since.
    if (only.state === 'degraded') await updateMember(registry, only.member, { what: 'ask' });
    return started(await deployed.start(), only.member);
  }
  const warnings = await listKeyWarnings(loaded);
  for (const warning of warnings) shell.warn(warning);
  const takes = (member: Member) => only === undefined || member.member === only.member;
  await takeUpReturned(registry, takes);
  const { ends, damages, ...all } = await deliverNow(shell, registry, { takes, now: only !== undefined });
  const unreadable = only === undefined ? all.unreadable : [];
  if (deployed !== undefined && only === undefined && ends.length + unreadable.length + damages.length === 0) {
    return started(await deployed.start(), undefined);
  }
  const execution = only === undefined ? await deployed?.start() : undefined;
  const exits = [...ends.map(exitOf), ...[...unreadable, ...damages].map(() => 1 as const)];
  const exit = pickWorstExitCode(exits);
  return {
    exit,
    code: codeOf(ends, unreadable.length + damages.length, exit),
    data: {
      ...deliveryNouns(ends, unreadable),
      ...(warnings.length > 0 && { warnings }),
      ...(damages.length > 0 && { damages: damages.map(toMemberFault) }),
      ...(execution && { execution }),
    },
    text: [
      ...deliveryText(ends, unreadable),
      ...damages.flatMap(({ name, message, remedy }) => [`${name}: ${message}`, `  ${remedy}`]),
      ...(execution === undefined ? [] : [`Started ${execution}`]),
    ],
  };
}

/** The result appears in the registry, because an execution may take hours. */
const started = (execution: string, member: string | undefined): CommandResult => ({
  exit: 0,
  code: 'STARTED',
  data: { execution, ...(member !== undefined && { member }) },
  text: [`Started ${execution}`, 'The deliveries have started: `ledgerhold members list` shows their progress.'],
});

const exitOf = ({ outcome, fault }: DeliveryEnd) =>
  READ_BACK_FAULTS.includes(fault?.name ?? '') ? 1 : DELIVERY_EXITS[outcome];

function codeOf(ends: readonly DeliveryEnd[], unreadable: number, exit: number): string {
  if (unreadable > 0) return 'DAMAGED';
  if (exit === 1) return 'TAMPERED';
  if (exit !== 0) return ends.some(({ outcome }) => outcome === 'suspended') ? 'MEMBER_SUSPENDED' : 'MEMBER_FAILED';
  return ends.some(({ outcome }) => outcome === 'whole') ? 'DELIVERED' : 'NOBODY_TO_DELIVER_TO';
}
