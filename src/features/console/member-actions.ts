import { MemberUnavailable } from '#core/members/delivery.ts';
import { isDeliveryEnabled } from '#core/members/members.ts';
import { allowsReadBack } from '#core/members/read-back.ts';
import { formatCount } from '#core/text/format-count.ts';
import { readMember, readMembers } from '#vault/members/members.ts';
import { type AddMemberRequest, addCheckedMember } from '../members/add.ts';
import { testMemberDestinations } from '../members/check.ts';
import { runDelivery } from '../members/deliver.ts';
import { deliverLocally, type LocalDelivery, listMembersServedByThisMachine } from '../members/local-delivery.ts';
import { hasPassedCheck, type MemberResult } from '../members/member-result.ts';
import { readMembersOverview } from '../members/overview.ts';
import { openOrInitializeMemberRegistry } from '../members/registry.ts';
import { assertDestinationListed } from '../members/resolve-destination.ts';
import { resumeMemberIfCheckPasses } from '../members/resume.ts';
import { judgeMembers } from '../members/standing.ts';
import { markMemberAsLeft, suspendMember } from '../members/update.ts';
import type { Context } from '../shared/context.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { OutcomeJson } from './contract.ts';
import { CANCEL_ACTION, type JobRequest } from './jobs.ts';
import { describeStanding, formatFault } from './outcomes.ts';
import type { ConsoleSource } from './service.ts';

/** An action's work. It reports damage as warnings, and resolves to what has happened besides the member's new state. */
type Work = (ctx: Context) => Promise<string[]>;

/** The operator's actions on members. Each calls the use case of its command. */
export function createMemberActions(base: Context): ConsoleSource['actions'] {
  const createCancellable = (title: string, run: (ctx: Context) => Promise<OutcomeJson>): JobRequest => ({
    title,
    isCancellable: true,
    run: (caller, cancelled) => run({ ...base, ...caller, signal: AbortSignal.any([base.signal, cancelled]) }),
  });
  const createTask = (title: string, member: string, work: Work): JobRequest =>
    createCancellable(title, async (ctx) => {
      const events = await work(ctx).catch((error: unknown) => {
        if (!(error instanceof MemberUnavailable)) throw error;
        // The registry keeps only the fault of a member that is not suspended.
        ctx.report({ type: 'warning', message: formatFault(error) });
        return [];
      });
      return describeMember(ctx, member, events);
    });
  /** One write to the registry, which cannot be cancelled. */
  const createChange = (title: string, member: string, change: (ctx: Context) => Promise<unknown>): JobRequest => ({
    ...createTask(title, member, (ctx) => change(ctx).then(() => [])),
    isCancellable: false,
  });

  return {
    deliver: ({ member }) =>
      member === undefined
        ? createCancellable('Deliver to all members', deliverToAll)
        : createTask(`Deliver to ${member}`, member, (ctx) => deliver(ctx, member)),
    'add-member': ({ kind: _kind, ...request }) =>
      createTask(`Add ${request.member}`, request.member, (ctx) => addMember(ctx, request)),
    check: ({ member }) => createTask(`Check ${member}`, member, (ctx) => check(ctx, member)),
    suspend: ({ member, reason }) =>
      createChange(`Suspend ${member}`, member, (ctx) => suspendMember(ctx, { member, reason })),
    resume: ({ member, endsPause }) =>
      createTask(`Resume ${member}`, member, async (ctx) =>
        continueDeliveries(ctx, await resumeMemberIfCheckPasses(ctx, { member, keepsPause: endsPause !== true })),
      ),
    'deliver-again': ({ member }) =>
      createTask(`Deliver everything again to ${member}`, member, (ctx) => deliverAgain(ctx, member)),
    'remove-member': ({ member }) =>
      createChange(`Remove ${member}`, member, (ctx) => markMemberAsLeft(ctx, { member })),
    ...CANCEL_ACTION,
  };
}

async function describeMember(ctx: Context, id: string, events: readonly string[]): Promise<OutcomeJson> {
  const vault = await ctx.openVault();
  const found = await readMember(vault, id);
  const registry = Promise.resolve({ members: found === undefined ? [] : [found], unreadable: [] });
  const overview = await readMembersOverview(vault, registry);
  const [judged] = await judgeMembers(ctx, overview, ctx.clock.now());
  if (judged !== undefined) return describeStanding(id, judged.standing, events);

  const details = [...events, ...overview.unreadable.map(({ fault }) => formatFault(fault))];
  return { severity: 'fail', message: `The records of ${id} cannot be read`, details };
}

