import * as z from 'zod';
import { fieldOf, IdentitiesDump, isBase64, missingPurposes } from '../identities-schema.ts';
import { LONG, Outline } from './outline.ts';

/** Base64 of any length, as the outline has it. */
const Bytes = z.string().refine((text) => text === LONG || isBase64(text));

/**
 * `DomainMigrationDump` from Splice's OpenAPI (0.4.15), in the outline of an answer. Ignores unknown fields. The file in the
 * deployment is this object.
 */
const Answer = z.object({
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

/** The public facts about a dump. */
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
 * Passes on the migration dump in an answer, byte for byte and in bounded memory. Ends by `refuse` if it is not whole and valid,
 * which only its end shows: until then, nothing of it may count. `refuse` gets a reason that quotes nothing.
 */
export async function* dumpIn(
  answer: AsyncIterable<Uint8Array>,
  refuse: (why: string) => never,
  found: (facts: DumpFacts) => void,
): AsyncGenerator<Uint8Array, void> {
  const outline = new Outline('data_snapshot', refuse);
  for await (const bytes of answer) yield* outline.read(bytes);
  const bytes = outline.end();
  try {
    found(factsIn(bytes, refuse));
  } finally {
    bytes.fill(0);
  }
}

function factsIn(outline: Buffer, refuse: (why: string) => never): DumpFacts {
  let json: unknown;
  try {
    json = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(outline));
  } catch {
    // Without the parser's message, which quotes the document.
    refuse('it is not JSON, or is cut');
  }
  const parsed = Answer.safeParse(json);
  if (!parsed.success) return refuse(`its field ${fieldOf(parsed.error)} is missing or has a wrong value`);
  const { participant, participant_users, dars, ...snapshot } = parsed.data.data_snapshot;
  const missing = missingPurposes(participant.keys);
  if (missing.length > 0) refuse(`it has no key for ${missing.join(', ')}`);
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
