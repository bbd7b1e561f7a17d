import type { MemberRouteId } from '#core/members/api.ts';
import { type ApiAnswer, type ApiInput, callMemberRoute } from '#core/members/api-client.ts';
import { MemberId } from '#core/members/members.ts';
import type { BaseContext } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';

export interface MemberApiAddress {
  /** The URL of the members' API, with its stage. */
  readonly api: string;
  readonly member: string;
}

/** One member's access to the API. It can call only that member's routes. */
export interface MemberClient extends MemberApiAddress, Pick<BaseContext, 'clock' | 'signal' | 'report'> {
  readonly call: <Id extends MemberRouteId>(id: Id, input?: ApiInput) => Promise<ApiAnswer<Id>>;
}

/** Makes no call. Rejects with `UsageError`. */
export async function openMemberClient(
  { clock, signal, report }: BaseContext,
  { api, member }: MemberApiAddress,
): Promise<MemberClient> {
  const url = parseApiUrl(api);
  if (!MemberId.safeParse(member).success) {
    const remedy = 'Give the id that the operator has for you: lower-case letters, digits and hyphens, at most 40.';
    throw new UsageError(`"${member}" is not the id of a member`, remedy);
  }
  const { createSignedApiSender } = await import('#aws/members/api-client.ts');
  const send = createSignedApiSender(url, signal);
  return { api, member, clock, signal, report, call: (id, input) => callMemberRoute(send, member, id, input) };
}

const LOOPBACK_HOSTS = ['127.0.0.1', 'localhost'];

function parseApiUrl(text: string): URL {
  const url = URL.parse(text);
  // A signed request has the session token, and can be replayed for some minutes.
  const isPrivate = url?.protocol === 'https:' || (url?.protocol === 'http:' && LOOPBACK_HOSTS.includes(url.hostname));
  if (url !== null && isPrivate && `${url.username}${url.password}${url.search}${url.hash}` === '') return url;
  throw new UsageError(
    '--api must be an https:// URL, without a user, a password or a ?query',
    'Give the URL that you got from the operator, such as https://a1b2c3d4e5.execute-api.eu-central-1.amazonaws.com/v1.',
  );
}
