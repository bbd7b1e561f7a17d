/** How records name a caller on AWS, and how approvals tell two callers apart. */

/** The session names that tools invent for each process, and the one that all users of an EC2 instance share. */
const IMPERSONAL_NAMES = [
  /aws-sdk-js-[\w-]+|botocore-session-\d+|gntd-\w+/,
  /i-[0-9a-f]+|\d+/,
  // A timestamp, the id of an ECS task, or a UUID.
  /.*(?:\d{10}|[0-9a-f]{32}|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})/,
];
const IMPERSONAL_SESSION = new RegExp(
  `:assumed-role/[^/]+/(?:${IMPERSONAL_NAMES.map(({ source }) => source).join('|')})$`,
);

const CALLER = /^(?:(?<user>.+) as )?arn:[\w-]+:(?:sts|iam)::\d{12}:(?<resource>\S+)$/;

/** The ARN that STS gives for the caller. If that names no person, the machine's user comes before it. */
export const formatAwsCaller = (arn: string, localUser: string): string =>
  IMPERSONAL_SESSION.test(arn) ? `${localUser} as ${arn}` : arn;

export const isAwsCaller = (actor: string): boolean => CALLER.test(actor);

/** The same for one person in every role and session: the name of their IAM user or session, or else the local one. */
export function getPersonName(actor: string): string {
  const { user, resource } = CALLER.exec(actor)?.groups ?? {};
  if (resource === undefined) return actor;
  return user ?? resource.replace(/.*\//, '').toLowerCase();
}

const isNamedBySts = (actor: string): boolean => actor.startsWith('arn:') && isAwsCaller(actor);

/** The IAM user `ann` and the session `ann@example.com` are one person. */
function countNames(actors: readonly string[]): number {
  const names = [...new Set(actors.map(getPersonName))];
  return names.filter((name) => !names.some((other) => other.startsWith(`${name}@`))).length;
}

/**
 * How many different people these actors are at least. A name from STS and a local one may belong to the same person,
 * so they are never added up.
 */
export const countPeople = (actors: readonly string[]): number =>
  Math.max(0, ...[...Map.groupBy(actors, isNamedBySts).values()].map(countNames));
