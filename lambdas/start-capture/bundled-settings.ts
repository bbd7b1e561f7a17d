import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { LIST_FILE } from '../../src/core/members/list.ts';
import { SharedServers } from '../../src/core/snapshots/turns.ts';

const Settings = z.object({
  /** `aws.tags` of the config. */
  tags: z.record(z.string(), z.string()).default({}),
  /** `encryption.recipients` of the config. */
  recipients: z.array(z.string()).default([]),
  /** The nodes that have a probe, with their registered identities. */
  probed: z.array(z.object({ node: z.string(), identity: z.string().nullable() })).default([]),
  /** The nodes that have a secret for their OAuth token. */
  tokenSecrets: z.array(z.string()).default([]),
  sharedServers: SharedServers.default([]),
});

/** These settings lie beside the code, because the sources may fill the environment. */
export function readBundledSettings(folder: string): z.infer<typeof Settings> {
  const file = join(folder, LIST_FILE);
  return Settings.parse(existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {});
}
