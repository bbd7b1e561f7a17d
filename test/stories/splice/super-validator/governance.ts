import { randomInt } from 'node:crypto';
import { pollUntilDefined } from '#test/support/processes.ts';
import { ADMIN_USER, getSuperValidatorPorts, SCAN_URL, toUrl } from '../campaign/config.ts';
import { createToken } from '../campaign/wallet-api.ts';

interface Contract<Payload> {
  readonly contract_id: string;
  readonly payload: Payload;
}

const POLL_MS = 2000;
const DAY_MICROSECONDS = 86_400_000_000;

/** Repeats a request until it is accepted, because a super validator may vote only once a minute. */
async function call<Json>(url: string, method = 'GET', body?: object): Promise<Json> {
  let answer = '';
  const send = async () => {
    const headers = { authorization: `Bearer ${await createToken(ADMIN_USER)}`, 'content-type': 'application/json' };
    const response = await fetch(url, { method, headers, ...(body && { body: JSON.stringify(body) }) });
    answer = await response.text();
    return response.ok || undefined;
  };
  await pollUntilDefined(send, url, POLL_MS).catch((cause: unknown) => {
    throw new Error(`${url} still answers: ${answer}`, { cause });
  });
  return JSON.parse(answer || '{}');
}

const toAdminApi = (index: number): string => `${toUrl(getSuperValidatorPorts(index).sv)}/api/sv/v0/admin/sv`;

/** A transaction that a quorum of the super validators must order and confirm. Resolves to the price, which is new. */
export async function voteOnPrice(index: number): Promise<number> {
  const price = Number(`0.005${randomInt(100_000, 1_000_000)}`);
  await call(`${toAdminApi(index)}/amulet-price/vote`, 'PUT', { amulet_price: String(price) });
  return price;
}

export async function waitForPriceVote(scanUrl: string, price: number): Promise<void> {
  type Votes = Record<'amulet_price_votes', Contract<{ amuletPrice: string | null }>[]>;
  const find = async () => {
    const { amulet_price_votes: votes } = await call<Votes>(`${scanUrl}/api/scan/v0/amulet-price/votes`);
    return votes.find(({ payload }) => Number(payload.amuletPrice) === price);
  };
  await pollUntilDefined(find, `the vote for ${price} at ${scanUrl}`, POLL_MS);
}

/** The party of each super validator, by its name. */
async function listSuperValidators(): Promise<Map<string, string>> {
  type Dso = { dso_rules: { contract: Contract<{ svs: [string, { name: string }][] }> } };
  const { dso_rules: rules } = await call<Dso>(`${SCAN_URL}/api/scan/v0/dso`);
  return new Map(rules.contract.payload.svs.map(([party, { name }]) => [name, party]));
}

/** The founder proposes to remove a super validator, and the `voters` agree. */
export async function voteOut(name: string, voters: readonly number[]): Promise<void> {
  const parties = await listSuperValidators();
  const dsoAction = { tag: 'SRARC_OffboardSv', value: { sv: parties.get(name) } };
  const url = SCAN_URL;
  const description = 'It has lost its databases.';
  await call(`${toAdminApi(0)}/voterequest/create`, 'POST', {
    requester: parties.get('sv'),
    action: { tag: 'ARC_DsoRules', value: { dsoAction } },
    url,
    description,
    expiration: { microseconds: String(DAY_MICROSECONDS) },
  });

  for (const index of voters) {
    type Requests = Record<'dso_rules_vote_requests', Contract<{ trackingCid: string | null }>[]>;
    const find = async () => (await call<Requests>(`${toAdminApi(index)}/voterequests`)).dso_rules_vote_requests[0];
    const { contract_id: id, payload } = await pollUntilDefined(find, 'the proposal', POLL_MS);
    const vote = { is_accepted: true, reason_url: url, reason_description: description };
    await call(`${toAdminApi(index)}/votes`, 'POST', { vote_request_contract_id: payload.trackingCid ?? id, ...vote });
  }
  await pollUntilDefined(async () => !(await listSuperValidators()).has(name) || undefined, 'the offboarding', POLL_MS);
}
