import { serializeCanonicalJson } from '#core/canonical.ts';
import type { IdentityProvider, Party, Right, Synchronizer, UsersDocument } from './document.ts';

type UserRights = UsersDocument['users'][number];

/** The resources that one users document has and another does not. */
export interface MissingResources {
  readonly identityProviders: readonly IdentityProvider[];
  readonly parties: readonly Party[];
  readonly users: readonly UserRights[];
  /** Missing rights of users that exist in both documents. */
  readonly rights: readonly UserRights[];
  readonly packages: readonly string[];
  readonly synchronizers: readonly Synchronizer[];
}

export function findMissingResources(actual: UsersDocument, wanted: UsersDocument): MissingResources {
  const known = new Map(actual.users.map((each) => [each.user.id, each]));
  return {
    identityProviders: subtractByKey(
      wanted.identityProviders,
      actual.identityProviders,
      (each) => each.identityProviderId,
    ),
    parties: subtractByKey(wanted.parties, actual.parties, ({ party }) => party),
    users: wanted.users.filter(({ user }) => !known.has(user.id)),
    rights: wanted.users.flatMap(({ user, rights }) => {
      const has = known.get(user.id);
      const more = has === undefined ? [] : subtractByKey(rights, has.rights, toCanonicalText);
      return more.length === 0 ? [] : [{ user, rights: more }];
    }),
    packages: subtractByKey(wanted.packages, actual.packages, (id) => id),
    synchronizers: subtractByKey(wanted.synchronizers, actual.synchronizers, ({ synchronizerId }) => synchronizerId),
  };
}

/**
 * Describes, one sentence each, the resources that were added or differ from the capture. A restored database can bring
 * back deleted users, revoked rights and deactivated logins.
 */
export function describeAddedOrChangedResources(actual: UsersDocument, captured: UsersDocument): string[] {
  const users = new Map(captured.users.map((each) => [each.user.id, each]));
  const parties = new Map(captured.parties.map((each) => [each.party, each]));
  const providers = new Map(captured.identityProviders.map((each) => [each.identityProviderId, each]));
  return [
    ...actual.identityProviders.flatMap((each) =>
      describeChangedFields(
        `identity provider ${each.identityProviderId}`,
        each,
        providers.get(each.identityProviderId),
      ),
    ),
    ...actual.users.flatMap(({ user, rights }) => {
      const before = users.get(user.id);
      const name = `user ${user.id}`;
      const more = before === undefined ? [] : subtractByKey(rights, before.rights, toCanonicalText);
      return [
        ...describeChangedFields(name, user, before?.user),
        ...more.map((right) => `${name} may ${formatRight(right)}, and could not at the backup`),
      ];
    }),
    ...actual.parties.flatMap((each) => describeChangedFields(`party ${each.party}`, each, parties.get(each.party))),
  ];
}

/** Formatters that describe one missing resource in one line, by resource type. */
export const formatMissing = {
  identityProvider: ({ identityProviderId }: IdentityProvider): string => `identity provider ${identityProviderId}`,
  party: ({ party }: Party): string => `party ${party}`,
  user: ({ user, rights }: UserRights): string =>
    `user ${user.id}${rights.length === 0 ? ', without rights' : `: ${rights.map(formatRight).join(', ')}`}`,
  rights: ({ user, rights }: UserRights): string => `right of user ${user.id}: ${rights.map(formatRight).join(', ')}`,
  package: (id: string): string => `package ${id}: upload the DAR that has it`,
  synchronizer: ({ synchronizerAlias }: Synchronizer): string =>
    `synchronizer ${synchronizerAlias}: connect to it again`,
};

/** Formats one line for each missing resource that the API can create. */
export const formatMissingCreatableResources = ({
  identityProviders,
  parties,
  users,
  rights,
}: MissingResources): string[] => [
  ...identityProviders.map(formatMissing.identityProvider),
  ...parties.map(formatMissing.party),
  ...users.map(formatMissing.user),
  ...rights.map(formatMissing.rights),
];

/** Formats one line for each missing resource that an operator must restore by hand. */
export const formatMissingResources = ({ packages, synchronizers }: MissingResources): string[] => [
  ...packages.map(formatMissing.package),
  ...synchronizers.map(formatMissing.synchronizer),
];

/** Formats a right, for example `CanActAs alice::1220…`. */
export function formatRight({ kind }: Right): string {
  return Object.entries(kind)
    .map(([name, of]) => {
      const party = /"party":"([^"]+)"/.exec(toCanonicalText(of))?.[1];
      return party === undefined ? name : `${name} ${party}`;
    })
    .join(' ');
}

type Resource = Readonly<Record<string, unknown>>;

function describeChangedFields(label: string, current: Resource, captured: Resource | undefined): string[] {
  if (captured === undefined) return [`${label} is there, and was not at the backup`];
  const fields = new Set([...Object.keys(current), ...Object.keys(captured)]);
  const differ = [...fields].filter((field) => toCanonicalText(current[field]) !== toCanonicalText(captured[field]));
  return differ.map(
    (field) =>
      `${label} has ${field} ${formatValue(current[field])}, and had ${formatValue(captured[field])} at the backup`,
  );
}

const formatValue = (value: unknown): string =>
  value === undefined ? 'none' : typeof value === 'string' ? value : toCanonicalText(value);

const toCanonicalText = (value: unknown): string => (value === undefined ? '' : (serializeCanonicalJson(value) ?? ''));

function subtractByKey<Item>(
  items: readonly Item[],
  excluded: readonly Item[],
  getKey: (item: Item) => string,
): Item[] {
  const known = new Set(excluded.map(getKey));
  return items.filter((item) => !known.has(getKey(item)));
}
