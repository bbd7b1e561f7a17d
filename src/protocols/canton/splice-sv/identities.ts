import * as z from 'zod';
import { LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { describeJsonError, tryParseJson } from '#core/parsing/json.ts';
import { toIdentitiesReading } from '#core/sets/absent-identities.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createTokenProvider, sendWithToken } from '#io/http/oauth.ts';
import { withRateLimitRetry } from '#io/http/paced-http.ts';
import type { FetchPorts } from '../../contracts/fetched.ts';
import { readUnlessDamaged } from '../../shared/readings.ts';
import { fetchReadiness } from '../splice/app-status.ts';
import {
  attributeIdentitiesFailure,
  catchFetchFailure,
  describeIdentities,
  type IdentitiesApi,
  isJsonObject,
} from '../splice/identities.ts';
import { AppNotReady, ForeignParticipant, KeysNotGivenOut, ValidatorFailed } from '../splice/identities-errors.ts';
import { formatIssuePath, type IdentitiesFacts, parseIdentitiesFacts } from '../splice/identities-schema.ts';
import { fetchScanFacts } from '../splice/scan.ts';
import { describeTokenAudience } from '../splice/token-audience.ts';
import { NotSvIdentities, SvIdentitiesNotServed } from './errors.ts';

/** `Artifact.content` of the stored identities. */
export const SV_IDENTITIES = 'splice-sv-identities-json';

export const getSvIdentitiesEndpoint = ({ url }: { readonly url: string }): string =>
  `${url.replace(/\/+$/, '')}/v0/admin/domain/identities-dump`;

/** Schema of a sequencer's or mediator's `NodeIdentitiesDump`. Ignores unknown fields. */
const createNodeDumpSchema = (prefix: 'SEQ' | 'MED') =>
  z.object({
    id: z.string().regex(new RegExp(`^${prefix}::.+::1220[0-9a-f]{64}$`)),
    keys: z.array(z.union([z.object({ keyPair: z.base64().min(1) }), z.object({ keyId: z.string().min(1) })])).min(1),
    authorizedStoreSnapshot: z.base64().min(1),
  });

/** `SynchronizerNodeIdentities` from Splice's OpenAPI (sv-internal). */
const IdentitiesResponse = z.object({
  identities: z.object({
    sv_party_id: z.string().min(1),
    domain_id: z.string().min(1),
    participant: z.looseObject({}),
    sequencer: createNodeDumpSchema('SEQ'),
    mediator: createNodeDumpSchema('MED'),
  }),
});

/** The non-secret facts about a super validator's identities dump. `id` and the keys are those of its participant. */
interface SvFacts extends IdentitiesFacts {
  readonly sequencer: string;
  readonly mediator: string;
  readonly synchronizer: string;
}

/** Validates a dump and returns its public facts. Throws `NotSvIdentities`, which never quotes the body. */
function parseSvIdentities(body: Uint8Array, where: string): SvFacts {
  const fail = (why: string): never => {
    throw new NotSvIdentities(where, why);
  };
  const json = tryParseJson(body, { fatal: true });
  if (json === undefined) return fail(`it is not JSON: ${describeJsonError(body)}`);
  const parsed = IdentitiesResponse.safeParse(json);
  if (!parsed.success) return fail(`its field ${formatIssuePath(parsed.error)} is missing or has a wrong value`);
  const { participant, sequencer, mediator, domain_id: synchronizer } = parsed.data.identities;
  const bytes = Buffer.from(JSON.stringify(participant));
  try {
    const facts = parseIdentitiesFacts(bytes, sha256, (why) => fail(`in its participant, ${why}`));
    return { ...facts, sequencer: sequencer.id, mediator: mediator.id, synchronizer };
  } finally {
    bytes.fill(0);
  }
}

/** Fetches and validates the identities. The caller must overwrite `body` after use. */
export async function fetchSvIdentities(
  source: IdentitiesApi,
  { http: httpTo, now, signal, tokens }: Pick<FetchPorts, 'http' | 'now' | 'signal' | 'tokens'>,
): Promise<SvFacts & { readonly body: Buffer }> {
  const endpoint = getSvIdentitiesEndpoint(source);
  const { auth, registered } = source;
  const http = httpTo('unsafe' in auth ? [source.url] : [source.url, auth.tokenUrl]);
  const provider = createTokenProvider(auth, endpoint, http, now, tokens);
  const { response, token } = await sendWithToken(provider, signal, (headers) =>
    withRateLimitRetry(http)(endpoint, { headers, signal }),
  );
  const { status, body } = response;
  try {
    if (status === 429 || status >= 500) throw new ValidatorFailed(endpoint, status);
    if (status === 400 && isJsonObject(body)) throw new KeysNotGivenOut(endpoint, status);
    if (status !== 200) {
      const { readiness } = await fetchReadiness(source.url, http, signal);
      if (status === 404 && readiness === 'not-ready') throw new AppNotReady(endpoint, status);
      const hint = status === 401 || status === 403 ? describeTokenAudience(token, auth) : undefined;
      throw new SvIdentitiesNotServed(endpoint, status, readiness === 'ready', hint);
    }
    const facts = parseSvIdentities(body, endpoint);
    if (registered !== undefined && facts.id !== registered)
      throw new ForeignParticipant(endpoint, facts.id, registered);
    return { ...facts, body };
  } catch (error) {
    const failure = attributeIdentitiesFailure(error, endpoint, response);
    body.fill(0);
    throw failure;
  }
}

/** Captures the identities. If they are not available, the set says why, and the databases are still backed up. */
export async function captureSvIdentities(
  source: IdentitiesApi & { readonly scan?: string | undefined },
  ports: FetchPorts,
): Promise<Captured> {
  const startedAt = toInstant(ports.now());
  const fetched = await catchFetchFailure(fetchSvIdentities(source, ports), ports.signal);
  if (fetched instanceof LedgerholdError) return ports.recordAbsence(fetched, source.registered);
  const { body, sequencer, mediator, synchronizer, ...facts } = fetched;
  try {
    const artifact = await ports.store(body, { name: '.json', content: SV_IDENTITIES });
    const endedAt = toInstant(ports.now());
    const network =
      source.scan !== undefined && (await fetchScanFacts(source.scan, ports.http([source.scan]), ports.signal));
    const described = describeIdentities(facts);
    const notes = { ...described.notes, sequencer, mediator, synchronizer, ...network };
    return { startedAt, endedAt, artifacts: [artifact], ...described, notes };
  } finally {
    body.fill(0);
  }
}

/** Reads the participant's id from a stored dump. An invalid dump gives the status `unknown`. */
export const parseSvIdentitiesReading = (body: Uint8Array): Reading =>
  readUnlessDamaged(NotSvIdentities, () => toIdentitiesReading(parseSvIdentities(body, 'the stored file').id));
