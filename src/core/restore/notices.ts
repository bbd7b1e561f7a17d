import * as z from 'zod';

/** Something that a person must know about a recovered node. Programs read `code`, and people read `message`. */
export const Notice = z.object({
  code: z.enum([
    // Before the first change
    'DUPLICATE_PAYMENTS',
    'PRUNING_WINDOW_PASSED',
    'PRUNING_NOT_CHECKED',
    'WALLET_USERS_MUST_WAIT',
    'SYNCHRONIZER_REFUSES',
    'CONTRACTS_EXPORTED',
    'APP_KEPT',
    'APP_RECORDS_LOST',
    // Before it, or at the end
    'APP_MUST_RECONCILE',
    // At the end
    'APP_RESUMES',
    'APP_OFFSET_UNKNOWN',
    'APP_PAYMENTS_OFF',
    'APP_NOT_READING',
    'APP_NOT_CHECKED',
    'PRUNING_SUSPENDED',
    'WALLET_USER_LOCKED_OUT',
    'WALLET_PARTY_UNKNOWN',
    'WALLET_NOT_RECOVERED',
    'SPOOL_OFF',
    'STORAGE_LOADING',
  ]),
  node: z.string(),
  message: z.string(),
  /** For a notice about an app: its component, and the offset at which it has stayed, or after which it resumes. */
  component: z.string().optional(),
  offset: z.string().optional(),
  /** For `APP_PAYMENTS_OFF`: the record time that the app must ingest before it pays again. */
  until: z.string().optional(),
});
export type Notice = z.infer<typeof Notice>;

/** How a wallet user of Splice gets their party back. */
export const WalletBinding = z.object({
  node: z.string(),
  user: z.string(),
  /** The party that has the user's coins. */
  party: z.string(),
  /** The user's own call of `/v0/register` gives the same party. */
  mayRegister: z.boolean(),
  /** Set if the user has registered, and got this other party. The call works only once that user is deleted. */
  wrongParty: z.string().optional(),
  /** Binds the user to the party. It needs the token of the validator app's own user. */
  call: z.object({
    method: z.literal('POST'),
    url: z.string(),
    body: z.object({ name: z.string(), party_id: z.string() }),
  }),
  /** The same call for a shell that has the token in `ADMIN_TOKEN`. */
  command: z.string(),
});
export type WalletBinding = z.infer<typeof WalletBinding>;

/** What only a finished recovery can know. */
export interface RunFindings {
  readonly notices: readonly Notice[];
  readonly wallets?: readonly WalletBinding[];
}

export const mergeFindings = (all: readonly RunFindings[]): Required<RunFindings> => ({
  notices: all.flatMap(({ notices }) => notices),
  wallets: all.flatMap(({ wallets = [] }) => wallets),
});
