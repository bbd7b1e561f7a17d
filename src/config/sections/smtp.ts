import * as z from 'zod';
import { Secret } from '#protocols/schema/values.ts';

export const Smtp = z
  .strictObject({
    host: z.string().regex(/^(?![^:]*:[^:]*$)[\w.:-]+$/, {
      error: 'write only a host name or an IP address, and the port in `port`',
    }),
    port: z.int().min(1).max(65_535).optional().describe('Default: 587, or 465 with tls: implicit'),
    tls: z.enum(['starttls', 'implicit', 'none']).optional().describe('Default: starttls, or implicit on port 465'),
    from: z.email({ error: 'write only an address with its domain, such as backup@example.com' }),
    user: z.string().min(1).optional(),
    password: Secret.optional(),
  })
  .refine(({ user, password }) => (user === undefined) === (password === undefined), {
    error: 'write both user and password, or neither',
  })
  .refine(({ user, tls }) => user === undefined || tls !== 'none', {
    error: 'a password is sent only with TLS: remove `tls: none`',
  })
  .describe('The mail server through which `serve` sends to `emails`');
export type Smtp = z.infer<typeof Smtp>;
