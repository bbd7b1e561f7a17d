import type { IncomingMessage, ServerResponse } from 'node:http';
import { type Loopback, readRequestBody, serve } from '../../support/loopback.ts';

type Fields = Record<string, unknown>;

interface PartyState {
  readonly isLocal: boolean;
  /** Its identity provider; empty for the default one. */
  readonly provider: string;
  readonly annotations: Fields;
}

/** What a participant keeps. Tests read and change it. */
export interface ParticipantState {
  readonly id: string;
  readonly users: Map<string, { user: Fields; rights: Fields[] }>;
  /** Parties of the whole network, by id. */
  readonly parties: Map<string, PartyState>;
  readonly providers: Map<string, Fields>;
  readonly packages: string[];
  readonly synchronizers: { synchronizerAlias: string; synchronizerId: string }[];
  /** The newest time of each synchronizer. Absent before Canton 3.6. */
  times?: { synchronizerId: string; recordTime: string }[];
  /** Whether an unfiltered ledger-end query returns all synchronizers or none. Canton does not specify it. */
  namesAll?: boolean;
}

export interface LedgerApiOptions {
  /** Accepted tokens. Default: every call is accepted, as without `auth-services`. */
  readonly admin?: string;
  /** A token of a user who is no administrator. */
  readonly reader?: string;
  readonly pageSize?: number;
  /** A status to answer instead, for this call. */
  readonly fault?: (method: string, path: string) => number | undefined;
}

export interface MockLedgerApi extends Loopback {
  readonly state: ParticipantState;
  /** All calls, such as `GET /v2/users`. */
  readonly calls: string[];
}

const NAMESPACE = `1220${'ab'.repeat(32)}`;
export const buildPartyId = (name: string, namespace: string = NAMESPACE): string => `${name}::${namespace}`;

export const createEmptyParticipant = (): ParticipantState => ({
  id: buildPartyId('participant'),
  users: new Map(),
  parties: new Map(),
  providers: new Map(),
  packages: [],
  synchronizers: [{ synchronizerAlias: 'global', synchronizerId: buildPartyId('global', `1220${'cd'.repeat(32)}`) }],
});

export const buildActAsRight = (party: string): Fields => ({ kind: { CanActAs: { value: { party } } } });

export function addUser({ users }: ParticipantState, id: string, rights: Fields[] = [], more: Fields = {}): void {
  users.set(id, { user: { id, primaryParty: '', isDeactivated: false, identityProviderId: '', ...more }, rights });
}

export const addParty = ({ parties }: ParticipantState, party: string, isLocal = true, provider = ''): void =>
  void parties.set(party, { isLocal, provider, annotations: {} });

class Refusal extends Error {
  readonly status: number;
  readonly code: string;
  constructor(status: number, code: string, cause = code) {
    super(cause);
    this.status = status;
    this.code = code;
  }
}

/**
 * The part of a participant's JSON Ledger API that backups use, after its OpenAPI document and its source: it lists users
 * of the default identity provider alone, and all parties of the network.
 */
export async function startLedgerApi(
  state: ParticipantState = createEmptyParticipant(),
  options: LedgerApiOptions = {},
): Promise<MockLedgerApi> {
  const calls: string[] = [];
  const server = await serve(async (request, response) => {
    const url = new URL(request.url ?? '', 'http://participant');
    calls.push(`${request.method} ${url.pathname}`);
    try {
      assertAuthorized(request, url, options);
      sendJson(response, 200, await respond(state, request, url, options.pageSize ?? 1000));
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      const { status, code, message } = error;
      sendJson(response, status, { code, cause: message, context: {}, errorCategory: 1 });
    }
  });
  return Object.assign(server, { state, calls });
}

