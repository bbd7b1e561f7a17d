import type { DatabaseUsers, UserParty } from '#core/aws/probe.ts';
import { readOrElse } from '#core/errors.ts';
import { COMPARED_IDENTITY } from '#core/restore/notes/databases.ts';
import type { Notice, RunFindings, WalletBinding } from '#core/restore/notices.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import type { SpliceNode } from '#protocols/canton/splice/schema.ts';
import {
  ADMIN_TOKEN_HINT,
  buildWalletBinding,
  deriveParty,
  formatBindingTemplate,
  formatName,
  formatRegistration,
  formatUsers,
  sortByUser,
  WALLETS_SQL,
  type WalletHost,
  WHY_NOT_REGISTER,
} from '#protocols/canton/splice/wallet-users.ts';
import { hasAppCaughtUp } from './app-reading.ts';
import { listParticipantApps, type ParticipantApps, readUsers, restoresParticipant } from './apps.ts';

// A wallet is a contract, which the app receives again from the ledger. Its user exists only in the participant's
// database, and is lost if it was created after the backup.

export const buildWalletNotice = ({ name }: RecoveredNode): Notice => ({
  code: 'WALLET_USERS_MUST_WAIT',
  node: name,
  message: `Wallet users of ${name} who were onboarded after the restored state will get 403. Tell them not to register again, which can give them another party: \`restore run\` ends with the call for each.`,
});

/** The output of an execution may have 256 kB, and each user takes about 1.5 kB. */
const MAX_WALLETS_IN_WORKFLOW = 50;

/** Finds the wallet users whom the restored participant lacks, and says how each gets their party back. */
export async function findLockedOutUsers(run: RunState, node: RecoveredNode): Promise<RunFindings> {
  const [group] = listParticipantApps(node);
  if (group === undefined || !restoresParticipant(node)) return { notices: [] };

  const identity = run.notes.get(COMPARED_IDENTITY, `${node.name}/${group.participant.component}`);
  const host: WalletHost = {
    node: node.name,
    url: (node.config as SpliceNode | undefined)?.identities.url,
    namespace: identity?.split('::').at(-1) || undefined,
  };

  return readOrElse(
    () => readLockedOutUsers(run, node, group, host),
    (failure) => ({ notices: [toUnknownNotice(host, failure.message)] }),
  );
}

async function readLockedOutUsers(
  run: RunState,
  node: RecoveredNode,
  group: ParticipantApps,
  host: WalletHost,
): Promise<RunFindings> {
  const wallets: UserParty[] = [];
  let doubt: string | undefined = 'the wallets could not be read from its app’s database';
  for (const app of group.apps) {
    // In this order, the list has all that the app had read when it was seen to have caught up.
    const hasCaughtUp = await hasAppCaughtUp(run, node, app.component);
    const walletParties = (await readUsers(run.ctx, node, app))?.walletParties;
    if (walletParties === undefined) continue;
    wallets.push(...walletParties);
    doubt = hasCaughtUp ? undefined : 'its app was not seen to catch up, so it may not know them all yet';
  }

  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without `ledger`, the result has a notice that says so
  const users = (await readUsers(run.ctx, node, group.participant)) ?? {};
  const affected = selectAffected(host, wallets, users);
  const listed = run.ctx.invocation === undefined ? affected : affected.slice(0, MAX_WALLETS_IN_WORKFLOW);
  if (users.ledger === undefined) doubt ??= 'the users of its participant could not be read';
  if (listed.length < affected.length) doubt ??= `only ${listed.length} of ${affected.length} fit into this result`;

  const notices = describeBindings(host, listed, users.ledger !== undefined);
  return { wallets: listed, notices: doubt === undefined ? notices : [...notices, toUnknownNotice(host, doubt)] };
}

/** Those whom registering would harm come first. Without the participant's users, they are the only ones listed. */
function selectAffected(host: WalletHost, wallets: readonly UserParty[], users: DatabaseUsers): WalletBinding[] {
  const existing = users.ledger && new Set(users.ledger);
  const primaryParties = new Map(users.primaryParties?.map(({ user, party }) => [user, party]));

  const affected = sortByUser(wallets).flatMap((wallet): WalletBinding[] => {
    const binding = buildWalletBinding(host, wallet);
    if (existing === undefined) return binding.mayRegister ? [] : [binding];
    if (!existing.has(wallet.user)) return [binding];

    const derived = host.namespace && deriveParty(wallet.user, host.namespace);
    const hasRegistered = derived !== undefined && primaryParties.get(wallet.user) === derived;
    return hasRegistered && !binding.mayRegister ? [{ ...binding, wrongParty: derived }] : [];
  });
  return affected.toSorted((a, b) => Number(a.mayRegister) - Number(b.mayRegister));
}

function describeBindings(host: WalletHost, bindings: readonly WalletBinding[], isCertain: boolean): Notice[] {
  if (bindings.length === 0) return [];

  const state = isCertain ? 'get 403' : 'get 403 if they were onboarded after the restored state';
  const mayRegister = bindings.filter((binding) => binding.mayRegister);
  const registration = `These get the same party also by registering with their own token: ${formatUsers(mayRegister)}. \`${formatRegistration(host)}\``;
  const messages = [
    `These wallet users of ${host.node} ${state}: ${formatUsers(bindings)}. Bind each to their party with its call below. ${ADMIN_TOKEN_HINT}.`,
    ...bindings.map(describeBinding),
    ...(mayRegister.length === 0 ? [] : [registration]),
  ];
  return messages.map((message) => ({ code: 'WALLET_USER_LOCKED_OUT', node: host.node, message }));
}

function describeBinding({ user, party, mayRegister, wrongParty, command }: WalletBinding): string {
  const owner = `${formatName(user)} has the party ${formatName(party)}`;
  if (wrongParty === undefined) return `${owner}${mayRegister ? '' : ', and must not register'}: \`${command}\``;

  const deletion = `ledger_api.users.delete(${formatName(JSON.stringify(user))})`;
  return `${owner}, but has registered and got another. Run ${deletion} in the participant’s console, and then: \`${command}\``;
}

const toUnknownNotice = (host: WalletHost, reason: string): Notice => ({
  code: 'WALLET_PARTY_UNKNOWN',
  node: host.node,
  message: `The run cannot name every locked-out wallet user of ${host.node} with their party, because ${reason}. Let no user who gets 403 register before you know their party. ${WHY_NOT_REGISTER}. When the app has caught up, \`${WALLETS_SQL}\` in its database lists the parties. Bind each such user with \`${formatBindingTemplate(host)}\`. ${ADMIN_TOKEN_HINT}.`,
});
