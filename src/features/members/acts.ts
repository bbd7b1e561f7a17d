import type { CliContext, CommandResult } from '../../cli/command.ts';
import { DELIVERY_EXITS, getExitCode, pickWorstExitCode } from '../../cli/exit-codes.ts';
import {
  memberNouns,
  memberStatusNouns,
  memberStatusText,
  memberText,
  unreadableNouns,
  unreadableText,
} from '../../cli/render/members/members.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { EMPTIED } from '../../core/members/check-reports.ts';
import { isCheckWanted, type Member, MemberId, SUSPENDED_BY_HAND } from '../../core/members/members.ts';
import { checkMember } from '../../vault/members/check.ts';
import { readMember, readMembers, registerDestination, updateMember } from '../../vault/members/members.ts';
import { loadConfig } from '../shared/config.ts';
import { UsageError } from '../shared/usage-error.ts';
import { isOff } from './deliver-now.ts';
import { type DeployedDelivery, deployedDelivery } from './deployed-delivery.ts';
import { refuseFolder } from './folders.ts';
import { lookAtMembers } from './look.ts';
import { type DestinationFlags, destinationMeant, memberNamed, type OpenRegistry, openRegistry } from './members.ts';

type Args = readonly string[];

/** Lists every member with its progress, and the config's members that are not registered. */
export async function membersList(shell: CliContext): Promise<CommandResult> {
  const { vault, loaded, clock } = await openRegistry(shell, await loadConfig(shell));
  const { statuses, unreadable, lost } = await lookAtMembers(vault);
  const isDamaged = unreadable.length > 0 || lost.length > 0;
  const known = new Set([...statuses.map(({ member }) => String(member.member)), ...unreadable.map(({ id }) => id)]);
  const unregistered = (loaded.config.members ?? []).map(({ id }) => String(id)).filter((id) => !known.has(id));
  const now = clock.now();
  return {
    exit: isDamaged ? 1 : 0,
    code: isDamaged ? 'DAMAGED' : statuses.length === 0 ? 'NO_MEMBERS' : 'MEMBERS',
    data: {
      vault: vault.url,
      members: [...statuses.map(memberStatusNouns), ...unreadable.map(unreadableNouns)],
      unregistered,
    },
    text: [
      ...statuses.flatMap((status) => [...memberStatusText(status, now, isOff({ loaded }, status.member)), '']),
      ...unreadable.flatMap((each) => [...unreadableText(each), '']),
      ...lost,
      ...unregistered.map((id) => `${id}  in the configuration, but not registered: \`ledgerhold members add ${id}\``),
      `${statuses.length} members in ${vault.url}`,
    ],
  };
}

export interface AddFlags extends DestinationFlags {
  readonly deliver?: boolean;
  readonly again?: boolean;
  readonly chainFiles?: boolean;
}

export async function membersAdd(shell: CliContext, asked: AddFlags, [id = '']: Args): Promise<CommandResult> {
  const { deliver, again, chainFiles, ...flags } = asked;
  const loaded = await loadConfig(shell);
  const registry = await openRegistry(shell, loaded);
  // For a registered member the name is enough.
  const same = again === true && Object.keys(flags).length === 0 && MemberId.safeParse(id).success;
  const known = same ? (await readMember(registry.vault, id))?.value.destination : undefined;
  const destination = known ?? destinationMeant(loaded, id, flags);
  if (destination.kind === 'folder') await refuseFolder(registry, id, destination.path);
  const before = await registerDestination(registry, id, destination, again);
  const registered = chainFiles === undefined ? before : await taking(registry, before, chainFiles);
  const deployed = await deployedDelivery(registry);
  if (deployed?.serves(registered) === true) {
    const asked = (await updateMember(registry, registered.member, { what: 'ask' })).value;
    const wanted = deliver === true ? await asTarget(registry, asked) : asked;
    return askedFor(registry, wanted, await deployed.start(wanted));
  }
  const checked = await checkMember(registry, registered);
  return memberOutcome(registry, deliver === true && isSound(checked) ? await asTarget(registry, checked) : checked);
}

/** Only the deployed delivery can check this bucket. It writes the result into the registry. */
function askedFor({ clock }: OpenRegistry, member: Member, execution: string): CommandResult {
  const text = `Its check was started (${execution}): \`ledgerhold members list\` shows the result.`;
  const nouns = { ...memberNouns(member), execution };
  return { exit: 0, code: 'CHECK_ASKED', data: nouns, text: [...memberText(member, clock.now()), text] };
}

