import * as z from 'zod';
import { IN_DUMP } from '#core/sets/absent-identities.ts';
import { defineSetNodeSchema } from '../../schema/node-schema.ts';
import { ServiceUrl } from '../../schema/values.ts';
import { Login } from '../../shared/login.ts';
import { MutedCounterparties } from '../counterparties.ts';
import { IgnoredDatabases } from '../other-databases.ts';

/** Address of the identities, or the place where they are kept. */
type IdentitiesConfig =
  | { readonly url: string; readonly auth: Login; readonly keptElsewhere?: undefined }
  | { readonly keptElsewhere: string; readonly url?: string; readonly auth?: Login };

const whenObject = {
  when: ({ value }: { readonly value: unknown }) => typeof value === 'object' && value !== null,
};
const requiredUnlessKeptElsewhere =
  (name: 'url' | 'auth') => (identitiesConfig: { readonly keptElsewhere?: unknown; readonly fromDump?: unknown }) =>
    identitiesConfig.keptElsewhere !== undefined || Boolean(identitiesConfig.fromDump) || name in identitiesConfig;

const Identities = z
  .strictObject({
    url: ServiceUrl.optional().describe(
      'Base of the validator’s API, such as https://wallet.validator.example.com/api/validator; for a super validator …/api/sv',
    ),
    auth: Login.optional(),
    fromDump: z
      .boolean()
      .optional()
      .describe(
        'Needs no key download: each backup checks that the participant’s dump has the keys, and records their ids',
      ),
    keptElsewhere: z
      .string()
      .min(1)
      .max(300)
      .optional()
      .describe('Where you keep them, such as the ids of their keys in KMS. Then they are not backed up'),
  })
  .refine(requiredUnlessKeptElsewhere('url'), { error: 'is missing', path: ['url'], ...whenObject })
  .refine(requiredUnlessKeptElsewhere('auth'), { error: 'is missing', path: ['auth'], ...whenObject })
  .refine(({ fromDump, keptElsewhere }) => fromDump !== true || keptElsewhere === undefined, {
    error: 'write either fromDump or keptElsewhere',
    ...whenObject,
  })
  // To a capture, the dump is one more place where the identities are kept.
  .overwrite(({ fromDump, ...rest }) => (fromDump === true ? { ...rest, keptElsewhere: IN_DUMP } : rest))
  .meta({
    anyOf: [{ required: ['url', 'auth'] }, { required: ['keptElsewhere'] }, { required: ['fromDump'] }],
  }) as unknown as z.ZodType<IdentitiesConfig>;

const participantId = z
  .string()
  .regex(/^PAR::.+::1220[0-9a-f]{64}$/, { error: 'write the full id, PAR::name::1220 and 64 hexadecimal digits' });

export const SpliceNode = defineSetNodeSchema('splice', {
  participant: participantId.optional().describe('Registered id. Default: from the first successful backup'),
  identities: Identities,
  ...IgnoredDatabases.shape,
  ...MutedCounterparties.shape,
  scan: ServiceUrl.optional(),
});
/** A super validator has all the settings of a validator. */
export type SpliceNode = Omit<z.infer<typeof SpliceNode>, 'protocol'> & { readonly protocol: 'splice' | 'splice-sv' };

/** Keeps the app's address, which is still asked for its readiness. */
export const omitIdentities = <Node extends Pick<SpliceNode, 'identities'>>(node: Node, place: string): Node => ({
  ...node,
  identities: { keptElsewhere: node.identities.keptElsewhere ?? place, url: node.identities.url },
});
