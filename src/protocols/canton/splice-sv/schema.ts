import type * as z from 'zod';
import { areKeptInDump } from '#core/sets/absent-identities.ts';
import { defineSetNodeSchema } from '../../schema/node-schema.ts';
import { Volume } from '../../schema/volumes.ts';
import { MutedCounterparties } from '../counterparties.ts';
import { IgnoredDatabases } from '../other-databases.ts';
import { CantonNode } from '../quiesce.ts';
import { SpliceNode } from '../splice/schema.ts';

const { participant, identities, scan } = SpliceNode.shape;
const { quiesce } = CantonNode.shape;

export const SvNode = defineSetNodeSchema('splice-sv', {
  participant,
  identities: identities
    .refine(({ keptElsewhere }) => !areKeptInDump(keptElsewhere), {
      error: 'remove fromDump: a participant’s dump lacks the keys of the other nodes',
    })
    .describe(
      'The SV app’s API: `url` ends in /api/sv, such as https://sv.sv.example.com/api/sv. Or where you keep the identities',
    ),
  ...IgnoredDatabases.shape,
  ...MutedCounterparties.shape,
  scan,
  quiesce,
  cometbft: Volume.optional().describe(
    'The volume of CometBFT, in Kubernetes or on EC2: each run takes a snapshot of it',
  ),
});
export type SvNode = z.infer<typeof SvNode>;
