import { readOrElse } from '../../../core/errors.ts';
import type { CaptureOrder, Progress } from '../../../core/ports.ts';
import { getSuggestedJobs } from '../../../core/sets/dump-jobs.ts';
import type { Vault } from '../../../core/vault.ts';
import { findNewestManifest } from '../../../vault/sets/newest.ts';

/** The number of connections that the newest backup suggests. Reads only its manifest, which a Fargate task may read too. */
export function readSuggestedJobs(
  vault: Vault,
  { node, component }: Pick<CaptureOrder, 'node' | 'component'>,
  report: (progress: Progress) => void,
): Promise<number> {
  return readOrElse(
    async () => getSuggestedJobs((await findNewestManifest(vault, node))?.facts ?? {}, component),
    (failure) => {
      report({
        bytes: 0,
        message: `using one connection, because the previous backup cannot be read: ${failure.message}`,
      });
      return 1;
    },
  );
}
