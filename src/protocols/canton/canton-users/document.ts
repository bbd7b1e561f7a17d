import * as z from 'zod';
import { Instant } from '#core/names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { Reading } from '#core/sets/positions.ts';
import { readUnlessDamaged } from '../../shared/readings.ts';
import { UsersDamaged } from './errors.ts';

/** `Artifact.content` of the stored document. */
export const USERS_CONTENT = 'canton-users-json';

/** A user in the JSON Ledger API. Unknown fields are kept, so that fields of newer versions are captured too. */
export const User = z.looseObject({ id: z.string().min(1), identityProviderId: z.string().optional() });

export const Party = z.looseObject({
  party: z.string().min(1),
  isLocal: z.boolean().optional(),
  identityProviderId: z.string().optional(),
});
export type Party = z.infer<typeof Party>;

export const IdentityProvider = z.looseObject({ identityProviderId: z.string().min(1) });
export type IdentityProvider = z.infer<typeof IdentityProvider>;

/** Such as `{ kind: { CanActAs: { value: { party } } } }`. */
export const Right = z.looseObject({ kind: z.record(z.string(), z.unknown()) });
export type Right = z.infer<typeof Right>;

export const Synchronizer = z.looseObject({ synchronizerAlias: z.string(), synchronizerId: z.string().min(1) });
export type Synchronizer = z.infer<typeof Synchronizer>;

const ParticipantId = z.string().regex(/^PAR::.+::1220[0-9a-f]{64}$/);

export const UsersDocument = z.object({
  format: z.literal('ledgerhold/canton-users/1'),
  participant: ParticipantId,
  /** The time at which the capture finished fetching the lists in this document. */
  at: Instant,
  identityProviders: z.array(IdentityProvider),
  users: z.array(z.object({ user: User, rights: z.array(Right) })),
  /** Only the parties that this participant hosts. */
  parties: z.array(Party),
  packages: z.array(z.string()),
  synchronizers: z.array(Synchronizer),
});
export type UsersDocument = z.infer<typeof UsersDocument>;

/** Throws `UsersDamaged`. */
export function parseUsersDocument(bytes: Uint8Array): UsersDocument {
  const parsed = UsersDocument.safeParse(tryParseJson(bytes));
  if (parsed.success) return parsed.data;
  throw new UsersDamaged(parsed.error.issues[0]?.path.join('.') || 'it is not a document of this kind');
}

export const toParticipantIdentityReading = ({ participant }: Pick<UsersDocument, 'participant'>): Reading => ({
  status: 'known',
  role: 'users',
  identity: participant,
  counters: [],
});

/** Reads the participant's id from a stored document. A damaged document gives the status `unknown`. */
export const parseUsersReading = (bytes: Uint8Array): Reading =>
  readUnlessDamaged(UsersDamaged, () => toParticipantIdentityReading(parseUsersDocument(bytes)));
