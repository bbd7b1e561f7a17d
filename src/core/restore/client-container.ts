import * as z from 'zod';

/** How a chain's client runs from its image. */
export const ClientContainer = z.strictObject({
  image: z
    .string()
    .regex(/^[a-z0-9][\w./:@-]*$/, { error: 'write an image, such as hyperledger/besu:26.8.0' })
    .describe('The image of your node. It must have been pulled'),
  mounts: z
    .record(z.string().regex(/^\//, { error: 'write an absolute path in the container' }), z.string().min(1))
    .optional()
    .describe('For each path that the node’s container mounts, the file or folder on this machine'),
  user: z
    .string()
    .regex(/^\w[\w.-]*(?::\w[\w.-]*)?$/, { error: 'write a user as Docker takes it, such as "1000:1000"' })
    .optional()
    .describe('The user that the client runs as, who gets the imported files; default: the image’s'),
  service: z
    .string()
    .regex(/^\w[\w.-]*$/, { error: 'write the name of a Compose service' })
    .optional()
    .describe('The node’s Compose service, whose volumes must have the data directory'),
  network: z
    .string()
    .regex(/^\w[\w.-]*$/, { error: 'write the name of a Docker network' })
    .optional()
    .describe('The Docker network of the client, if it must reach Tessera; default: the default bridge'),
});
export type ClientContainer = z.infer<typeof ClientContainer>;
