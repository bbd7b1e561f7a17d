import { type Methods, Refusal } from './refusal.ts';

/** Calls that a locked wallet refuses. */
const NEED_KEYS = new Set(['dumpprivkey', 'dumpwallet', 'importprivkey', 'importwallet', 'sendassetfrom', 'publish']);

export interface WalletLock {
  readonly methods: Methods;
  /** What `getinfo` and `getwalletinfo` add. */
  shown(): { readonly unlocked_until?: number };
  /** Throws a `Refusal` for a call that needs the keys of a locked wallet. */
  guard(method: string): void;
}

/** A wallet with a passphrase starts locked. */
export function makeWalletLock(passphrase: string | undefined): WalletLock {
  let until = 0;
  const now = (): number => Math.floor(Date.now() / 1000);
  const getUnlockExpiry = (): number => (until < now() ? 0 : until);
  return {
    methods: {
      walletpassphrase: (given, seconds) => {
        if (passphrase === undefined) throw new Refusal(-15, 'Error: running with an unencrypted wallet');
        if (given !== passphrase) throw new Refusal(-14, 'Error: The wallet passphrase entered was incorrect.');
        // Also in place of a later time.
        until = now() + Number(seconds);
      },
      walletlock: () => {
        until = 0;
      },
    },
    shown: () => (passphrase === undefined ? {} : { unlocked_until: getUnlockExpiry() }),
    guard: (method) => {
      if (passphrase === undefined || getUnlockExpiry() > 0 || !NEED_KEYS.has(method)) return;
      throw new Refusal(-13, 'Error: Please enter the wallet passphrase with walletpassphrase first.');
    },
  };
}
