/** How records name a caller on AWS, and how approvals tell two callers apart. */

/** The session names that SDKs invent for each process, and the one that all users of an EC2 instance share. */
const IMPERSONAL_SESSION = /:assumed-role\/[^/]+\/(?:aws-sdk-js-[\w-]+|botocore-session-\d+|i-[0-9a-f]+|\d+)$/;

const CALLER = /^(?:(?<user>.+) as )?arn:[\w-]+:(?:sts|iam)::\d{12}:(?<resource>\S+)$/;

/** The ARN that STS gives for the caller. If that names no person, the machine's user comes before it. */
export const formatAwsCaller = (arn: string, localUser: string): string =>
  IMPERSONAL_SESSION.test(arn) ? `${localUser} as ${arn}` : arn;

export const isAwsCaller = (actor: string): boolean => CALLER.test(actor);

/** The same for one person in every role and session: the name of their IAM user or session, or else the local one. */
export function getPersonName(actor: string): string {
  const { user, resource } = CALLER.exec(actor)?.groups ?? {};
  if (resource === undefined) return actor;
  return (user ?? resource.replace(/.*\//, '')).toLowerCase();
}

/**
 * How many different people these actors are at least. A name from STS and a local one may belong to the same person,
 * so they are never added up.
 */
export function countPeople(actors: readonly string[]): number {
  const counts = [...Map.groupBy(actors, isAwsCaller).values()].map((group) => new Set(group.map(getPersonName)).size);
  return Math.max(0, ...counts);
}
