import * as z from 'zod';
import { HostedParty } from './selection.ts';

const NamedContract = z.object({ id: z.string(), template: z.string(), stakeholders: z.array(z.string()) });
export type NamedContract = z.infer<typeof NamedContract>;

/** What a participant's database has, and what of it an export contains. */
export const ParticipantContents = z.object({
  participant: z.string(),
  schema: z.string(),
  /** The ledger end. */
  offset: z.number(),
  synchronizers: z.array(
    z.object({
      synchronizer: z.string(),
      recordTime: z.string(),
      active: z.number(),
      exported: z.number(),
      possiblyOutdated: z.number(),
    }),
  ),
  parties: z.array(HostedParty),
  /** Active contracts that are not exported. */
  leftOut: z.object({
    importedBySplice: z.number(),
    ofOtherParties: z.number(),
    /** The database has their end, although its ledger end does not include it. */
    spent: z.array(NamedContract),
  }),
  /** Unassigned, and not assigned yet. No file can have these contracts. */
  reassignments: z.array(
    z.object({ id: z.string(), source: z.string(), target: z.string(), contracts: z.array(NamedContract) }),
  ),
  dars: z.array(z.object({ mainPackage: z.string(), name: z.string(), version: z.string() })),
  /** Exported contracts need these packages, and no DAR has them. */
  missingPackages: z.array(z.string()),
  users: z.number(),
  /** Whether the database has transactions that its ledger end does not include yet. */
  hasLaterRows: z.boolean(),
  /** Requests whose result the participant had not received. */
  pendingRequests: z.number(),
  /** Where the tables contradict each other. */
  inconsistencies: z.array(z.string()),
});
export type ParticipantContents = z.infer<typeof ParticipantContents>;
export type Dar = ParticipantContents['dars'][number];
