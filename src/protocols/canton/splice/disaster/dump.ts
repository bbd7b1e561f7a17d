import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import { formatIssuePath, IdentitiesDump, isBase64, listMissingKeyPurposes } from '../identities-schema.ts';
import { LONG_STRING_PLACEHOLDER, Outline } from './outline.ts';

/** Base64 text, or the placeholder that the outline uses for a long string. */
const Bytes = z.string().refine((text) => text === LONG_STRING_PLACEHOLDER || isBase64(text));

/**
 * `DomainMigrationDump` from Splice's OpenAPI (0.4.15), as it appears in the outline of a response. Ignores unknown
 * fields. The value of `data_snapshot` is the file that the deployment needs.
 */
const SnapshotResponse = z.object({
  data_snapshot: z.object({
    participant: IdentitiesDump.extend({ authorizedStoreSnapshot: Bytes }),
    participant_users: z.object({ users: z.array(z.object({ id: z.string() })) }),
    acs_snapshot: Bytes,
    acs_timestamp: z.string().min(1),
    dars: z.array(z.object({ hash: z.string().min(1), content: Bytes })).min(1),
    migration_id: z.int().min(0),
    domain_id: z.string().min(1),
    created_at: z.string().min(1),
  }),
});

/** The non-secret facts about a validator's migration dump, which may be printed and stored unencrypted. */
export interface DumpFacts {
  readonly participant: string;
  readonly stateOf: string;
  readonly migrationId: number;
  readonly synchronizer: string;
  readonly users: number;
  readonly packages: number;
  readonly version: string | undefined;
}

/**
 * Streams the migration dump out of a response, byte for byte and in bounded memory. Calls `fail` if the dump is
 * incomplete or invalid, with a reason that never quotes it. That is known only at the end, so do not commit earlier.
 */
export async function* extractMigrationDump(
  response: AsyncIterable<Uint8Array>,
  fail: (why: string) => never,
  onFacts: (facts: DumpFacts) => void,
): AsyncGenerator<Uint8Array, void> {
  const outline = new Outline('data_snapshot', fail);
  for await (const bytes of response) yield* outline.consumeAndExtractFieldBytes(bytes);
  const bytes = outline.getOutlineBytes();
  try {
    onFacts(parseDumpFacts(bytes, fail));
  } finally {
    bytes.fill(0);
  }
}

function parseDumpFacts(outline: Buffer, fail: (why: string) => never): DumpFacts {
  const json = tryParseJson(outline, { fatal: true });
  if (json === undefined) fail('it is not JSON, or is truncated');
  const parsed = SnapshotResponse.safeParse(json);
  if (!parsed.success) return fail(`its field ${formatIssuePath(parsed.error)} is missing or has a wrong value`);
  const { participant, participant_users, dars, ...snapshot } = parsed.data.data_snapshot;
  const missing = listMissingKeyPurposes(participant.keys);
  if (missing.length > 0) fail(`it has no key for ${missing.join(', ')}`);
  return {
    participant: participant.id,
    stateOf: snapshot.acs_timestamp,
    migrationId: snapshot.migration_id,
    synchronizer: snapshot.domain_id,
    users: participant_users.users.length,
    packages: dars.length,
    version: participant.version,
  };
}
