import * as z from 'zod';
import { IdentityProvider, Party, Right, Synchronizer, User } from './document.ts';

/** Response schemas of the JSON Ledger API, which may omit empty lists. */
export const ParticipantId = z.object({ participantId: z.string().min(1) });
export const IdentityProviders = z.object({ identityProviderConfigs: z.array(IdentityProvider).default([]) });
export const Users = z.object({ users: z.array(User).default([]) });
export const Rights = z.object({ rights: z.array(Right).default([]) });
export const Parties = z.object({ partyDetails: z.array(Party).default([]) });
export const Packages = z.object({ packageIds: z.array(z.string()).default([]) });
export const Synchronizers = z.object({ connectedSynchronizers: z.array(Synchronizer).default([]) });
