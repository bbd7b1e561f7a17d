import pLimit from 'p-limit';
import { usersNow } from './capture.ts';
import { differences, handLinesOf, lineOf, type Missing, missingIn } from './compare.ts';
import type { Party, UsersDocument } from './document.ts';
import { LedgerApiFailed, OtherParticipant } from './errors.ts';
import type { LedgerApi } from './ledger-api.ts';
import { synchronizerTimes } from './times.ts';

/** The captured list against a running participant. */
export interface PutBackUsers {
  /** What the API can create, as it was at the start. */
  readonly missing: Missing;
  /** One line each, as `linesOf` has them. */
  readonly created: readonly string[];
  /** What failed, and why. */
  readonly failed: readonly string[];
  /** What only a person can do. */
  readonly byHand: readonly string[];
  /** What is there, but not as it was captured. Nothing of it was changed. */
  readonly differs: readonly string[];
}

export interface PutBackOptions {
  /** Only compares. */
  readonly dryRun: boolean;
  /** A person’s word that the participant has read its synchronizer up to now. It counts only if the API does not say it. */
  readonly caughtUp: boolean;
  readonly now: () => Date;
}

/**
 * Creates what a running participant lacks of a captured list. Changes and removes nothing, so that it can be done again
 * after an interruption. Rejects with `OtherParticipant`, or an error of `LedgerApi`.
 */
export async function putBackUsers(
  api: LedgerApi,
  captured: UsersDocument,
  { dryRun, caughtUp, now }: PutBackOptions,
): Promise<PutBackUsers> {
  const running = await usersNow(api, now);
  if (running.participant !== captured.participant) {
    throw new OtherParticipant(running.participant, captured.participant);
  }
  const lacks = missingIn(running, captured);
  const obstacle = lacks.parties.length === 0 ? () => undefined : await obstacleTo(api, running, captured, caughtUp);
  const byHand = [...lacks.parties.flatMap((party) => obstacle(party) ?? []), ...handLinesOf(lacks)];
  const missing = { ...lacks, parties: lacks.parties.filter((party) => obstacle(party) === undefined) };
  const { created, failed } = dryRun ? NOTHING : await create(api, missing, running);
  return { missing, created, failed, byHand, differs: differences(running, captured) };
}

const NOTHING = { created: [], failed: [] };

/** Why the API cannot create a party, as a sentence. */
async function obstacleTo(
  api: LedgerApi,
  { participant, synchronizers }: UsersDocument,
  { at }: UsersDocument,
  caughtUp: boolean,
): Promise<(party: Party) => string | undefined> {
  const namespace = namespaceOf(participant);
  const times = await synchronizerTimes(api);
  const isBehind =
    times?.some(({ isConnected, value }) => isConnected && Number(value) < Date.parse(at) * 1000) ?? !caughtUp;
  const when =
    times === undefined ? 'with --caught-up after `restore check PLAN --wait`' : 'after `restore await-dedup`';
  return ({ party }) => {
    if (namespaceOf(party) !== namespace)
      return `party ${party}: its keys are elsewhere, and its owner must host it here again`;
    if (synchronizers.length !== 1) {
      return `party ${party}: the participant is connected to ${synchronizers.length} synchronizers; allocate it on the right one`;
    }
    // A synchronizer knows its parties, and the participant learns of them again while it catches up.
    return isBehind ? `party ${party}: may come back by itself; run this again ${when}` : undefined;
  };
}

const namespaceOf = (id: string): string => id.slice(id.lastIndexOf('::') + 2);

const AT_ONCE = 4;

interface Created {
  readonly created: string[];
  readonly failed: string[];
}

/** Users come last, because their rights name parties and identity providers. */
async function create(api: LedgerApi, missing: Missing, { synchronizers }: UsersDocument): Promise<Created> {
  const limit = pLimit(AT_ONCE);
  const done: Created = { created: [], failed: [] };
  const each = async <Item>(items: readonly Item[], lineOf: (item: Item) => string, act: (item: Item) => unknown) => {
    const work = async (item: Item) => {
      try {
        await act(item);
        done.created.push(lineOf(item));
      } catch (error) {
        if (!(error instanceof LedgerApiFailed)) throw error;
        done.failed.push(`${lineOf(item)}: ${error.message}`);
      }
    };
    try {
      await Promise.all(items.map((item) => limit(work, item)));
    } finally {
      // After a failure that is not about one item, nothing more is asked.
      limit.clearQueue();
    }
  };
  await each(missing.identityProviders, lineOf.identityProvider, (provider) =>
    api.create('/v2/idps', { identityProviderConfig: { isDeactivated: false, audience: '', ...provider } }),
  );
  const synchronizerId = synchronizers[0]?.synchronizerId ?? '';
  await each(missing.parties, lineOf.party, ({ party, identityProviderId = '', localMetadata }) =>
    api.create('/v2/parties', {
      ...{ partyIdHint: party.slice(0, party.lastIndexOf('::')), identityProviderId, synchronizerId, userId: '' },
      localMetadata: metadataOf(localMetadata),
    }),
  );
  await each(missing.users, lineOf.user, ({ user, rights }) =>
    api.create('/v2/users', { user: { ...EMPTY_USER, ...user, metadata: metadataOf(user['metadata']) }, rights }),
  );
  await each(missing.rights, lineOf.rights, ({ user: { id, identityProviderId = '' }, rights }) =>
    api.create(`/v2/users/${encodeURIComponent(id)}/rights`, { userId: id, identityProviderId, rights }),
  );
  return done;
}

/** Canton 3.4 demands every field. */
const EMPTY_USER = { primaryParty: '', isDeactivated: false, identityProviderId: '' };

const metadataOf = (captured: unknown): object => ({ resourceVersion: '', annotations: {}, ...(captured as object) });
