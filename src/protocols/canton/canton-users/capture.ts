import type { z } from 'zod';
import { toInstant } from '#core/names.ts';
import { isObject } from '#core/parsing/json.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { FetchPorts } from '../../contracts/fetched.ts';
import {
  type Party,
  parseUsersDocument,
  toParticipantIdentityReading,
  USERS_CONTENT,
  type UsersDocument,
} from './document.ts';
import { type ApiNode, CALL_CONCURRENCY, createLedgerApi, type LedgerApi } from './ledger-api.ts';
import { IdentityProviders, Packages, ParticipantId, Parties, Rights, Synchronizers, Users } from './responses.ts';

/** Fetches a participant's users, rights and parties, and stores them as one JSON document. */
export async function captureUsers(node: ApiNode, ports: FetchPorts): Promise<Captured> {
  const startedAt = toInstant(ports.now());
  const document = await fetchUsersDocument(createLedgerApi(node, ports), ports.now);
  const bytes = Buffer.from(JSON.stringify(document));
  // Parse the document first, so that an unreadable one is never stored.
  parseUsersDocument(bytes);
  const artifact = await ports.store(bytes, { name: '.json', content: USERS_CONTENT });
  return {
    startedAt,
    endedAt: toInstant(ports.now()),
    artifacts: [artifact],
    reading: toParticipantIdentityReading(document),
    versions: {},
    notes: buildResourceCountNotes(document),
  };
}

/** Package ids are sorted and empty fields are removed, because Canton versions differ in both. */
export async function fetchUsersDocument(api: LedgerApi, now: () => Date): Promise<UsersDocument> {
  const { participantId } = await api.get('/v2/parties/participant-id', ParticipantId);
  const { identityProviderConfigs } = await api.get('/v2/idps', IdentityProviders);
  const users = await fetchUsersWithRights(api);
  const { packageIds } = await api.get('/v2/packages', Packages);
  const { connectedSynchronizers } = await api.get('/v2/state/connected-synchronizers', Synchronizers);
  const parties = await fetchLocalParties(api, ['', ...identityProviderConfigs.map((each) => each.identityProviderId)]);
  return {
    format: 'ledgerhold/canton-users/1',
    participant: participantId.startsWith('PAR::') ? participantId : `PAR::${participantId}`,
    at: toInstant(now()),
    identityProviders: identityProviderConfigs.map(normalizeResource),
    users,
    parties,
    packages: packageIds.toSorted(),
    synchronizers: connectedSynchronizers,
  };
}

async function fetchUsersWithRights(api: LedgerApi): Promise<UsersDocument['users']> {
  const readRights = async (user: z.infer<typeof Users>['users'][number]) => {
    const response = await api.find(`/v2/users/${encodeURIComponent(user.id)}/rights`, Rights);
    // The user was deleted after it was listed.
    return response === undefined ? [] : [{ user: normalizeResource(user), rights: response.rights }];
  };
  const all: UsersDocument['users'] = [];
  for await (const { users } of api.listPages('/v2/users', Users)) {
    for (const each of await mapConcurrent(users, readRights, CALL_CONCURRENCY)) all.push(...each);
  }
  return all;
}

/** The API lists all parties of the network, but marks as local only those of the queried identity provider. */
async function fetchLocalParties(api: LedgerApi, identityProviders: readonly string[]): Promise<Party[]> {
  const local = new Map<string, Party>();
  for (const provider of identityProviders) {
    const path = provider === '' ? '' : `?identity-provider-id=${encodeURIComponent(provider)}`;
    for await (const { partyDetails } of api.listPages(`/v2/parties${path}`, Parties)) {
      for (const party of partyDetails) if (party.isLocal === true) local.set(party.party, normalizeResource(party));
    }
  }
  return [...local.values()];
}

/** Recursively removes `resourceVersion` and empty fields. */
function normalizeResource<Resource extends object>(resource: Resource): Resource {
  const fields = Object.entries(resource).flatMap(([name, value]) => {
    const normalized = isObject(value) ? normalizeResource(value) : value;
    return name === 'resourceVersion' || isEmptyOrFalse(normalized) ? [] : [[name, normalized] as const];
  });
  return Object.fromEntries(fields) as Resource;
}

const isEmptyOrFalse = (value: unknown): boolean =>
  [undefined, null, '', false].includes(value as string) || (isObject(value) && Object.keys(value).length === 0);

/** Returns only counts, because the receipt is not encrypted. */
const buildResourceCountNotes = ({
  users,
  parties,
  packages,
  identityProviders,
}: UsersDocument): Record<string, string> => ({
  users: String(users.length),
  parties: String(parties.length),
  packages: String(packages.length),
  identityProviders: String(identityProviders.length),
});
