import type { Notice, WalletBinding } from '#core/restore/notices.ts';
import {
  ADMIN_TOKEN_HINT,
  buildWalletBinding,
  formatBindingTemplate,
  formatRegistration,
  formatUsers,
  sortByUser,
  WALLETS_SQL,
  type WalletHost,
  WHY_NOT_REGISTER,
} from '../wallet-users.ts';
import type { AppRecords } from './app-records.ts';
import type { ManualStep } from './deployment.ts';

/** How the wallet users of a new participant get their parties back. The network does not return their wallets. */
export interface WalletRecovery {
  /** Those with another party than the operator's. Undefined if the app's records could not be read. */
  readonly users: string[] | undefined;
  readonly bindings: WalletBinding[];
  readonly notices: readonly Notice[];
  readonly steps: readonly ManualStep[];
}

export function planWalletRecovery(host: WalletHost, app: AppRecords, ownParty: string): WalletRecovery {
  const wallets = sortByUser(app.wallets);
  const ordinary = wallets.filter(({ party }) => party !== ownParty);
  // Splice binds the operator's user from its settings. If the party has several, we cannot tell which that is.
  const hasOneOperator = wallets.length - ordinary.length <= 1;
  const bindings = (hasOneOperator ? ordinary : wallets).map((wallet) => buildWalletBinding(host, wallet));

  return {
    users: wallets.length === 0 ? undefined : ordinary.map(({ user }) => user),
    bindings,
    notices: listNotices(host, app),
    steps: [...buildBindingSteps(host, bindings), buildLookupStep(host, wallets.length > 0)],
  };
}

function listNotices({ node }: WalletHost, { wallets, foreignWallets, found }: AppRecords): Notice[] {
  const unknown =
    wallets.length === 0
      ? `The parties of the wallet users are not known (${found}).`
      : 'The party of a wallet user who was onboarded after the backup may not be known.';
  const notices: Notice[] = [
    {
      code: 'WALLET_PARTY_UNKNOWN',
      node,
      message: `Let no wallet user register before the steps say so, or they may get an empty wallet. ${WHY_NOT_REGISTER}. ${unknown}`,
    },
  ];
  if (foreignWallets.length === 0) return notices;

  const message = `These users have a party that these identities do not control, so their wallets do not come back: ${formatUsers(sortByUser(foreignWallets))}.`;
  return [...notices, { code: 'WALLET_NOT_RECOVERED', node, message }];
}

function buildBindingSteps(host: WalletHost, bindings: readonly WalletBinding[]): ManualStep[] {
  const { derived = [], named = [] } = Object.groupBy(bindings, ({ mayRegister }) =>
    mayRegister ? 'derived' : 'named',
  );
  const steps = [
    {
      title: `When the app is ready, bind these wallet users to their parties: ${formatUsers(named)}. They must not register. ${ADMIN_TOKEN_HINT}:`,
      lines: named.map(({ command }) => command),
    },
    {
      title: `When the app is ready, bind these wallet users to their parties: ${formatUsers(derived)}. They get the same party also by registering with their own token: \`${formatRegistration(host)}\`. ${ADMIN_TOKEN_HINT}:`,
      lines: derived.map(({ command }) => command),
    },
  ];
  return steps.filter(({ lines }) => lines.length > 0);
}

const buildLookupStep = (host: WalletHost, areSomeKnown: boolean): ManualStep => ({
  title: `Find the party of ${areSomeKnown ? 'any other wallet user' : 'each wallet user'} except the operator in your own records, or with \`${WALLETS_SQL}\` in a copy of the old app’s database. When the app is ready, bind the user with \`${formatBindingTemplate(host)}\`. ${ADMIN_TOKEN_HINT}.`,
  lines: [],
});