/** Reports what is wrong on the operator's side, and says how much was sent. */
function summarizeDelivery({ report }: Context, { results, chainFiles, unreadable, damages }: LocalDelivery): string {
  for (const { id, fault } of unreadable) report({ type: 'warning', message: `${id}: ${formatFault(fault)}` });
  for (const damage of damages) report({ type: 'warning', message: formatFault(damage) });

  if (chainFiles > 0) return `Delivered ${formatCount(chainFiles, 'file')}`;
  return results.some(({ objects }) => objects > 0) ? 'Delivered only manifests and records' : 'Delivered nothing new';
}

async function deliver(ctx: Context, member?: string): Promise<string[]> {
  const result = await runDelivery(ctx, member === undefined ? {} : { member });
  const started = result.execution === undefined ? [] : ['A delivery was started on AWS'];
  return result.status === 'STARTED' ? started : [summarizeDelivery(ctx, result), ...started];
}

async function deliverToAll(ctx: Context): Promise<OutcomeJson> {
  const events = await deliver(ctx);
  const overview = await readMembersOverview(await ctx.openVault());
  const judged = await judgeMembers(ctx, overview, ctx.clock.now());

  const current = judged.filter(({ standing }) => standing.phase !== 'left');
  const isServed = ({ standing: { phase, copy } }: (typeof judged)[number]) =>
    phase === 'active' && (copy === 'complete' || copy === 'nothing-due');
  const others = current
    .filter((each) => !isServed(each))
    .map(({ status, standing }) => describeStanding(status.member.member, standing));

  const severities = others.map(({ severity }) => severity);
  const severity = (['fail', 'warn'] as const).find((each) => severities.includes(each)) ?? 'ok';
  const message = `${current.length - others.length} of ${formatCount(current.length, 'member has', 'members have')} received all backups`;
  return { severity, message, details: [...events, ...others.map((each) => each.message)] };
}

/** After a chain's backup. On AWS, the backup's workflow starts the deliveries itself. */
export async function deliverNewBackup(ctx: Context): Promise<string[]> {
  const { members } = await readMembers(await ctx.openVault());
  const local = await listMembersServedByThisMachine({ ctx, clock: ctx.clock }, members);
  if (!local.some(isDeliveryEnabled)) return [];

  ctx.report({ type: 'progress', message: 'The backup is finished. Delivering it to the members' });
  const delivery = await deliverLocally(ctx, await openOrInitializeMemberRegistry(ctx), {
    takes: isDeliveryEnabled,
    looksFor: 'all',
  });
  for (const { member, fault } of delivery.results)
    if (fault !== undefined) ctx.report({ type: 'warning', message: `${member}: ${formatFault(fault)}` });
  return [`${summarizeDelivery(ctx, delivery)} to the members`];
}

async function check(ctx: Context, member: string): Promise<string[]> {
  const { status, checked } = await testMemberDestinations(ctx, member);
  if (status === 'CHECK_ASKED') return ['A check was started on AWS'];
  const passed = checked.find(hasPassedCheck);
  if (passed === undefined) return [];
  return allowsReadBack(passed)
    ? ['The destination passed the check, and has every delivered file']
    : ['The destination passed the check. The member does not allow reading, so its files were not checked'];
}

/** Delivers at once after a change, unless AWS does. */
async function continueDeliveries(ctx: Context, result: MemberResult): Promise<string[]> {
  const { member, execution, isRefused } = result;
  if (execution !== undefined && isRefused === true) {
    ctx.report({ type: 'warning', message: 'A check was started on AWS. When it has passed, resume again' });
    return [];
  }
  if (execution !== undefined) return ['A check was started on AWS'];

  const [local] = await listMembersServedByThisMachine({ ctx, clock: ctx.clock }, [{ value: member }]);
  if (local === undefined || !isDeliveryEnabled(local)) return [];
  ctx.report({ type: 'progress', message: 'The destination passed the check. Delivering' });
  return deliver(ctx, member.member);
}

/** Registers a member that the config lists, checks its destination, and delivers to it. */
async function addMember(ctx: Context, request: AddMemberRequest): Promise<string[]> {
  assertDestinationListed(ctx, request.member, request);
  const known = (await readMember(await ctx.openVault(), request.member))?.value;
  if (known !== undefined && known.state !== 'left' && known.state !== 'invited') {
    const remedy = `To change its destination, run \`ledgerhold members add ${known.member}\` with the new one.`;
    throw new UsageError(`${known.member} is a member already`, remedy);
  }
  return continueDeliveries(ctx, await addCheckedMember(ctx, { ...request, deliver: true }));
}

/** Registers the same destination again. A pause stays, and so does a suspension by an operator. */
async function deliverAgain(ctx: Context, id: string): Promise<string[]> {
  const known = (await readMember(await ctx.openVault(), id))?.value;
  if (known === undefined || known.state === 'left' || known.destination === null)
    throw new UsageError(`${id} is not a member with a destination`, 'Add it first.');
  return continueDeliveries(ctx, await addCheckedMember(ctx, { member: id, again: true }));
}
