import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { fetchUsersDocument } from './capture.ts';
import {
  describeAddedOrChangedResources,
  findMissingResources,
  formatMissing,
  formatMissingResources,
  type MissingResources,
} from './compare.ts';
import type { Party, UsersDocument } from './document.ts';
import { LedgerApiFailed, NotImported, OtherParticipant } from './errors.ts';
import type { LedgerApi } from './ledger-api.ts';
import { fetchSynchronizerTimes } from './times.ts';

/** The result of restoring captured users to a running participant. */
export interface RestoreUsersResult {
  /** The resources that were missing at the start and that the API can create. */
  readonly missing: MissingResources;
  /** One line for each resource that was created. */
  readonly created: readonly string[];
  /** One line for each resource that could not be created, with the reason. */
  readonly failed: readonly string[];
  /** Steps that an operator must do by hand. */
  readonly byHand: readonly string[];
  /** Resources that exist but differ from the capture. They are left unchanged. */
  readonly differs: readonly string[];
}

export interface RestoreUsersOptions {
  /** Compare only, and create nothing. */
  readonly dryRun: boolean;
  /** The operator confirms that the participant has caught up. Used only if the API reports no synchronizer times. */
  readonly caughtUp: boolean;
  /** The document is an old participant's export. */
  readonly isExport?: boolean;
  readonly now: () => Date;
}

/**
 * Creates the captured resources that a running participant is missing. Changes and removes nothing, so it is safe to
 * rerun after an interruption. Rejects with `OtherParticipant`, `NotImported`, or an error of `LedgerApi`.
 */
export async function restoreMissingResources(
  api: LedgerApi,
  document: UsersDocument,
  { dryRun, caughtUp, isExport = false, now }: RestoreUsersOptions,
): Promise<RestoreUsersResult> {
  const running = await fetchUsersDocument(api, now);
  const captured = isExport ? adoptExport(document, running) : document;
  if (running.participant !== captured.participant) {
    throw new OtherParticipant(running.participant, captured.participant);
  }
  const absent = findMissingResources(running, captured);
  const findBlocker =
    absent.parties.length === 0 ? () => undefined : await createPartyBlockerCheck(api, running, captured, caughtUp);
  const byHand = [...absent.parties.flatMap((party) => findBlocker(party) ?? []), ...formatMissingResources(absent)];
  const missing = { ...absent, parties: absent.parties.filter((party) => findBlocker(party) === undefined) };
  const { created, failed } = dryRun ? NOTHING : await createMissingResources(api, missing, running);
  return { missing, created, failed, byHand, differs: describeAddedOrChangedResources(running, captured) };
}

const NOTHING = { created: [], failed: [] };

/**
 * Only an import may host an export's parties, because they need their contracts. A participant that hosts none of them
 * may be a stranger, who must not get these users.
 */
function adoptExport(exported: UsersDocument, running: UsersDocument): UsersDocument {
  const hosted = new Set(running.parties.map(({ party }) => party));
  if (!exported.parties.some(({ party }) => hosted.has(party))) throw new NotImported(running.participant);
  return { ...running, identityProviders: exported.identityProviders, users: exported.users };
}

/** Returns a function that explains why a party cannot be created through the API, or gives undefined if it can. */
async function createPartyBlockerCheck(
  api: LedgerApi,
  { participant, synchronizers }: UsersDocument,
  { at }: UsersDocument,
  caughtUp: boolean,
): Promise<(party: Party) => string | undefined> {
  const namespace = getNamespace(participant);
  const times = await fetchSynchronizerTimes(api);
  const isBehind =
    times?.some(({ isConnected, value }) => isConnected && Number(value) < Date.parse(at) * 1000) ?? !caughtUp;
  const when =
    times === undefined ? 'with --caught-up after `restore check PLAN --wait`' : 'after `restore await-dedup`';
  return ({ party }) => {
    // A synchronizer knows its parties, and the participant learns of them again while it catches up.
    const mayComeBack = isBehind ? `party ${party}: may come back by itself; run this again ${when}` : undefined;
    if (getNamespace(party) !== namespace) {
      if (synchronizers.length === 0)
        return `party ${party}: may come back by itself; connect the participant, and run this again ${when}`;
      return mayComeBack ?? `party ${party}: its keys are elsewhere, and its owner must host it here again`;
    }
    if (synchronizers.length !== 1) {
      return `party ${party}: the participant is connected to ${synchronizers.length} synchronizers; allocate it on the right one`;
    }
    return mayComeBack;
  };
}

const getNamespace = (partyOrParticipantId: string): string =>
  partyOrParticipantId.slice(partyOrParticipantId.lastIndexOf('::') + 2);

const CREATE_CONCURRENCY = 4;

interface CreationOutcomes {
  readonly created: string[];
  readonly failed: string[];
}

/** Users come last, because their rights name parties and identity providers. */
async function createMissingResources(
  api: LedgerApi,
  missing: MissingResources,
  { synchronizers }: UsersDocument,
): Promise<CreationOutcomes> {
  const done: CreationOutcomes = { created: [], failed: [] };
  const createAll = async <Item>(
    items: readonly Item[],
    describeItem: (item: Item) => string,
    createResource: (item: Item) => unknown,
  ) => {
    const createOne = async (item: Item) => {
      try {
        await createResource(item);
        done.created.push(describeItem(item));
      } catch (error) {
        if (!(error instanceof LedgerApiFailed)) throw error;
        done.failed.push(`${describeItem(item)}: ${error.message}`);
      }
    };
    await mapConcurrent(items, createOne, CREATE_CONCURRENCY);
  };
  await createAll(missing.identityProviders, formatMissing.identityProvider, (provider) =>
    api.create('/v2/idps', { identityProviderConfig: { isDeactivated: false, audience: '', ...provider } }),
  );
  const synchronizerId = synchronizers[0]?.synchronizerId ?? '';
  await createAll(missing.parties, formatMissing.party, ({ party, identityProviderId = '', localMetadata }) =>
    api.create('/v2/parties', {
      partyIdHint: party.slice(0, party.lastIndexOf('::')),
      identityProviderId,
      synchronizerId,
      userId: '',
      localMetadata: addMetadataDefaults(localMetadata),
    }),
  );
  await createAll(missing.users, formatMissing.user, ({ user, rights }) =>
    api.create('/v2/users', {
      user: { ...EMPTY_USER, ...user, metadata: addMetadataDefaults(user['metadata']) },
      rights,
    }),
  );
  await createAll(missing.rights, formatMissing.rights, ({ user: { id, identityProviderId = '' }, rights }) =>
    api.create(`/v2/users/${encodeURIComponent(id)}/rights`, { userId: id, identityProviderId, rights }),
  );
  return done;
}

/** Defaults for a new user, because Canton 3.4 requires every field. */
const EMPTY_USER = { primaryParty: '', isDeactivated: false, identityProviderId: '' };

const addMetadataDefaults = (capturedMetadata: unknown): object => ({
  resourceVersion: '',
  annotations: {},
  ...(capturedMetadata as object),
});
