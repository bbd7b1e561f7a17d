import { readFileSync } from 'node:fs';
import { RestorePlan } from '#core/restore/plan.ts';
import { restorePlannedDatabases } from '#features/restore/kinds/dump/load/restore.ts';
import { createAgeDecryption } from '#io/crypto/age.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { getProtocol } from '#protocols/registry.ts';

/** The input of this program, on stdin. It applies the plan, and kills itself at the given step. */
export interface CrashRequest {
  readonly plan: RestorePlan;
  readonly vault: string;
  readonly publicKey: string;
  readonly identity: string;
  /** By component. */
  readonly urls: Readonly<Record<string, string>>;
  /** The step to die at, such as `restoring validator-app`, and after how many of them. */
  readonly at: string;
  readonly count: number;
}

const request = JSON.parse(readFileSync(0, 'utf8')) as CrashRequest;
let seen = 0;
await restorePlannedDatabases(RestorePlan.parse(request.plan), {
  vault: createFolderVault(request.vault),
  publicKeys: [request.publicKey],
  lookupProtocol: getProtocol,
  decrypt: createAgeDecryption(request.identity),
  source: (component) => ({ url: request.urls[component] ?? '' }),
  environment: process.env,
  clock: { now: () => new Date() },
  fencedBy: 'a test',
  onStep: ({ kind, component }) => {
    if (`${kind} ${component}` !== request.at) return;
    seen += 1;
    if (seen === request.count) process.kill(process.pid, 'SIGKILL');
  },
});
