import pLimit from 'p-limit';
import { Instant } from '../../core/names.ts';
import type { Captured } from '../../core/sets/receipts.ts';
import type { FetchPorts } from '../fetched.ts';
import { IdentityProviders, Packages, ParticipantId, Parties, Rights, Synchronizers, Users } from './answers.ts';
import { type Party, readingOf, readUsers, USERS_CONTENT, type UsersDocument } from './document.ts';
import { type ApiNode, CALLS_AT_ONCE, type LedgerApi, ledgerApi } from './ledger-api.ts';

/** Captures what a participant knows of its users. */
export async function captureUsers(node: ApiNode, ports: FetchPorts): Promise<Captured> {
  const startedAt = instant(ports.now());
  const document = await usersNow(ledgerApi(node, ports), ports.now);
  const bytes = Buffer.from(JSON.stringify(document));
  // Store only what can be read again.
  readUsers(bytes);
  const artifact = await ports.store(bytes, { name: '.json', content: USERS_CONTENT });
  return {
    ...{ startedAt, endedAt: instant(ports.now()), artifacts: [artifact] },
    ...{ reading: readingOf(document), versions: {}, notes: notesOf(document) },
  };
}

/** Asks a participant. The lists are sorted, and resources have no empty fields, because versions differ in them. */
export async function usersNow(api: LedgerApi, now: () => Date): Promise<UsersDocument> {
  const { participantId } = await api.get('/v2/parties/participant-id', ParticipantId);
  const { identityProviderConfigs } = await api.get('/v2/idps', IdentityProviders);
  const users = await usersOf(api);
  const { packageIds } = await api.get('/v2/packages', Packages);
  const { connectedSynchronizers } = await api.get('/v2/state/connected-synchronizers', Synchronizers);
  const parties = await partiesOf(api, ['', ...identityProviderConfigs.map((each) => each.identityProviderId)]);
  return {
    format: 'ledgerhold/canton-users/1',
    participant: participantId.startsWith('PAR::') ? participantId : `PAR::${participantId}`,
    at: instant(now()),
    identityProviders: identityProviderConfigs.map(settled),
    users,
    parties,
    packages: packageIds.toSorted(),
    synchronizers: connectedSynchronizers,
  };
}

async function usersOf(api: LedgerApi): Promise<UsersDocument['users']> {
  const limit = pLimit(CALLS_AT_ONCE);
  const all: UsersDocument['users'] = [];
  try {
    for await (const { users } of api.pages('/v2/users', Users)) {
      const found = await Promise.all(
        users.map((user) =>
          limit(async () => {
            const answer = await api.find(`/v2/users/${encodeURIComponent(user.id)}/rights`, Rights);
            // Somebody has deleted the user since the list.
            return answer === undefined ? [] : [{ user: settled(user), rights: answer.rights }];
          }),
        ),
      );
      for (const each of found) all.push(...each);
    }
    return all;
  } finally {
    // After a failure nothing more is asked.
    limit.clearQueue();
  }
}

/** The API lists all parties of the network, and calls local only those of the identity provider that it is asked for. */
async function partiesOf(api: LedgerApi, identityProviders: readonly string[]): Promise<Party[]> {
  const local = new Map<string, Party>();
  for (const provider of identityProviders) {
    const path = provider === '' ? '' : `?identity-provider-id=${encodeURIComponent(provider)}`;
    for await (const { partyDetails } of api.pages(`/v2/parties${path}`, Parties)) {
      for (const party of partyDetails) if (party.isLocal === true) local.set(party.party, settled(party));
    }
  }
  return [...local.values()];
}

/** Without the participant's own version of the resource, and without empty fields. */
function settled<Resource extends object>(resource: Resource): Resource {
  const fields = Object.entries(resource).flatMap(([name, value]) => {
    const kept = isObject(value) ? settled(value) : value;
    return name === 'resourceVersion' || isEmpty(kept) ? [] : [[name, kept] as const];
  });
  return Object.fromEntries(fields) as Resource;
}

const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const isEmpty = (value: unknown): boolean =>
  [undefined, null, '', false].includes(value as string) || (isObject(value) && Object.keys(value).length === 0);

/** For the receipt, which anybody may read: numbers alone. */
const notesOf = ({ users, parties, packages, identityProviders }: UsersDocument): Record<string, string> => ({
  users: String(users.length),
  parties: String(parties.length),
  packages: String(packages.length),
  identityProviders: String(identityProviders.length),
});

const instant = (at: Date): Instant => Instant.parse(at.toISOString());
