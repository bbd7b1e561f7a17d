import { isChainNode } from '#config/order.ts';
import { tryRead } from '#core/errors.ts';
import { isDeliveryDue, isDeliveryEnabled, type Member, needsDestinationCheck } from '#core/members/members.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { listNumberedKeys } from '#vault/access/listing.ts';
import { getMembersPrefix } from '#vault/layout/layout.ts';
import { findHeadSeq, HISTORY } from '#vault/logs/manifest-log.ts';
import { readMembers } from '#vault/members/members.ts';
import { listMembersServedByThisMachine } from '../../members/local-delivery.ts';
import { getWatchSeconds } from '../../members/standing.ts';
import type { Context } from '../../shared/context.ts';
import { logProgress } from '../../shared/log.ts';

/** Finds deliveries that become due without a run of this `serve`: retries, changed members, and others' backups. */
export interface DeliveryWatch {
  /** Whether work has become due since the last call. Takes one request, and one for each chain, if none has. */
  readonly hasNewWork: () => Promise<boolean>;
  /** Seconds until the next call. */
  readonly getWaitSeconds: () => number;
}

/** Undefined without a chain, because members receive nothing else. */
export function createDeliveryWatch(ctx: Context & { readonly vault: Vault }): DeliveryWatch | undefined {
  const { vault, clock } = ctx;
  const chains = ctx.config.nodes.filter(isChainNode).map(({ name }) => name);
  if (chains.length === 0) return undefined;

  let members: Member[] = [];
  let versionCount = 0;
  let knownWork = new Set<string>();

  async function listWork(): Promise<string[]> {
    const versions = await listNumberedKeys(vault, getMembersPrefix());
    if (versions.length !== versionCount) {
      members = await listMembersServedByThisMachine({ ctx, clock }, (await readMembers(vault)).members);
      versionCount = versions.length;
    }

    const watched = members.some(isDeliveryEnabled) ? chains : [];
    const heads = await mapConcurrent(
      watched,
      async (node) => `run ${node} ${await findHeadSeq(vault, HISTORY, node)}`,
    );
    return [...heads, ...members.flatMap((member) => listMemberWork(member, clock.now()))];
  }

  return {
    async hasNewWork() {
      const work = await tryRead(listWork);
      if (work.failure !== undefined) {
        logProgress(ctx, `it is not known whether a delivery is due: ${work.failure.message}`);
        return false;
      }

      const isNew = work.value.some((each) => !knownWork.has(each));
      knownWork = new Set(work.value);
      return isNew;
    },
    getWaitSeconds() {
      const now = clock.now();
      const waiting = members.filter((member) => isDeliveryEnabled(member) && !isDeliveryDue(member, now));
      const retries = waiting.flatMap(({ retry }) => (retry === null ? [] : Date.parse(retry.at) - now.getTime()));
      return Math.min(getWatchSeconds(ctx), ...retries.map((ms) => Math.ceil(ms / 1000)));
    },
  };
}

/** Names what is due for a member. Each of its versions has new names, because it may ask for something else. */
function listMemberWork(member: Member, now: Date): string[] {
  const version = `${member.member} ${member.n}`;
  const work: string[] = [];
  if (isDeliveryDue(member, now)) work.push(`deliver ${version}`);
  // A check that fails again may write a version, which is no new request.
  if (needsDestinationCheck(member))
    work.push(`check ${member.member} ${member.what === 'ask' ? member.n : member.since}`);
  return work;
}
