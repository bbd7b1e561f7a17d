import * as z from 'zod';
import { LedgerholdError } from '../../core/errors.ts';
import { Instant } from '../../core/names.ts';
import type { Reading } from '../../core/sets/positions.ts';
import type { Captured } from '../../core/sets/receipts.ts';
import { sha256 } from '../../io/digest.ts';
import { bearerFor } from '../../io/oauth.ts';
import type { FetchPorts } from '../fetched.ts';
import { type IdentitiesSource, isJsonObject } from '../splice/identities.ts';
import { ForeignParticipant, KeysNotGivenOut, ValidatorFailed } from '../splice/identities-errors.ts';
import { type IdentitiesFacts, readIdentities } from '../splice/identities-schema.ts';
import { scanFacts } from '../splice/scan.ts';
import { NotSvIdentities, SvIdentitiesNotServed } from './errors.ts';

/** `Artifact.content` of the stored identities. */
export const SV_IDENTITIES = 'splice-sv-identities-json';

export const svIdentitiesEndpoint = ({ url }: { readonly url: string }): string =>
  `${url.replace(/\/+$/, '')}/v0/admin/domain/identities-dump`;

/** `NodeIdentitiesDump` of a node that is no participant. Ignores unknown fields. */
const dumpOf = (prefix: 'SEQ' | 'MED') =>
  z.object({
    id: z.string().regex(new RegExp(`^${prefix}::.+::1220[0-9a-f]{64}$`)),
    keys: z.array(z.union([z.object({ keyPair: z.base64().min(1) }), z.object({ keyId: z.string().min(1) })])).min(1),
    authorizedStoreSnapshot: z.base64().min(1),
  });

/** `SynchronizerNodeIdentities` from Splice's OpenAPI (sv-internal). */
const Answer = z.object({
  identities: z.object({
    sv_party_id: z.string().min(1),
    domain_id: z.string().min(1),
    participant: z.looseObject({}),
    sequencer: dumpOf('SEQ'),
    mediator: dumpOf('MED'),
  }),
});

/** The public facts about a dump. `id` and keys are the participant's. */
interface SvFacts extends IdentitiesFacts {
  readonly sequencer: string;
  readonly mediator: string;
  readonly synchronizer: string;
}

/** Reads a dump. `refuse` gets a reason that quotes nothing from the body. */
function readSvIdentities(body: Uint8Array, refuse: (why: string) => never): SvFacts {
  const answer = Answer.safeParse(jsonIn(body, refuse));
  if (!answer.success)
    return refuse(
      `its field ${answer.error.issues[0]?.path.join('.') || 'at the top'} is missing or has a wrong value`,
    );
  const { participant, sequencer, mediator, domain_id: synchronizer } = answer.data.identities;
  const bytes = Buffer.from(JSON.stringify(participant));
  try {
    const facts = readIdentities(bytes, sha256, (why) => refuse(`in its participant, ${why}`));
    return { ...facts, sequencer: sequencer.id, mediator: mediator.id, synchronizer };
  } finally {
    bytes.fill(0);
  }
}

function jsonIn(body: Uint8Array, refuse: (why: string) => never): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body));
  } catch {
    // Without the parser's message, which quotes the document.
    return refuse('it is not JSON');
  }
}

/** Fetches and validates the identities. The caller must overwrite `body` after use. */
export async function fetchSvIdentities(
  source: IdentitiesSource,
  { http: httpTo, now, signal }: Pick<FetchPorts, 'http' | 'now' | 'signal'>,
): Promise<SvFacts & { readonly body: Buffer }> {
  const endpoint = svIdentitiesEndpoint(source);
  const { auth, registered } = source;
  const http = httpTo('unsafe' in auth ? [source.url] : [source.url, auth.tokenUrl]);
  const token = await bearerFor(auth, endpoint, http, now)(signal);
  const { status, body } = await http(endpoint, { headers: { authorization: `Bearer ${token}` }, signal });
  try {
    if (status === 429 || status >= 500) throw new ValidatorFailed(endpoint, status);
    if (status === 400 && isJsonObject(body)) throw new KeysNotGivenOut(endpoint, status);
    if (status !== 200) throw new SvIdentitiesNotServed(endpoint, status);
    const facts = readSvIdentities(body, (why) => {
      throw new NotSvIdentities(endpoint, why);
    });
    if (registered !== undefined && facts.id !== registered)
      throw new ForeignParticipant(endpoint, facts.id, registered);
    return { ...facts, body };
  } catch (error) {
    body.fill(0);
    throw error;
  }
}

/** Captures the identities. If they are not available, the set says why, and the databases are still backed up. */
export async function captureSvIdentities(
  source: IdentitiesSource & { readonly scan?: string | undefined },
  ports: FetchPorts,
): Promise<Captured> {
  const startedAt = instant(ports.now());
  const fetched = await fetchSvIdentities(source, ports).catch((error: unknown) => {
    ports.signal.throwIfAborted();
    if (error instanceof LedgerholdError) return error;
    throw error;
  });
  if (fetched instanceof LedgerholdError) return ports.without(fetched, source.registered);
  const { body, id, version, class: form, fingerprint, keys, kmsKeys, ...others } = fetched;
  try {
    const artifact = await ports.store(body, { name: '.json', content: SV_IDENTITIES });
    return {
      ...{ startedAt, endedAt: instant(ports.now()), artifacts: [artifact], reading: readingOf(id) },
      versions: version === undefined ? {} : { splice: version },
      notes: {
        ...{ class: form, fingerprint, keys: String(keys), ...others },
        ...(kmsKeys.length > 0 && { kmsKeys: kmsKeys.join(' ') }),
        ...(source.scan !== undefined && (await scanFacts(source.scan, ports.http([source.scan]), ports.signal))),
      },
    };
  } finally {
    body.fill(0);
  }
}

const readingOf = (identity: string): Reading => ({ status: 'known', role: 'identities', identity, counters: [] });

/** Reads a stored dump again. */
export function svIdentitiesReading(body: Uint8Array): Reading {
  try {
    return readingOf(
      readSvIdentities(body, (why) => {
        throw new NotSvIdentities('the stored file', why);
      }).id,
    );
  } catch (error) {
    if (error instanceof NotSvIdentities) return { status: 'unknown', reason: error.message };
    throw error;
  }
}

const instant = (at: Date): Instant => Instant.parse(at.toISOString());