export async function membersCheck(shell: CliContext, _: object, [id]: Args): Promise<CommandResult> {
  const registry = await openRegistry(shell, await loadConfig(shell));
  const all = id === undefined ? await readMembers(registry.vault) : undefined;
  const meant = all?.members.map(({ value }) => value) ?? [await memberNamed(registry, id ?? '')];
  const there = meant.filter(
    ({ destination, state }) => destination !== null && (id !== undefined || state !== 'left'),
  );
  const deployed = await deployedDelivery(registry);
  const theirs = there.filter((member) => deployed?.serves(member) === true);
  for (const { member } of theirs) await updateMember(registry, member, { what: 'ask' });
  if (deployed !== undefined && theirs.length > 0) await deployed.start();
  const ours = there.filter((each) => !theirs.includes(each));
  const { checked, failed } = await checkEach(registry, ours);
  if (id !== undefined) for (const { fault } of failed) throw fault;
  const unchecked = [...failed, ...(all?.unreadable ?? [])];
  const wrong = checked.some((member) => !isSound(member));
  const now = registry.clock.now();
  return {
    exit: pickWorstExitCode([wrong ? 1 : 0, ...unchecked.map(({ fault }) => getExitCode(fault))]),
    code: wrong ? 'CHECK_FAILED' : unchecked.length > 0 ? 'NOT_CHECKED' : theirs.length > 0 ? 'CHECK_ASKED' : 'CHECKED',
    data: {
      members: checked.map(memberNouns),
      asked: theirs.map(({ member }) => member),
      unchecked: unchecked.map(({ id: member, fault: { name, message, remedy } }) => ({
        member,
        error: { name, message, remedy },
      })),
    },
    text: [
      ...checked.flatMap((member) => memberText(member, now)),
      ...unchecked.flatMap(({ id: member, fault }) => [`${member}: ${fault.message}`, `  ${fault.remedy}`]),
      ...theirs.map(({ member }) => `${member}: its check was started; \`ledgerhold members list\` shows the result`),
    ],
  };
}

/** Reports a member that cannot be reached, and continues with the others. */
async function checkEach(registry: OpenRegistry, members: readonly Member[]) {
  const checked: Member[] = [];
  const failed: { readonly id: string; readonly fault: LedgerholdError }[] = [];
  for (const member of members) {
    try {
      checked.push(await checkMember(registry, member));
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      failed.push({ id: member.member, fault: error });
    }
  }
  return { checked, failed };
}

export async function membersSuspend(
  shell: CliContext,
  { reason }: { reason?: string },
  [id = '']: Args,
): Promise<CommandResult> {
  // It is kept forever and often printed.
  if (reason !== undefined && !/^[^\p{Cc}]{1,300}$/u.test(reason)) {
    throw new UsageError('--reason is empty, too long, or has several lines', 'Give up to 300 characters in one line.');
  }
  const registry = await openRegistry(shell, await loadConfig(shell));
  const { member } = await memberNamed(registry, id);
  const fault = {
    name: SUSPENDED_BY_HAND,
    message: reason ?? `suspended by ${registry.by}`,
    remedy: `\`ledgerhold members resume ${member}\` continues with the missing files.`,
  };
  return memberOutcome(registry, (await updateMember(registry, member, { what: 'suspend', fault })).value);
}

/** Ends a suspension if a check finds no error. */
export async function membersResume(shell: CliContext, _: object, [id = '']: Args): Promise<CommandResult> {
  const registry = await openRegistry(shell, await loadConfig(shell));
  const member = await memberNamed(registry, id);
  const deployed = await deployedDelivery(registry);
  if (deployed?.serves(member) === true) return resumeDeployed(registry, deployed, member);
  const checked = await checkMember(registry, member);
  if (!isSound(checked)) return memberOutcome(registry, checked);
  await updateMember(registry, checked.member, { what: 'resume' });
  return memberOutcome(registry, await asTarget(registry, checked));
}

/**
 * The last check must be newer than the fault, and without an error. Else this starts a check, and the member must be
 * resumed again afterwards. If a check cannot clear the fault, the remedy is shown instead.
 */
async function resumeDeployed(
  registry: OpenRegistry,
  deployed: DeployedDelivery,
  member: Member,
): Promise<CommandResult> {
  if (member.state === 'suspended' && member.check?.faults.some(({ name }) => name === EMPTIED) === true) {
    return { ...memberOutcome(registry, member), exit: DELIVERY_EXITS.suspended, code: 'MEMBER_SUSPENDED' };
  }
  if (member.state === 'suspended' && (!isSound(member) || isCheckWanted(member))) {
    const asked = (await updateMember(registry, member.member, { what: 'ask' })).value;
    const outcome = askedFor(registry, asked, await deployed.start(asked));
    const remedy =
      `When \`ledgerhold members list\` shows a check without errors, run \`ledgerhold members resume ` +
      `${asked.member}\` again. Until then it stays suspended.`;
    return { ...outcome, exit: 5, data: { ...outcome.data, remedy }, text: [...outcome.text, remedy] };
  }
  await updateMember(registry, member.member, { what: 'resume' });
  const target = await asTarget(registry, member);
  await deployed.start(target);
  return memberOutcome(registry, target);
}

const taking = async (registry: OpenRegistry, { member }: Member, chainFiles: boolean): Promise<Member> =>
  (await updateMember(registry, member, { what: 'set', chainFiles })).value;

export async function membersRemove(shell: CliContext, _: object, [id = '']: Args): Promise<CommandResult> {
  const registry = await openRegistry(shell, await loadConfig(shell));
  const { member } = await memberNamed(registry, id);
  return memberOutcome(registry, (await updateMember(registry, member, { what: 'leave' })).value);
}

const asTarget = async (registry: OpenRegistry, { member }: Member): Promise<Member> =>
  (await updateMember(registry, member, { what: 'set', environmentBackupTarget: true })).value;

const isSound = ({ check }: Member): boolean => check !== null && check.faults.length === 0;

/** The current state of a member. A wrong destination is no success. */
export function memberOutcome({ clock, loaded }: OpenRegistry, member: Member): CommandResult {
  const failed = member.state !== 'left' && member.check !== null && !isSound(member);
  return {
    exit: failed ? 1 : 0,
    code: failed ? 'CHECK_FAILED' : member.state.toUpperCase(),
    data: { ...memberNouns(member) },
    text: memberText(member, clock.now(), isOff({ loaded }, member)),
  };
}
