import type { Right, UsersDocument } from '../canton-users/document.ts';
import { toLogicalSynchronizerId } from '../upgrades.ts';
import { ParticipantUnreadable } from './errors.ts';
import type { Row, TableReader, TableReaders } from './table-scan.ts';

/** `lapi_user_rights.user_right`, from 1, is the right's field number in the Ledger API. */
const RIGHTS = [
  'ParticipantAdmin',
  'CanActAs',
  'CanReadAs',
  'IdentityProviderAdmin',
  'CanReadAsAnyParty',
  'CanExecuteAs',
  'CanExecuteAsAnyParty',
  'CanActAsAnyParty',
  'CanDebitTrafficFrom',
  'CanDebitTrafficFromAnyAccount',
];

const ACTIVE = 'A';

type Annotations = Map<number, [name: string, value: string][]>;
type Resources = Pick<UsersDocument, 'identityProviders' | 'users' | 'parties' | 'synchronizers'>;

/** Reads what a `canton-users` node captures through the API, including the users of other identity providers. */
export class StoredUsers {
  readonly #identityProviders: Resources['identityProviders'] = [];
  readonly #synchronizers: Resources['synchronizers'] = [];
  readonly #users = new Map<number, Resources['users'][number]['user']>();
  readonly #rights = new Map<number, Right[]>();
  readonly #partyRecords = new Map<string, { readonly id: number; readonly provider: string | undefined }>();
  readonly #userAnnotations: Annotations = new Map();
  readonly #partyAnnotations: Annotations = new Map();

  readonly readers: TableReaders = {
    lapi_identity_provider_config: {
      columns: ['identity_provider_id', 'issuer', 'jwks_url', 'is_deactivated', 'audience'],
      read: (row) =>
        this.#identityProviders.push({
          identityProviderId: row.getText('identity_provider_id'),
          issuer: row.getText('issuer'),
          jwksUrl: row.getText('jwks_url'),
          audience: row.findText('audience'),
          isDeactivated: findFlag(row, 'is_deactivated'),
        }),
    },
    lapi_users: {
      columns: ['internal_id', 'user_id', 'primary_party', 'is_deactivated', 'identity_provider_id'],
      optionalColumns: ['primary_party_authentication'],
      read: (row) =>
        this.#users.set(row.getInteger('internal_id'), {
          id: row.getText('user_id'),
          primaryParty: row.findText('primary_party'),
          identityProviderId: row.findText('identity_provider_id'),
          isDeactivated: findFlag(row, 'is_deactivated'),
          primaryPartyAuthentication: findFlag(row, 'primary_party_authentication'),
        }),
    },
    lapi_user_rights: {
      columns: ['user_internal_id', 'user_right', 'for_party'],
      optionalColumns: ['account_id'],
      read: (row) => this.#rights.getOrInsert(row.getInteger('user_internal_id'), []).push(parseRight(row)),
    },
    lapi_party_records: {
      columns: ['internal_id', 'party', 'identity_provider_id'],
      read: (row) =>
        this.#partyRecords.set(row.getText('party'), {
          id: row.getInteger('internal_id'),
          provider: row.findText('identity_provider_id'),
        }),
    },
    lapi_user_annotations: createAnnotationReader(this.#userAnnotations),
    lapi_party_record_annotations: createAnnotationReader(this.#partyAnnotations),
    par_synchronizer_connection_configs: {
      columns: ['synchronizer_alias', 'physical_synchronizer_id', 'status'],
      read: (row) => {
        const id = row.findText('physical_synchronizer_id');
        if (id === undefined || row.getText('status') !== ACTIVE) return;
        const synchronizerAlias = row.getText('synchronizer_alias');
        this.#synchronizers.push({ synchronizerAlias, synchronizerId: toLogicalSynchronizerId(id) });
      },
    },
  };

  /** Undefined fields disappear in JSON, as the empty ones of a capture do. */
  listResources(hostedParties: readonly string[]): Resources {
    const users = [...this.#users].map(([id, user]) => ({
      user: { ...user, metadata: toMetadata(this.#userAnnotations.get(id)) },
      rights: this.#rights.get(id) ?? [],
    }));
    const parties = hostedParties.map((party) => {
      const record = this.#partyRecords.get(party);
      const localMetadata = toMetadata(record && this.#partyAnnotations.get(record.id));
      return { party, isLocal: true, identityProviderId: record?.provider, localMetadata };
    });
    return { identityProviders: this.#identityProviders, users, parties, synchronizers: this.#synchronizers };
  }
}

const findFlag = (row: Row, column: string): true | undefined => (row.findText(column) === 't' ? true : undefined);

function createAnnotationReader(annotations: Annotations): TableReader {
  return {
    columns: ['internal_id', 'name', 'val'],
    read: (row) =>
      annotations.getOrInsert(row.getInteger('internal_id'), []).push([row.getText('name'), row.findText('val') ?? '']),
  };
}

const toMetadata = (annotations: readonly [string, string][] | undefined): object | undefined =>
  annotations && { annotations: Object.fromEntries(annotations) };

function parseRight(row: Row): Right {
  const number = row.getInteger('user_right');
  const name = RIGHTS[number - 1];
  if (name === undefined) throw new ParticipantUnreadable(`a user has the unknown right ${number}`);
  return { kind: { [name]: { value: { party: row.findText('for_party'), accountId: row.findText('account_id') } } } };
}
