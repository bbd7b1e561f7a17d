import { expect } from '@jest/globals';
import type { Notice, WalletBinding } from '#core/restore/notices.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { ADMIN_USER } from './config.ts';
import { callUntil, callUntilAccepted, callValidator, readBalance } from './wallet-api.ts';

export interface WalletUser {
  readonly name: string;
  readonly party: string;
}

/** What the product has said about wallet users. */
export interface WalletAdvice {
  readonly wallets?: readonly WalletBinding[] | undefined;
  readonly notices?: readonly Notice[] | undefined;
}

const POLL_MS = 1000;

async function onboard(name: string, caller: string, path: string, body: object): Promise<WalletUser> {
  const { party_id: party } = await callUntilAccepted<{ party_id: string }>(caller, path, body);
  return { name, party };
}

export const register = (name: string): Promise<WalletUser> => onboard(name, name, 'v0/register', {});

/** The administrator gives a user a party that exists, or one with a name of the administrator's choice. */
export const bind = (name: string, party: string): Promise<WalletUser> =>
  onboard(name, ADMIN_USER, 'v0/admin/users', { name, party_id: party, createPartyIfMissing: true });

export async function offboard({ name }: WalletUser): Promise<void> {
  await callUntil([200, 404], ADMIN_USER, `v0/admin/users/offboard?username=${name}`, {});
}

/** Only a DevNet gives coins away. */
export async function tap({ name }: WalletUser, dollars: number): Promise<void> {
  const before = await readBalance(name);
  await callUntilAccepted(name, 'v0/wallet/tap', { amount: String(dollars) });
  await pollUntilDefined(async () => (await readBalance(name)) > before || undefined, `the coins of ${name}`, POLL_MS);
}

/** Whether the validator still refuses the user after the few seconds in which it starts their wallet. */
async function isLockedOut({ name }: WalletUser): Promise<boolean> {
  return (await callUntil([200, 403], name, 'v0/wallet/balance')).status === 403;
}

/**
 * Gives each user their party back as the product advises. The administrator's own records are used only if the product
 * has said that it cannot know a party. Resolves to a summary for the report.
 */
export async function followWalletAdvice(users: readonly WalletUser[], advice: WalletAdvice): Promise<string> {
  const { wallets = [], notices = [] } = advice;
  for (const { user, mayRegister, call } of wallets) {
    if (mayRegister) await register(user);
    else await callUntilAccepted(ADMIN_USER, new URL(call.url).pathname.replace('/api/validator/', ''), call.body);
  }

  const unnamed: WalletUser[] = [];
  for (const user of users.filter(({ name }) => wallets.every((wallet) => wallet.user !== name)))
    if (await isLockedOut(user)) unnamed.push(user);
  const names = unnamed.map(({ name }) => name).join(', ');
  if (unnamed.length > 0 && notices.every(({ code }) => code !== 'WALLET_PARTY_UNKNOWN'))
    throw new Error(`the product has not said that these users are locked out: ${names}`);

  for (const { name, party } of unnamed)
    await callUntilAccepted(ADMIN_USER, 'v0/admin/users', { name, party_id: party });
  return `${wallets.length} users bound as printed, ${unnamed.length} from own records`;
}

export async function expectSameParties(users: readonly WalletUser[]): Promise<void> {
  for (const { name, party } of users) {
    await readBalance(name);
    const { text } = await callValidator(name, 'v0/wallet/user-status');
    expect({ name, party: JSON.parse(text).party_id }).toEqual({ name, party });
  }
}
