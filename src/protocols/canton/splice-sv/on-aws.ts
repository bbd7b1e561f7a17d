import * as z from 'zod';
import type { LedgerOnAws } from '../../contracts/ledger.ts';
import { addAppStatus } from '../splice/app-status.ts';
import { captureSvIdentities } from './identities.ts';

const Settings = z.strictObject({
  client: z.strictObject({
    tokenUrl: z.string(),
    clientId: z.string(),
    method: z.enum(['client_secret_basic', 'private_key_jwt']).optional(),
    keyId: z.string().optional(),
    audience: z.string().optional(),
    scope: z.string().optional(),
  }),
  participant: z.string().optional(),
  scan: z.string().optional(),
});
const Secrets = z.strictObject({ clientSecret: z.string() });

export const spliceSvOnAws: LedgerOnAws = {
  name: 'splice-sv',
  captures: {
    identities: (_node, { at, settings, secrets }, ports) => {
      const { client, participant, scan } = Settings.parse(settings);
      const secret = { secretsManager: Secrets.parse(secrets).clientSecret };
      const auth = { ...client, clientSecret: () => ports.secret(secret) };
      return addAppStatus(captureSvIdentities({ url: at, auth, registered: participant, scan }, ports), at, ports);
    },
  },
};