function sendJson(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

function assertAuthorized(
  { method = '', headers }: IncomingMessage,
  url: URL,
  { admin, reader, fault }: LedgerApiOptions,
): void {
  const status = fault?.(method, url.pathname);
  if (status !== undefined) throw new Refusal(status, 'FAULT');
  if (admin === undefined || headers.authorization === `Bearer ${admin}`) return;
  if (reader !== undefined && headers.authorization === `Bearer ${reader}`) throw new Refusal(403, 'PERMISSION_DENIED');
  throw new Refusal(401, 'UNAUTHENTICATED', 'A security-sensitive error has been received');
}

async function respond(
  state: ParticipantState,
  request: IncomingMessage,
  url: URL,
  pageSize: number,
): Promise<unknown> {
  const [, , resource = '', name = '', part] = url.pathname.split('/').map(decodeURIComponent);
  const route = `${request.method} ${[resource, resource === 'users' && name !== '' ? '*' : name, part].filter(Boolean).join('/')}`;
  const page = <Item>(items: readonly Item[]) => paginate(items, Number(url.searchParams.get('pageToken')), pageSize);
  const body = async () => JSON.parse(await readRequestBody(request)) as Fields;
  switch (route) {
    case 'GET parties/participant-id':
      return { participantId: state.id };
    case 'GET idps':
      return { identityProviderConfigs: [...state.providers.values()] };
    case 'POST idps':
      return create(state.providers, 'identityProviderId', (await body())['identityProviderConfig'] as Fields);
    case 'GET packages':
      return { packageIds: state.packages };
    case 'GET state/connected-synchronizers':
      return { connectedSynchronizers: state.synchronizers };
    case 'GET state/ledger-end': {
      const asked = url.searchParams.getAll('synchronizer_id');
      const isNamed = (id: string) => (asked.length === 0 ? state.namesAll === true : asked.includes(id));
      return { offset: 42, synchronizerTimes: state.times?.filter(({ synchronizerId }) => isNamed(synchronizerId)) };
    }
    case 'GET users': {
      const own = [...state.users.values()].filter(({ user }) => user['identityProviderId'] === '');
      const { items, nextPageToken } = page(own.map(({ user }) => ({ ...user, metadata: METADATA })));
      return { users: items, nextPageToken };
    }
    case 'GET users/*/rights':
      return { rights: getUser(state, name).rights };
    case 'POST users': {
      const { user, rights } = (await body()) as { user: Fields; rights: Fields[] };
      if (state.users.has(String(user['id']))) throw new Refusal(409, 'USER_ALREADY_EXISTS');
      const { metadata: _, ...kept } = user;
      addUser(state, String(user['id']), rights, kept);
      return { user };
    }
    case 'POST users/*/rights': {
      const { rights } = (await body()) as { rights: Fields[] };
      getUser(state, name).rights.push(...rights);
      return { newlyGrantedRights: rights };
    }
    case 'GET parties': {
      const asked = url.searchParams.get('identity-provider-id') ?? '';
      const { items, nextPageToken } = page([...state.parties]);
      return { partyDetails: items.map((each) => buildPartyDetails(each, asked)), nextPageToken };
    }
    case 'POST parties': {
      const party = buildPartyId(String((await body())['partyIdHint']), state.id.split('::')[1]);
      if (state.parties.has(party)) throw new Refusal(400, 'INVALID_ARGUMENT', `Party already exists: party ${party}`);
      addParty(state, party);
      return { partyDetails: { party, isLocal: true } };
    }
    default:
      throw new Refusal(404, 'NOT_FOUND', `no route ${route}`);
  }
}

const METADATA = { resourceVersion: '0', annotations: {} };

function paginate<Item>(items: readonly Item[], from: number, size: number) {
  const end = from + size;
  return { items: items.slice(from, end), nextPageToken: end < items.length ? String(end) : '' };
}

function getUser({ users }: ParticipantState, id: string) {
  const user = users.get(id);
  if (user === undefined) throw new Refusal(404, 'USER_NOT_FOUND');
  return user;
}

function create(all: Map<string, Fields>, key: string, fields: Fields): unknown {
  const id = String(fields[key]);
  if (all.has(id)) throw new Refusal(409, 'IDP_CONFIG_ALREADY_EXISTS');
  all.set(id, fields);
  return { identityProviderConfig: fields };
}

function buildPartyDetails([party, { isLocal, provider, annotations }]: [string, PartyState], asked: string) {
  const isShown = provider === asked;
  const localMetadata = { resourceVersion: '0', annotations: isShown ? annotations : {} };
  return { party, isLocal: isLocal && isShown, identityProviderId: isShown ? provider : '', localMetadata };
}
