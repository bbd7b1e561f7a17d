import { canonicalText } from '../../core/canonical.ts';
import type { IdentityProvider, Party, Right, Synchronizer, UsersDocument } from './document.ts';

type UserRights = UsersDocument['users'][number];

/** What one list of a participant's users has and another one has not. */
export interface Missing {
  readonly identityProviders: readonly IdentityProvider[];
  readonly parties: readonly Party[];
  readonly users: readonly UserRights[];
  /** Of users who are in both. */
  readonly rights: readonly UserRights[];
  readonly packages: readonly string[];
  readonly synchronizers: readonly Synchronizer[];
}

export function missingIn(there: UsersDocument, wanted: UsersDocument): Missing {
  const known = new Map(there.users.map((each) => [each.user.id, each]));
  return {
    identityProviders: without(wanted.identityProviders, there.identityProviders, (each) => each.identityProviderId),
    parties: without(wanted.parties, there.parties, ({ party }) => party),
    users: wanted.users.filter(({ user }) => !known.has(user.id)),
    rights: wanted.users.flatMap(({ user, rights }) => {
      const has = known.get(user.id);
      const more = has === undefined ? [] : without(rights, has.rights, textOf);
      return more.length === 0 ? [] : [{ user, rights: more }];
    }),
    packages: without(wanted.packages, there.packages, (id) => id),
    synchronizers: without(wanted.synchronizers, there.synchronizers, ({ synchronizerId }) => synchronizerId),
  };
}

/**
 * What is there, but not as it was captured. A restored database brings back what was taken away since: deleted users,
 * revoked rights, deactivated logins. One sentence each.
 */
export function differences(there: UsersDocument, captured: UsersDocument): string[] {
  const users = new Map(captured.users.map((each) => [each.user.id, each]));
  const parties = new Map(captured.parties.map((each) => [each.party, each]));
  const providers = new Map(captured.identityProviders.map((each) => [each.identityProviderId, each]));
  return [
    ...there.identityProviders.flatMap((each) =>
      changed(`identity provider ${each.identityProviderId}`, each, providers.get(each.identityProviderId)),
    ),
    ...there.users.flatMap(({ user, rights }) => {
      const before = users.get(user.id);
      const name = `user ${user.id}`;
      const more = before === undefined ? [] : without(rights, before.rights, textOf);
      return [
        ...changed(name, user, before?.user),
        ...more.map((right) => `${name} may ${rightText(right)}, and could not at the capture`),
      ];
    }),
    ...there.parties.flatMap((each) => changed(`party ${each.party}`, each, parties.get(each.party))),
  ];
}

/** What is missing, one line each, for people. */
export const lineOf = {
  identityProvider: ({ identityProviderId }: IdentityProvider): string => `identity provider ${identityProviderId}`,
  party: ({ party }: Party): string => `party ${party}`,
  user: ({ user, rights }: UserRights): string =>
    `user ${user.id}${rights.length === 0 ? ', without rights' : `: ${rights.map(rightText).join(', ')}`}`,
  rights: ({ user, rights }: UserRights): string => `right of user ${user.id}: ${rights.map(rightText).join(', ')}`,
  package: (id: string): string => `package ${id}: upload the DAR that has it`,
  synchronizer: ({ synchronizerAlias }: Synchronizer): string =>
    `synchronizer ${synchronizerAlias}: connect to it again`,
};

/** Whom to onboard again, one line each. */
export const linesOf = ({ identityProviders, parties, users, rights }: Missing): string[] => [
  ...identityProviders.map(lineOf.identityProvider),
  ...parties.map(lineOf.party),
  ...users.map(lineOf.user),
  ...rights.map(lineOf.rights),
];

/** What only a person can bring back, one line each. */
export const handLinesOf = ({ packages, synchronizers }: Missing): string[] => [
  ...packages.map(lineOf.package),
  ...synchronizers.map(lineOf.synchronizer),
];

/** Such as `CanActAs alice::1220…`. */
export function rightText({ kind }: Right): string {
  return Object.entries(kind)
    .map(([name, of]) => {
      const party = /"party":"([^"]+)"/.exec(textOf(of))?.[1];
      return party === undefined ? name : `${name} ${party}`;
    })
    .join(' ');
}

function changed(name: string, now: object, before: object | undefined): string[] {
  if (before === undefined) return [`${name} is there, and was not at the capture`];
  const fields = new Set([...Object.keys(now), ...Object.keys(before)]);
  const differ = [...fields].filter((field) => textOf(valueOf(now, field)) !== textOf(valueOf(before, field)));
  return differ.map((field) => {
    return `${name} has ${field} ${shown(valueOf(now, field))}, and had ${shown(valueOf(before, field))} at the capture`;
  });
}

const valueOf = (of: object, field: string): unknown => (of as Readonly<Record<string, unknown>>)[field];

const shown = (value: unknown): string =>
  value === undefined ? 'none' : typeof value === 'string' ? value : textOf(value);

const textOf = (value: unknown): string => (value === undefined ? '' : (canonicalText(value) ?? ''));

function without<Item>(items: readonly Item[], those: readonly Item[], keyOf: (item: Item) => string): Item[] {
  const known = new Set(those.map(keyOf));
  return items.filter((item) => !known.has(keyOf(item)));
}
